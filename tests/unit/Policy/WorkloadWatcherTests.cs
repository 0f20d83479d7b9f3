using IpvlanActors.Daemon.Features.Policy;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Tests.Unit.Kubernetes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests the responses that a real API server does not produce on demand. See also tests/kubernetes.</summary>
public sealed class WorkloadWatcherTests : IDisposable
{
    private const string Empty = """{ "metadata": { "resourceVersion": "1" }, "items": [] }""";

    private readonly FakeApiServer _server = new(new PauselessClock());
    private readonly Func<Task>[] _steps;
    private Workloads _workloads = WorkloadWatcher.Loading;

    public WorkloadWatcherTests()
    {
        var watcher = new WorkloadWatcher(_server.Api, workloads => _workloads = workloads);
        _steps = [.. watcher.Jobs.Select(Func<Task> (service) => () => service.Run(default))];
    }

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task Policies_apply_once_all_pages_of_pods_and_the_namespaces_are_known()
    {
        await Step(0, List("5", "", Item("a", "5")));
        await Step(2, Empty);
        Assert.True(_workloads.IsLoading);

        await Step(1, List("7", "next page", Item("web", "6")), List("7", "", Item("db", "7")));

        Assert.EndsWith("continue=next%20page", _server.Requests.Last().Query, StringComparison.Ordinal);
        Assert.Equal(["a"], _workloads.Policies.Select(p => p.Name));
        Assert.Equal(["shop/db", "shop/web"], _workloads.Pods.Keys.Select(key => key.Text));
    }

    [Fact]
    public async Task Policies_and_the_pods_of_this_node_are_published_while_the_list_of_all_pods_is_slow()
    {
        await Step(0, List("5", "", Item("a", "5")));
        Assert.Equal((true, 1, 0), (_workloads.IsLoading, _workloads.Policies.Length, _workloads.Pods.Count));

        await Assert.ThrowsAsync<KubernetesException>(() => Step(3, List("7", "", Item("web", "6")), "closed"));

        Assert.EndsWith(",spec.nodeName=n1", _server.GetParameters("fieldSelector")[1], StringComparison.Ordinal);
        Assert.Equal((true, "shop/web"), (_workloads.IsLoading, _workloads.Pods.Keys.Single().Text));

        await Step(1, List("8", "", Item("db", "8")));
        await Step(2, Empty);
        await Step(3);
        Assert.Equal((false, "shop/db"), (_workloads.IsLoading, _workloads.Pods.Keys.Single().Text));
    }

    [Fact]
    public async Task First_policy_of_a_running_node_waits_for_the_pods()
    {
        await Step(0, Empty);
        await Step(0, Event("ADDED", Item("a", "2")));

        Assert.False(_workloads.IsActive);
    }

    [Fact]
    public async Task Watch_resumes_at_the_last_version_and_lists_again_when_that_has_expired()
    {
        await Step(1, Empty);
        await Step(2, Empty);
        await Step(0, Empty);
        Assert.False(_workloads.IsActive);

        await Step(
            0,
            Event("ADDED", Item("a", "2")) + Event("ADDED", Item("b", "3")) + Event("DELETED", Item("a", "4"))
        );
        await Step(0, Event("BOOKMARK", """{ "metadata": { "resourceVersion": "9" } }"""));
        await Step(0, Event("ERROR", """{ "kind": "Status", "code": 410 }"""));
        Assert.Equal(["b"], _workloads.Policies.Select(p => p.Name));
        await Step(0, List("20", "", Item("c", "15")));

        Assert.Equal(["c"], _workloads.Policies.Select(p => p.Name));
        Assert.Equal("0|0||1|4|9|9", string.Join('|', _server.GetParameters("resourceVersion")));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{ "type": "DELETED", "obj""")]
    [InlineData("""{ "type": "ERROR", "object": { "kind": "Status", "code": 500 } }""")]
    public async Task Broken_response_removes_no_policy(string body)
    {
        await Step(1, Empty);
        await Step(2, Empty);
        await Step(0, List("5", "", Item("a", "5")));

        await Assert.ThrowsAsync<KubernetesException>(() => Step(0, body)); // the watch
        await Step(0, Event("ERROR", """{ "kind": "Status", "code": 410 }"""));
        await Assert.ThrowsAsync<KubernetesException>(() => Step(0, body)); // the list

        Assert.Single(_workloads.Policies);
    }

    [Fact]
    public async Task Pod_UID_is_read_from_the_server_and_not_from_the_watched_objects()
    {
        const string Pod = """{ "metadata": { "namespace": "shop", "name": "web", "uid": "new" } }""";
        var (watcher, names) = (
            new WorkloadWatcher(_server.Api, _ => { }),
            new Domain.Endpoints.EndpointNames { Pod = "web", Namespace = "shop" }
        );
        _server.Script(FakeApiServer.Reply(List("7", "", Pod)), FakeApiServer.Reply(Empty));

        Assert.Equal("new", await watcher.FindPodUid(names));
        Assert.Null(await watcher.FindPodUid(names));
        Assert.Equal("?fieldSelector=metadata.name%3Dweb", _server.Requests.First().Query);
    }

    private static string Item(string name, string version) =>
        $$"""{ "metadata": { "namespace": "shop", "name": "{{name}}", "resourceVersion": "{{version}}" } }""";

    private static string List(string version, string next, string item) =>
        $$"""{ "metadata": { "resourceVersion": "{{version}}", "continue": "{{next}}" }, "items": [{{item}}] }""";

    private static string Event(string type, string item) => $$"""{ "type": "{{type}}", "object": {{item}} }""" + "\n";

    /// <summary>Runs the service for policies (0), pods (1), namespaces (2) or this node's pods (3) once.</summary>
    private Task Step(int service, params string[] responses)
    {
        _server.Script([.. responses.Select(body => FakeApiServer.Reply(body))]);
        return _steps[service]();
    }
}
