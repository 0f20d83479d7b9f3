using System.Diagnostics;
using IpvlanActors.Client;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests the endpoint directory on two members (h1 and h2) and an agent (h3).</summary>
[Trait("run", "ci")]
public sealed class DirectoryClusterTests : IAsyncLifetime
{
    private readonly ClusterHost[] _hosts;
    private NetworkId _network;

    public DirectoryClusterTests()
    {
        var ports = FreePort.Take(3);
        _hosts =
        [
            .. ports.Select(
                (port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[..2]) { MaxMembers = 2 }
            ),
        ];
    }

    public async Task InitializeAsync()
    {
        await Task.WhenAll(_hosts[..2].Select(h => h.Start()));
        await WaitUntilCurrent(_hosts[..2]);
        await _hosts[2].Start();
        await WaitUntilCurrent(_hosts);
        Assert.Contains(_hosts[2].ReadModels.Cluster.Current.Members, m => m is { IsSelf: true, IsAgent: true });
        var create = TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        _network = Assert.IsType<NetworkReply>(await _hosts[0].Ask(create)).Network;
        await Eventually.True(() => _hosts.All(h => h.View.Networks.ContainsKey(_network)), "all hosts attach it");
    }

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));

    [Fact]
    public async Task Endpoints_reach_every_host_and_a_duplicate_address_is_reported()
    {
        await using var client = IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{_hosts[0].Port}"] });
        _hosts[1].Kernel.AddSandbox("/run/netns/pg1");
        var joined = await client.On("h2").JoinEndpoint(new("web", "pg1") { Name = "pg1", Aliases = ["db"] });
        Assert.Equal(["db"], joined.Names.Aliases);
        var onAgent = await Join(_hosts[2], "pg2");
        await WaitForNames(_hosts, "pg1", "pg2");
        var all = await client.AllEndpoints("web");
        Assert.Equal(["pg1 h2", "pg2 h3"], all.Endpoints.Select(e => $"{e.DisplayName} {e.Host}").Order());
        Assert.Empty(all.Warnings);
        Assert.IsType<EndpointReply>(await _hosts[1].Ask(new RemoveEndpointCommand("pg1")));
        await WaitForNames(_hosts, "pg2");

        _hosts[2].ReadModels.Writers.DockerNetworkNames.Update(names => names.SetItem(_network, "db_net"));
        await Eventually.True(
            () =>
                _hosts.All(h =>
                    ReferenceResolver.ResolveNetwork("db_net", h.ReadModels) is (var id, null) && id == _network
                ),
            "Docker's name for the network resolves on every host"
        );
        Assert.NotNull(ReferenceResolver.ResolveOwnName("db_net", _hosts[0].ReadModels).Refusal);
        await AssertRuntimeNamesRemoveAndAuthorizeNothing();

        var elapsed = Stopwatch.StartNew();
        var copy = InjectCopy(_hosts[1], onAgent);
        await Eventually.True(() => _hosts.All(h => FindCondition(h) is not null), "every host reports it");
        Assert.True(elapsed.Elapsed >= DuplicateAudit.GracePeriod);
        Assert.Equal([false, true, true], _hosts.Select(h => FindCondition(h)!.IsError));
        Assert.Contains("pg2 on h3", FindCondition(_hosts[0])!.Text, StringComparison.Ordinal);
        Assert.Contains("copy on h2", FindCondition(_hosts[0])!.Text, StringComparison.Ordinal);

        _hosts[1].ReadModels.View.Update(view => view.With(copy.Endpoint, copy with { Stage = EndpointStage.Removed }));
        await Eventually.True(() => _hosts.All(h => FindCondition(h) is null), "the condition clears");
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Endpoints_of_a_dead_host_are_stale_until_it_returns_or_is_forgotten()
    {
        var onAgent = await Join(_hosts[2], "pg2");
        await WaitForNames(_hosts, "pg2");
        await _hosts[2].Kill();
        await Eventually.True(() => _hosts[..2].All(h => List(h).Single().Stale), "the entry is stale");
        Assert.Equal("host h3 is unreachable, so its endpoints may be outdated.", ListHosts(_hosts[0])[2].Reason);

        await Join(_hosts[0], "pg1");
        await _hosts[2].Start();
        await WaitUntilCurrent(_hosts);
        await WaitForNames(_hosts, "pg1", "pg2");

        InjectCopy(_hosts[1], onAgent);
        await Eventually.True(() => FindCondition(_hosts[0]) is not null, "the duplicate is reported");
        await _hosts[2].Stop();
        await Eventually.True(() => FindCondition(_hosts[0]) is null, "a stale feed raises no alarm");

        var agent = _hosts[2].View.Host.Id!.Value;
        Assert.False(_hosts[0].ReadModels.IsHostDown(agent));
        Assert.IsType<HostReply>(await _hosts[0].Ask(new ForgetHostCommand("h3")));
        await WaitForNames(_hosts[..2], "copy", "pg1");
        Assert.True(_hosts[0].ReadModels.IsHostDown(agent));
    }

    /// <summary>Simulates a fault that gives an address to a second host, which no command can do.</summary>
    private async Task AssertRuntimeNamesRemoveAndAuthorizeNothing()
    {
        var host = _hosts[0];
        Assert.Contains(
            "name in Docker",
            await GetRefusal(new RemoveNetworkCommand("db_net")),
            StringComparison.Ordinal
        );

        host.Kernel.AddSandbox("/run/netns/pod");
        var join = TestNode.BuildJoin("db_net", "pod") with
        {
            Expected = new(new() { Name = "" }, CreateIfMissing: true),
        };
        var denied = await host.Node.Ask(new("ci") { Networks = ["web"] }, join, TimeSpan.FromSeconds(30));
        Assert.Equal(RefusalCodes.Forbidden, denied.Refusal?.Code);

        Assert.IsType<EndpointReply>(
            await host.Ask(TestNode.BuildJoin("web", "pod") with { Names = new() { Container = "postgres" } })
        );
        Assert.Contains(
            "name of a container",
            await GetRefusal(new RemoveEndpointCommand("postgres")),
            StringComparison.Ordinal
        );
        Assert.Contains("\"postgres\"", await GetRefusal(new RemoveNetworkCommand("web")), StringComparison.Ordinal);
        Assert.IsType<EndpointReply>(await host.Ask(new RemoveEndpointCommand("pod")));

        async Task<string> GetRefusal(INodeCommand command) =>
            Assert.IsType<Refused>(await host.Ask(command)).Reasons[0].Text;
    }

    private static EndpointState InjectCopy(ClusterHost host, EndpointState original)
    {
        // The reconciler ignores an endpoint whose network is not attached.
        var copy = original with { Endpoint = Domains.Endpoint('c'), Network = Domains.Network('c'), Name = "copy" };
        host.ReadModels.View.Update(view => view.With(copy.Endpoint, copy));
        return copy;
    }

    private static async Task<EndpointState> Join(ClusterHost host, string name)
    {
        host.Kernel.AddSandbox("/run/netns/" + name);
        var join = TestNode.BuildJoin("web", name) with
        {
            Name = name,
            Names = new() { Aliases = ["db"] },
        };
        return Assert.IsType<EndpointReply>(await host.Ask(join)).Endpoint;
    }

    private static Task WaitForNames(ClusterHost[] hosts, params string[] names) =>
        Eventually.True(
            () =>
                hosts.All(h =>
                    List(h).Select(e => e.Name).Order().SequenceEqual(names)
                    && h.ReadModels.Directory.Current.FindByName("db").Select(e => e.Name).Intersect(names).Count()
                        == names.Length
                ),
            $"all hosts list {string.Join(", ", names)}"
        );

    private static Task WaitUntilCurrent(ClusterHost[] hosts) =>
        Eventually.True(
            () => hosts.All(h => ListHosts(h).Count(listed => listed.State == "current") == hosts.Length),
            "all hosts have each other's feeds"
        );

    private static IEnumerable<EndpointSummary> List(ClusterHost host) =>
        DirectoryListing.ListEndpoints(host.ReadModels);

    private static List<DirectoryHost> ListHosts(ClusterHost host) => [.. DirectoryListing.ListHosts(host.ReadModels)];

    private static HealthCondition? FindCondition(ClusterHost host) =>
        NodeHealth.Evaluate(host.ReadModels).SingleOrDefault(c => c.Code == HealthCodes.AddressDuplicated);
}
