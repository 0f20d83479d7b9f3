using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using IpvlanActors.Api;
using IpvlanActors.Tests.Unit.Cni;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests the current ipvlanctl and CNI plugin against the HTTP API of 1.2.</summary>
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

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Field_that_the_release_lacks_is_not_sent_unless_it_is_set()
    {
        var api = new ReleasedApi();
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
                $"1.2 rejects {unknown} in {type.Name}. Add [JsonIgnore(Condition = WhenWritingDefault)]."
            );
        });
    }

    [Fact]
    public async Task Examples_of_the_release_work_with_its_daemon()
    {
        var api = new ReleasedApi();
        await using var node = await api.Start();
        var examples = ReleasedApi
            .Examples.Where(e => !LocalExamples.Any(e.Contains))
            .Select(e => e["ipvlanctl ".Length..])
            // The sample replies list other profiles than the examples revoke.
            .Select(e => e.StartsWith("access revoke ", StringComparison.Ordinal) ? $"{e} --exact" : e);
        string[] substitutes =
        [
            "journal compact --keep 30d",
            $"apply --prune -f {Write("networks.yaml", "networks: {web: {driver_opts: {parent: eth0}}}")}",
            $"policy apply --prune -f {Write("policy.yaml", "allow: [{from: a, to: b, ports: [80]}]")}",
            "access issue billing --out -",
            "access renew billing --out -",
        ];

        foreach (var line in examples.Concat(substitutes))
        {
            var before = node.Requests.Count;
            var result = await Tool.Run(node, line == "support-bundle" ? $"{line} --out {_folder}/bundle" : line);

            Assert.True(api.Unsupported.IsEmpty, $"{line}: {string.Join("; ", api.Unsupported)}");
            Assert.True(node.Requests.Count > before, $"{line} sent no request: {result.Error}");
            Assert.False(result.Error.Contains("[reply]", StringComparison.Ordinal), $"{line}: {result.Error}");

            // The sample replies describe an unhealthy node, a broken path, a history with gaps and a pending host.
            var mayFail = line.Split(' ')[0] is "status" or "doctor" or "trace" || line == "network export --at 2h";
            Assert.True(
                result.Code is 0 or 4 || (mayFail && result.Code == 1),
                $"{line} exited with {result.Code}: {result.Error}"
            );
        }
    }

    [Fact]
    public async Task Plugin_adds_and_deletes_a_pod_with_the_release_s_daemon()
    {
        var api = new ReleasedApi();
        await using var node = await api.Start();
        await using var cni = await CniNode.Start();
        const string Pod =
            "IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web;K8S_POD_UID=5b1c2f0e-0000-4000-8000-000000000001";
        var conf = cni.Conf(keys: ("socket", node.Socket));

        (await cni.Add(conf, "c1", Pod)).Result();
        var deleted = await cni.Delete(conf, "c1");

        Assert.Empty(api.Unsupported);
        Assert.Equal(new(0, ""), deleted);
        Assert.Equal(["POST", "DELETE"], node.Requests.Select(r => r.Request.Split(' ')[0]));
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        File.WriteAllText(path, text);
        return path;
    }
}
