using IpvlanActors.Tests.Unit.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests how ipvlanctl reports where a change is in force.</summary>
public sealed class RolloutReportTests : IDisposable
{
    private const string Update = "network update -o policy=closed shop";

    private const string Pending = """
        "pendingHosts": [
          {"host": "h2", "state": "unreachable", "reason": "is unreachable"},
          {"host": "h3", "state": "unreachable", "reason": "is unreachable"}
        ],
        """;

    private readonly string _file = Path.GetTempFileName();

    public RolloutReportTests() =>
        File.WriteAllText(_file, "networks: {shop: {ipam: {config: [{subnet: 10.1.0.0/24}]}}}");

    public static TheoryData<string> Changes =>
        [
            Update,
            "policy allow any shop 80",
            "policy rm any shop",
            "access revoke --exact billing",
            "access allow billing",
            "apply -f FILE",
        ];

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("policy allow any shop 80", "", 0)]
    [InlineData("policy rm any shop", "", 4)]
    [InlineData("access allow billing", "", 0)]
    [InlineData("access revoke --exact billing", "", 4)]
    [InlineData("apply -f FILE", "", 4)]
    [InlineData(Update, "", 4)]
    [InlineData(Update, "policy open closed", 4)]
    [InlineData(Update, "policy closed open", 0)]
    [InlineData(Update, "encrypted off on", 4)]
    [InlineData(Update, "host_access true false", 4)]
    [InlineData(Update, "nat_allow a,b b", 4)]
    [InlineData(Update, "nat_allow a a,b", 0)]
    [InlineData(Update, "mtu 1400 1300", 0)]
    public async Task Pending_hosts_fail_a_withdrawal_and_other_changes_only_on_request(
        string line,
        string change,
        int code
    )
    {
        const string Text = "the change is recorded, but may not be in force on h2, h3: each is unreachable.";
        await using var node = await StartNode(
            Pending,
            change.Split(' ') is [var subject, var before, var after]
                ? $$"""{"subject": "{{subject}}", "before": "{{before}}", "after": "{{after}}", "effect": "immediate"}"""
                : ""
        );

        var (plain, strict) = (await Run(node.Socket, line), await Run(node.Socket, $"{line} --require-all"));

        Assert.Equal((code, 1, plain.Out), (plain.Code, strict.Code, strict.Out));
        Assert.Contains($"ipvlanctl: {(code == 0 ? "note: " : "")}{Text}", plain.Error, StringComparison.Ordinal);
        Assert.Matches($@"ipvlanctl: {Text}.*\[change-incomplete\]", strict.Error);
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task Require_all_succeeds_if_no_host_is_pending(string line)
    {
        await using var node = await StartNode("\"pendingHosts\": [],");

        Assert.Equal(0, (await Run(node.Socket, $"{line} --require-all")).Code);
    }

    [Fact]
    public async Task Host_without_its_registry_never_answers_that_nothing_changes()
    {
        string[] lines =
        [
            "network update -o policy=closed shop",
            "network update --dry-run -o policy=closed shop",
            "policy allow any shop 80",
            "policy rm any shop 81",
            "apply -f FILE",
            "apply --dry-run -f FILE",
        ];
        await using var api = await HttpNode.Start();
        await File.WriteAllTextAsync(
            _file,
            "networks: {shop: {driver_opts: {parent: eth0, policy: closed}, ipam: {config: [{subnet: 10.1.0.0/24}]}}}"
        );
        Assert.Equal(0, (await Run(api.Socket, "apply -f FILE")).Code);
        Assert.Equal(0, (await Run(api.Socket, "policy allow any shop 80")).Code);
        Assert.Equal(new(0, "no changes\n", ""), await Run(api.Socket, lines[0]));

        api.Host.IsRegistryUnreachable = true;
        await api.Restart();

        foreach (var line in lines)
            Assert.EndsWith("[registry-unreachable]\n", (await Run(api.Socket, line)).Error, StringComparison.Ordinal);
        Assert.EndsWith(
            "[rule-invalid]\n",
            (await Run(api.Socket, "policy rm any shop 80/xtp")).Error,
            StringComparison.Ordinal
        );
    }

    /// <summary>Starts a node whose one response has the fields of every command's reply.</summary>
    private static async Task<FakeNode> StartNode(string pending, string change = "")
    {
        var body = $$"""
            { {{pending}} "id": "a", "name": "shop", "revision": 1, "changes": [{{change}}], "warnings": [],
              "added": [], "removed": [], "holder": "billing", "project": "default", "dryRun": false, "networks": [],
              "kept": 0 }
            """;
        var node = await FakeNode.Start();
        foreach (var route in (string[])["PATCH /v1/networks/shop", "POST /v1/policy/rules", "POST /v1/apply"])
            node.On(route, body);
        foreach (var route in (string[])["PUT /v1/access/revoked/billing", "DELETE /v1/access/revoked/billing"])
            node.On(route, body);
        return node;
    }

    private Task<CtlRunResult> Run(string socket, string line) =>
        Tool.Run(line.Replace("FILE", _file, StringComparison.Ordinal), socket);
}
