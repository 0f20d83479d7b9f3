using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>A container on one host reaches a container on another through a route that arrived by gossip.</summary>
public class RouteTests(TwoHostFixture pair) : IClassFixture<TwoHostFixture>, IAsyncLifetime
{
    private const string NetworkArguments =
        "--subnet=10.77.0.0/16 --subnet=2001:db8:77::/64 -o parent=eth0 -o ipvlan_mode=l3 wide";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabHost.Clear(pair.H1, pair.H2);

    [LabFact]
    public async Task Containers_of_two_hosts_ping_each_other_over_IPv4_and_IPv6()
    {
        var (c1, c2) = await JoinContainers();
        var (localAddresses, remoteAddresses) = (await GetAddresses(c1), await GetAddresses(c2));

        await c1.AssertCanPing(remoteAddresses);
        await c2.AssertCanPing(localAddresses);
        var route = Assert.Single(await WaitForRoutesVia(pair.H1, "10.0.0.2"));
        Assert.Equal(("213", 4213u, "eth0"), (route.Protocol, route.Metric, route.Device));
        Assert.Single(await WaitForRoutesVia(pair.H1, "fd00::2"));
        Assert.Single(await WaitForRoutesVia(pair.H2, "10.0.0.1"));
        await KernelConsistency.AssertEventually(pair.H1);
        await KernelConsistency.AssertEventually(pair.H2);
    }

    /// <summary>
    /// An auto-created VLAN link has no global address, so its IPv6 link-local address is the next hop for both
    /// families.
    /// </summary>
    [LabFact]
    public async Task Containers_reach_each_other_over_a_VLAN_on_which_no_host_has_an_address()
    {
        await pair.H1.CreateNetwork(
            "--subnet=10.79.0.0/16 --subnet=2001:db8:79::/64 -o parent=eth0.79 -o ipvlan_mode=l3 tagged"
        );
        var c1 = await pair.H1.RunContainer("tagged");
        var c2 = await JoinOnH2("tagged");

        await WaitForVlanRoutes(pair.H1, "via inet6 fe80:", "via fe80:");
        await WaitForVlanRoutes(pair.H2, "via inet6 fe80:", "via fe80:");
        await c1.AssertCanPing(await GetAddresses(c2));
        await c2.AssertCanPing(await GetAddresses(c1));
        await KernelConsistency.AssertEventually(pair.H1);
        await KernelConsistency.AssertEventually(pair.H2);
    }

    [LabFact]
    public async Task Addresses_are_unique_across_hosts()
    {
        var (c1, c2) = await JoinContainers();
        var c3 = await pair.H2.RunContainer("wide");
        string[] all = [.. await GetAddresses(c1), .. await GetAddresses(c2), .. await GetAddresses(c3)];

        Assert.Equal(all.Length, all.Distinct().Count());
    }

    [LabFact]
    public async Task Routes_are_removed_with_their_network()
    {
        var (c1, c2) = await JoinContainers();
        await WaitForRoutesVia(pair.H1, "10.0.0.2");
        await WaitForRoutesVia(pair.H2, "10.0.0.1");
        await pair.H1.RemoveContainer(c1);
        await pair.H2.RemoveContainer(c2);

        await pair.H1.RemoveNetwork("wide");

        foreach (var host in new[] { pair.H1, pair.H2 })
        {
            await Eventually.Holds(
                async () => Assert.Empty((await host.Namespace.Snapshot()).OurRoutes),
                seconds: 10,
                pair.H1,
                pair.H2
            );
        }
    }

    [LabFact]
    public async Task Containers_of_a_killed_daemon_stay_reachable()
    {
        var (c1, c2) = await JoinContainers();
        await c1.AssertCanPing(await GetAddresses(c2));

        await pair.H2.Daemon.Kill();
        await c1.AssertCanPing(await GetAddresses(c2));
        await pair.H2.Daemon.Start();

        await c1.AssertCanPing(await GetAddresses(c2));
        await KernelConsistency.AssertEventually(pair.H2, seconds: 30);
        await pair.WaitForCluster(); // Cleanup needs both hosts, because removing a network reclaims their blocks.
    }

