using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using IpvlanActors.Api;
using IpvlanActors.Tests.Unit.Cni;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests the current ipvlanctl and CNI plugin against the HTTP APIs of the released daemons.</summary>
public sealed class ReleasedDaemonTests : IDisposable
{
    /// <summary>The examples that need a shell, a terminal, local files, other programs or a stream.</summary>
    private static readonly string[] LocalExamples =
    [
        "$(",
        "/root/",
        " apply ",
        " bgp ",
        " docker ",
        " uninstall",
        " journal ",
        " access issue",
        " access renew",
        " cluster join",
        " top",
        " events --all-hosts --endpoint",
        " --follow",
        " --watch",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("ctl-").FullName;

    public static TheoryData<string> Releases => [.. ReleasedApi.Releases];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [MemberData(nameof(Releases))]
    public void Field_that_a_release_lacks_is_not_sent_unless_it_is_set(string release)
    {
        var api = new ReleasedApi(release);
        var requests = typeof(JoinEndpointRequest)
            .Assembly.GetExportedTypes()
            .Where(t => t.IsDefined(typeof(JsonUnmappedMemberHandlingAttribute)) && api.GetFields(t.Name) is not null)
            .ToList();

        Assert.Contains(typeof(RequestedNames), requests);
        Assert.All(requests, type =>
        {
            var unset = JsonSerializer.Deserialize("{}", type, ContractJson.Default);
            var sent = JsonSerializer.SerializeToNode(unset, type, ContractJson.Default)!.AsObject().Select(p => p.Key);
            var unknown = string.Join(", ", sent.Except(api.GetFields(type.Name)!));
            Assert.True(
                unknown.Length == 0,
                $"{release} rejects {unknown} in {type.Name}. Add [JsonIgnore(Condition = WhenWritingDefault)]."
            );
        });
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Examples_of_a_release_work_with_its_daemon(string release)
    {
        var api = new ReleasedApi(release);
        await using var node = await api.Start();
        var examples = api.Examples.Where(e => !LocalExamples.Any(e.Contains)).Select(e => e["ipvlanctl ".Length..]);
        string[] substitutes =
        [
            "journal compact --keep 30d",
            $"apply --prune -f {Write("networks.yaml", "networks: {web: {driver_opts: {parent: eth0}}}")}",
            .. api.GetFields(nameof(PolicyRequest)) is null
                ? []
                : (string[])
                    [
                        $"policy apply --prune -f {Write("policy.yaml", "allow: [{from: a, to: b, ports: [80]}]")}",
                        "access issue billing --out -",
                        "access renew billing --out -",
                    ],
        ];

        foreach (var line in examples.Concat(substitutes))
        {
            var before = node.Requests.Count;
            var result = await Tool.Run(node, line == "support-bundle" ? $"{line} --out {_folder}/bundle" : line);

            // 'access revoke' continues without the list of profiles.
            var unsupported = api.Unsupported.Where(u =>
                !u.StartsWith("GET /v1/access/credentials:", StringComparison.Ordinal)
            );
            Assert.True(!unsupported.Any(), $"{line}: {string.Join("; ", unsupported)}");
            Assert.True(node.Requests.Count > before, $"{line} sent no request: {result.Error}");
            Assert.False(result.Error.Contains("[reply]", StringComparison.Ordinal), $"{line}: {result.Error}");

            // The sample replies describe an unhealthy node and a broken path.
            var mayFail = line.Split(' ')[0] is "status" or "doctor" or "trace";
            Assert.True(
                result.Code == 0 || (mayFail && result.Code == 1),
                $"{line} exited with {result.Code}: {result.Error}"
            );
        }
    }

    [Theory]
    [InlineData("endpoint join shop --netns /run/netns/a --label tier=db", "the option for 'labels'")]
    [InlineData("policy ls", "this command")]
    [InlineData("network create -o policy=closed shop", "the network option 'policy'")]
    public async Task Newer_option_is_refused_with_the_daemon_s_version(string line, string subject)
    {
        await using var node = await new ReleasedApi("89b80de").Start();
        var unknown = new ProblemReason("option-unknown", "unknown network option 'policy'. Valid options: parent.");
        node.Refuse("POST /v1/networks", 400, unknown);

        var result = await Tool.Run(node, line);

        Assert.Equal(1, result.Code);
        Assert.Contains(
            $"ipvland {ReleasedApi.Version} does not support {subject}",
            result.Error,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(
        "any@internet 80",
        "to 'any@internet'. Use NETWORK/LABEL=VALUE, an address, a CIDR prefix or any.",
        true
    )]
    [InlineData("any gre", "port 'gre'. Use 1 to 65535, or one of tcp, udp, sctp, icmp, all.", true)]
    [InlineData("any grr", "port 'grr'. Use 1 to 65535, or one of tcp, udp, sctp, icmp, all.", false)]
    public async Task Newer_rule_is_refused_with_the_daemon_s_version(string rule, string refusal, bool isNewer)
    {
        await using var node = await new ReleasedApi("83c0ccb").Start();
        node.Refuse("POST /v1/policy/rules", 400, new ProblemReason("rule-invalid", $"invalid rule: {refusal}"));

        var result = await Tool.Run(node, $"policy allow shop {rule}");

        Assert.Equal(
            isNewer,
            result.Error.Contains($"{ReleasedApi.Version} does not support", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Whois_of_a_date_checks_its_start_if_the_daemon_rejects_periods()
    {
        const string Request = "GET /v1/whois?query=db&at=2026-03-01T00:00:00Z";
        await using var node = await new ReleasedApi("83c0ccb").Start();
        var invalid = new ProblemReason("request-invalid", "at: invalid time.");
        node.Refuse($"{Request}/2026-03-01T23:59:59.999Z", 400, invalid);

        var result = await Tool.Run(node, "whois db --at 2026-03-01Z");

        Assert.Equal((0, Request), (result.Code, node.Requests[^1].Request));
        Assert.Contains("checks only 2026-03-01T00:00:00Z", result.Error, StringComparison.Ordinal);
        var period = await Tool.Run(node, "whois db --at 2026-03-01Z/2026-03-01Z");
        Assert.Contains("require ipvland 1.1", period.Error, StringComparison.Ordinal);
        var events = await Tool.Run(node, "events --all-hosts");
        Assert.Contains($"{ReleasedApi.Version} does not support this command", events.Error, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Plugin_omits_only_the_names_that_the_daemon_lacks(string release)
    {
        var api = new ReleasedApi(release);
        await using var node = await api.Start();
        await using var cni = await CniNode.Start();
        const string Pod =
            "IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web;K8S_POD_UID=5b1c2f0e-0000-4000-8000-000000000001";

        var result = await cni.Add(cni.Conf(keys: ("socket", node.Socket)), "c1", Pod);

        var joins = node.Requests.Where(r => r.Request == "POST /v1/endpoints").ToList();
        Assert.True(joins.Count == api.Unsupported.Count + 1, $"{result} {string.Join("; ", api.Unsupported)}");
        Assert.Contains("\"pod\":\"web\"", joins[^1].Body, StringComparison.Ordinal);
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        File.WriteAllText(path, text);
        return path;
    }
}
