using System.Text.Json.Nodes;
using Akka.Event;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static IpvlanActors.Tests.Unit.Kubernetes.FakeApiServer;

namespace IpvlanActors.Tests.Unit.Kubernetes;

public sealed class AbsentNodesTests : IDisposable
{
    private const string Tainted = $"gpu {NodeTaint.Key}";

    private static readonly DaemonPresence Complete = new("n1") { IsResponsible = true };
    private static readonly DaemonPresence WithoutN2 = Complete with { Unreachable = ["n2"] };

    private readonly FakeTimeProvider _clock = new();
    private readonly FakeApiServer _server = new();
    private readonly AbsentNodes _monitor;
    private readonly Dictionary<string, JsonNode> _nodes = new() { ["n1"] = Node("n1"), ["n2"] = Node("n2") };
    private Func<HttpRequestMessage, HttpResponseMessage?> _fault = _ => null;
    private string _pod = Pod("False");

    public AbsentNodesTests()
    {
        _monitor = new(_server.Api, _clock, NoLogger.Instance);
        _server.Respond = (request, body) => _fault(request) ?? Respond(request, body);
    }

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData("""{ "status": { "conditions": [{ "type": "Ready", "status": "False" }] } }""")]
    [InlineData(
        """
            { "metadata": { "deletionTimestamp": "2026-01-01T00:00:00Z" },
              "status": { "conditions": [{ "type": "Ready", "status": "True" }] } }
            """
    )]
    public async Task Node_without_a_ready_pod_is_tainted_until_its_host_returns(string pod)
    {
        _pod = pod;
        await Remain(WithoutN2, 30);
        Assert.Equal(Tainted, GetTaints("n2"));

        await Remain(Complete with { IsResponsible = false }, 0);
        Assert.Equal("gpu", GetTaints("n2"));
    }

    [Fact]
    public async Task Restarts_and_hosts_that_are_not_responsible_cause_no_request()
    {
        await Remain(WithoutN2, 29);
        await Remain(Complete, 1);
        await Remain(WithoutN2, 29);
        await Remain(WithoutN2 with { IsResponsible = false }, 600);

        Assert.Empty(_server.Requests);
    }

    [Fact]
    public async Task Unreachable_Node_is_tainted_only_while_its_pod_is_not_ready()
    {
        foreach (var (status, taints) in new[] { ("True", "gpu"), ("False", Tainted), ("True", "gpu") })
        {
            _pod = Pod(status);
            await Remain(WithoutN2, 30);
            Assert.Equal(taints, GetTaints("n2"));
        }
    }

    [Theory]
    [InlineData(200)]
    [InlineData(403)]
    [InlineData(503)]
    public async Task Node_is_not_tainted_if_its_pods_cannot_be_listed(int status)
    {
        _fault = request => request.RequestUri!.Segments[^1] == "pods" ? Refuse(status) : null;

        await Assert.ThrowsAsync<KubernetesException>(() => Remain(WithoutN2, 30));

        Assert.Equal("gpu", GetTaints("n2"));
    }

    [Fact]
    public async Task Forbidden_taint_fails_only_while_the_host_is_absent()
    {
        _fault = request => request.Method == HttpMethod.Patch ? Refuse(403) : null;

        await Assert.ThrowsAsync<KubernetesException>(() => Remain(WithoutN2, 30));
        await Remain(Complete with { IsReady = true }, 60);
    }

    [Fact]
    public async Task Taint_that_another_controller_adds_concurrently_is_kept()
    {
        _fault = request =>
        {
            if (request.Method == HttpMethod.Patch)
                _nodes["n2"] = Node("n2", "drain", version: "2");
            return null;
        };

        await Remain(WithoutN2, 30);

        Assert.Equal($"gpu drain {NodeTaint.Key}", GetTaints("n2"));
    }

    [Fact]
    public async Task Ready_host_removes_its_own_taint_only()
    {
        (_nodes["n1"], _nodes["n2"]) = (Node("n1", NodeTaint.Key), Node("n2", NodeTaint.Key));
        await Remain(Complete, 60);
        Assert.Equal((Tainted, Tainted), (GetTaints("n1"), GetTaints("n2")));

        await Remain(Complete with { IsReady = true }, 59);

        Assert.Equal(("gpu", Tainted), (GetTaints("n1"), GetTaints("n2")));
        Assert.Equal(2, _server.Requests.Count);
    }

    [Fact]
    public async Task Uninstallation_clears_only_what_ipvland_wrote_and_continues_after_a_failure()
    {
        _nodes["n1"] = Node("n1", NodeTaint.Key);
        _nodes["n2"] = Node("n2", NodeTaint.Key, reason: "IpvlandIsNotReady");
        _nodes["n3"] = Node("n3", reason: "NoRouteCreated");
        _fault = request => request.RequestUri!.Segments[^1] == "n1" ? Refuse(500) : null;

        var errors = await ClearNodesCommand.Clear(_server.Api, TextWriter.Null, default);

        Assert.Contains("nodes/n1", Assert.Single(errors), StringComparison.Ordinal);
        Assert.Equal("gpu", GetTaints("n2"));
        Assert.Equal(
            ["/api/v1/nodes/n2/status"],
            _server.Requests.Select(uri => uri.AbsolutePath).Where(p => p.EndsWith("status", StringComparison.Ordinal))
        );
    }

    private static string Pod(string ready) =>
        $$"""{ "status": { "conditions": [{ "type": "Ready", "status": "{{ready}}" }] } }""";

    private static JsonNode Node(string name, string? taint = null, string version = "1", string reason = "") =>
        JsonNode.Parse(
            $$"""
            { "metadata": { "name": "{{name}}", "resourceVersion": "{{version}}" },
              "spec": { "taints": [{ "key": "gpu" } {{(taint is null ? "" : $$""", { "key": "{{taint}}" }""")}}] },
              "status": { "conditions": [{ "type": "NetworkUnavailable", "reason": "{{reason}}" }] } }
            """
        )!;

    private static HttpResponseMessage List(string items) =>
        Reply($$"""{ "metadata": { "resourceVersion": "1" }, "items": [{{items}}] }""");

    private string GetTaints(string name) =>
        string.Join(' ', _nodes[name]["spec"]!["taints"]!.AsArray().Select(taint => (string?)taint!["key"]));

    private async Task Remain(DaemonPresence presence, int seconds)
    {
        await _monitor.Update(presence, default);
        _clock.Advance(TimeSpan.FromSeconds(seconds));
        await _monitor.Update(presence, default);
    }

    private HttpResponseMessage Respond(HttpRequestMessage request, string body)
    {
        var name = request.RequestUri!.Segments[^1];
        if (!_nodes.TryGetValue(name, out var node))
            return List(name == "nodes" ? string.Join(',', _nodes.Values) : _pod);
        if (request.Method == HttpMethod.Patch && JsonNode.Parse(body) is { } patch)
        {
            var expected = (string?)patch["metadata"]?["resourceVersion"];
            if (expected is not null && expected != (string?)node["metadata"]!["resourceVersion"])
                return Refuse(409);
            node["spec"] = patch["spec"]!.DeepClone();
        }

        return Reply(node.ToJsonString());
    }
}