    /// <summary>
    /// Another program's route that conflicts with ours is left unchanged, and the conflict is reported.
    /// </summary>
    [LabFact]
    public async Task Static_route_for_the_prefix_of_a_peer_is_kept_and_reported_as_a_conflict()
    {
        await pair.H1.CreateNetwork(NetworkArguments);
        var c2 = await JoinOnH2();
        var block = (await pair.H2.Ctl.Network("wide"))
            .Blocks.First(b => b.Host == "h2" && b.Block.Contains('.', StringComparison.Ordinal))
            .Block;
        var foreign = $"{block} via 10.0.0.2 dev eth0 proto static metric 4213";
        await pair.H1.Namespace.Ip($"route replace {foreign}"); // Atomic, or the daemon would restore its route first.
        try
        {
            await pair.H1.RunContainer("wide");
            await Eventually.Holds(
                async () =>
                    Assert.Contains(await pair.H1.Ctl.Routes(), r =>
                        r.Prefix == block && r.Kernel == "conflict" && r.Reason.Length > 0
                    ),
                seconds: 20,
                pair.H1
            );
            Assert.Contains(foreign, (await pair.H1.Namespace.Snapshot()).RouteTexts);

            await pair.H2.RemoveContainer(c2);
            await Eventually.Holds(
                async () => Assert.DoesNotContain(await pair.H1.Ctl.Routes(), r => r.Prefix == block),
                seconds: 20,
                pair.H1
            );
            Assert.Contains(foreign, (await pair.H1.Namespace.Snapshot()).RouteTexts);
        }
        finally
        {
            await pair.H1.Namespace.Ip($"route del {block} proto static metric 4213");
        }
    }

    [LabFact]
    public async Task An_internal_network_is_never_routed_to_peers()
    {
        await pair.H1.CreateNetwork("--subnet=10.78.0.0/16 --internal -o ipvlan_mode=l3 inside");
        var container = await pair.H1.RunContainer("inside");
        await Eventually.Holds(() => pair.H2.Ctl.ReadyNetwork("inside"), seconds: 10, pair.H1, pair.H2);
        // Use a second, routed network as a barrier: a route leaked by the internal network would reach h2 first.
        await pair.H1.CreateNetwork(NetworkArguments);
        await pair.H1.RunContainer("wide");
        await WaitForRoutesVia(pair.H2, "10.0.0.1");
        await KernelConsistency.AssertEventually(pair.H1);

        Assert.DoesNotContain((await pair.H2.Namespace.Snapshot()).OurRoutes, r =>
            r.Destination.StartsWith("10.78.", StringComparison.Ordinal)
        );
        await container.AssertCannotPing("10.0.0.2");
    }

    private async Task<(Container One, Container Two)> JoinContainers()
    {
        await pair.H1.CreateNetwork(NetworkArguments);
        var c1 = await pair.H1.RunContainer("wide");
        return (c1, await JoinOnH2());
    }

    /// <summary>Waits until the network is ready on host h2, then starts a container in it on that host.</summary>
    private async Task<Container> JoinOnH2(string network = "wide")
    {
        await Eventually.Holds(() => pair.H2.Ctl.ReadyNetwork(network), seconds: 10, pair.H1, pair.H2);
        return await pair.H2.RunContainer(network);
    }

    private static async Task<string[]> GetAddresses(Container container) =>
        [.. (await container.Snapshot()).Link("eth0").GlobalAddresses.Select(a => a.Split('/')[0])];

    private static Task WaitForVlanRoutes(LabHost host, params string[] fragments) =>
        Eventually.Holds(
            async () =>
            {
                var routes = (await host.Namespace.Snapshot()).OurRoutes.ToArray();
                Assert.All(fragments, w =>
                    Assert.Single(routes, r =>
                        r.Text.Contains($" {w}", StringComparison.Ordinal) && r.Device == "eth0.79"
                    )
                );
            },
            seconds: 20,
            host
        );

    private static async Task<Route[]> WaitForRoutesVia(LabHost host, string nextHop)
    {
        Route[] found = [];
        await Eventually.Holds(
            async () =>
            {
                found =
                [
                    .. (await host.Namespace.Snapshot()).OurRoutes.Where(r =>
                        r.Text.Contains($"via {nextHop} ", StringComparison.Ordinal)
                    ),
                ];
                Assert.NotEmpty(found);
            },
            seconds: 10,
            host
        );
        return found;
    }
}
