using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests a two-host cluster with the registry on the first host.</summary>
[Trait("run", "ci")]
public sealed class ClusterTests : IAsyncLifetime
{
    private static readonly TimeSpan Skew = TimeSpan.FromHours(3);
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;

    public ClusterTests()
    {
        var (first, second) = (FreePort.Next(), FreePort.Next());
        _one = new("h1", "10.0.0.1", first, first, second);
        _two = new("h2", "10.0.0.2", second, first, second) { Clock = new OffsetClock { WallOffset = Skew } };
    }

    public async Task InitializeAsync()
    {
        await _one.Start();
        await _two.Start();
        await Eventually.True(() => _two.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts are registered");
    }

    public async Task DisposeAsync()
    {
        await _two.DisposeAsync();
        await _one.DisposeAsync();
    }

    /// <summary>The second host's clock is skewed in all these tests, to show that no decision depends on it.</summary>
    [Fact]
    public async Task Host_measures_its_clock_offset_from_the_registry_host()
    {
        await Eventually.True(
            () => _one.ReadModels.Clock.Current.Offset is not null && _two.ReadModels.Clock.Current.Offset is not null,
            "both hosts have measured their clock offset"
        );
        Assert.False(_one.ReadModels.Clock.Current.Offset!.Exceeds(TimeSpan.FromSeconds(1)));
        var offset = _two.ReadModels.Clock.Current.Offset!;
        Assert.False((offset with { Ahead = offset.Ahead + Skew }).Exceeds(TimeSpan.FromSeconds(1)), offset.ToString());
    }

    [Fact]
    public async Task Networks_and_container_routes_reach_the_other_host_and_survive_its_restart()
    {
        var created = Assert.IsType<NetworkReply>(
            await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await Eventually.True(
            () => _two.View.Networks.ContainsKey(created.Network),
            "the network is attached on the other host"
        );

        var (here, there) = (await _one.Join("web", "c1"), await _two.Join("web", "c2"));
        Assert.False(here.Overlaps(there));
        await WaitForRoute(_two, here, via: "10.0.0.1");
        await WaitForRoute(_one, there, via: "10.0.0.2");

        var refused = Assert.IsType<Refused>(await _one.Ask(new RemoveNetworkCommand("web")));
        Assert.Equal(RefusalCodes.NetworkInUse, Assert.Single(refused.Reasons).Code);

        await _two.Stop();
        Assert.Contains(RouteTo(there, "10.0.0.2"), _one.Kernel.ToString(), StringComparison.Ordinal);
        var before = _two.Kernel.ToString();
        await _two.Start();
        Assert.Equal((2, before), (_two.Incarnation, _two.Kernel.ToString()));

        Assert.IsType<EndpointReply>(await _one.Ask(new RemoveEndpointCommand("c1")));
        await Eventually.True(
            () => !_two.Kernel.ToString().Contains("via 10.0.0.1", StringComparison.Ordinal),
            "the first host's route is withdrawn"
        );
        Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand("c2")));
        await Eventually.True(
            () => !_one.Kernel.ToString().Contains("via 10.0.0.2", StringComparison.Ordinal),
            "the restarted host's route is withdrawn"
        );

        Assert.IsType<NetworkReply>(await _one.Ask(new RemoveNetworkCommand("web")));
        await Eventually.True(() => _two.View.Networks.IsEmpty, "the network is detached from the other host");
        await Eventually.True(
            () => !_two.Kernel.ToString().Contains("proto 213", StringComparison.Ordinal),
            "all ipvland routes are removed"
        );
    }

    /// <summary>If the restarted seed forms a separate cluster, the other host must detect this and join it.</summary>
    [Fact]
    public async Task Hosts_form_one_cluster_again_after_the_registry_host_restarts()
    {
        await _one.Stop();
        await _one.Start();

        await Eventually.True(
            () =>
                new[] { _one, _two }.All(h =>
                    h.ReadModels.Cluster.Current.Members.Count(m => m is { Status: "Up", Reachable: true }) == 2
                ),
            "both hosts are members of one cluster again",
            seconds: 60
        );
        Assert.IsType<NetworkReply>(
            await _two.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
    }

    [Fact]
    public async Task Copy_of_a_running_host_gives_up_its_ID_and_the_original_keeps_its_block()
    {
        Assert.IsType<NetworkReply>(
            await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await Eventually.True(() => !_two.View.Networks.IsEmpty, "the network is attached on the other host");
        var block = await _two.Join("web", "c2");
        await using var copy = new ClusterHost("h3", "10.0.0.3", FreePort.Next(), _one.Port);
        copy.CopyJournalFrom(_two);
        await copy.Start();

        Assert.Equal(IdentityEnd.Duplicated, await copy.Node.Context.Ended.Task.WaitAsync(TimeSpan.FromSeconds(60)));
        var refused = Assert.IsType<Refused>(await copy.TryJoin("web", "c3"));
        Assert.Equal(RefusalCodes.Fenced, Assert.Single(refused.Reasons).Code);
        Assert.Null(_two.ReadModels.Fence);
        await _two.Join("web", "c4");
        await WaitForRoute(_one, block, via: "10.0.0.2");
        Assert.False(_two.Node.Context.Ended.Task.IsCompleted);
    }

    [Fact]
    public async Task Restored_registry_recovers_missing_state_from_its_hosts()
    {
        var backup = _one.Backup();
        var web = Assert
            .IsType<NetworkReply>(
                await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
            )
            .Network;
        await Eventually.True(() => _two.View.Networks.ContainsKey(web), "the network is attached on the other host");
        var theirs = await _two.Join("web", "c2");
        var lost = await _one.Join("web", "c1");
        await Eventually.True(
            () => _two.ReadModels.Catalogue.Current.Networks[web].Blocks.Count == 2,
            "the other host's catalogue has both blocks"
        );
        var version = _two.ReadModels.Catalogue.Current.Version;

        await _one.Stop();
        _one.Kernel.RemoveSandbox("/run/netns/c1");
        _one.Restore(backup);
        await _one.Start();

        await Eventually.NoProblems(() => _one.ReadModels.Fence is { } fence ? [fence.Text] : []);
        await Eventually.True(
            () => _two.ReadModels.Catalogue.Current.Version > version,
            "the catalogue version exceeds the version before the restore"
        );
        Assert.Equal([theirs, lost], _two.ReadModels.Catalogue.Current.Networks[web].Blocks.Keys);
        await Eventually.True(() => _one.View.Networks.ContainsKey(web), "the network is attached again");
        Assert.Equal(lost, await _one.Join("web", "c3")); // h1 regains the block missing from the backup
        Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand("c2")));
    }

    [Fact]
    public async Task New_host_gets_the_cluster_state_and_all_routes_from_a_peer_while_the_registry_is_down()
    {
        Assert.IsType<NetworkReply>(
            await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await Eventually.True(() => !_two.View.Networks.IsEmpty, "the network is attached on the other host");
        var (first, second) = (await _one.Join("web", "c1"), await _two.Join("web", "c2"));
        await WaitForRoute(_two, first, via: "10.0.0.1");
        await Eventually.True(
            () => _two.ReadModels.Catalogue.Current.Networks.Values.Single().Blocks.ContainsKey(second),
            "the catalogue on h2 lists its own block"
        );

        await _one.Stop(); // the registry host, whose routes must now be relayed
        await using var late = new ClusterHost("h3", "10.0.0.3", FreePort.Next(), _one.Port, _two.Port);
        await late.Start();

        await WaitForRoute(late, second, via: "10.0.0.2");
        await WaitForRoute(late, first, via: "10.0.0.1");
        Assert.Equal(_two.ReadModels.Catalogue.Current, late.ReadModels.Catalogue.Current);
        Assert.Empty(late.ReadModels.Routes.Current.Rejected);
    }

    private static string RouteTo(Prefix block, string via) =>
        Route.ToPeer(block, Ip.Parse(via), LinkName.Parse("eth0")).ToString();

    private static Task WaitForRoute(ClusterHost host, Prefix block, string via) =>
        Eventually.True(
            () => host.Kernel.ToString().Contains(RouteTo(block, via), StringComparison.Ordinal),
            $"a route to {block} via {via}"
        );
}
