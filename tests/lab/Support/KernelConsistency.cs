using IpvlanActors.Journal.Inspection;
using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// Asserts that the journal state reported by the node matches the kernel state shown by <c>ip</c>: nothing is missing,
/// nothing is orphaned, and foreign state is unchanged.
/// </summary>
internal static class KernelConsistency
{
    private const uint PeerMetric = 4213;

    public static Task AssertEventually(LabHost host, double seconds = 10) =>
        Eventually.Holds(() => Check(host), seconds, host);

    private static async Task Check(LabHost host)
    {
        var view = await host.Namespace.Snapshot();
        var networks = new List<NetworkDetail>();
        foreach (var network in await host.Ctl.Networks())
            networks.Add(await host.Ctl.Network(network.Name));

        AssertParents(view, networks);
        await AssertEndpoints(host);
        AssertRoutes(view, networks, await host.Ctl.Routes());
        Lines.AssertEquivalent(host.Baseline.ForeignState, view.ForeignState);
        Assert.Empty(JournalCheck.Run(host.Daemon.Journal).Checks.SelectMany(c => c.Problems));
    }

    private static void AssertParents(NetnsSnapshot view, List<NetworkDetail> networks)
    {
        foreach (var network in networks)
        {
            var parent = view.Link(network.Parent.Link);
            Assert.True(parent.IsUp, $"{parent}, the parent of {network.Name}, is down");
            Assert.Equal(network.Parent.Created, parent.IsOurs);
            Assert.Equal("ready", network.State);
        }

        var parents = networks.Select(n => n.Parent.Link).ToHashSet();
        var leaked = view.Links.Where(l => l.IsOurs && !parents.Contains(l.Name));
        Assert.True(!leaked.Any(), $"Links without a network: {string.Join("; ", leaked)}");
    }

    /// <summary>
    /// Asserts that connected endpoints and container links match one to one and have the same addresses.
    /// </summary>
    private static async Task AssertEndpoints(LabHost host)
    {
        var joined = new List<EndpointDetail>();
        foreach (var endpoint in await host.Ctl.Endpoints())
            joined.Add(await host.Ctl.Endpoint(endpoint.Id));
        joined.RemoveAll(e => e.State != "joined");

        foreach (var container in host.Containers)
        {
            var links = (await container.Snapshot()).Links.Where(l => l.Name != "lo").ToArray();
            var here = joined.Where(e => Path.GetFileName(e.Sandbox) == container.Namespace.Name).ToArray();
            Assert.Equal(here.Select(e => e.IfName).Order(), links.Select(l => l.Name).Order());
            foreach (var endpoint in here)
            {
                var link = links.Single(l => l.Name == endpoint.IfName);
                Assert.Equal($"ipvland:{endpoint.NetworkId}:{endpoint.Id}", link.Alias);
                Assert.Equal(endpoint.Addresses, link.GlobalAddresses);
                Assert.True(link.IsUp);
            }

            joined.RemoveAll(here.Contains);
        }

        Assert.True(joined.Count == 0, $"Joined endpoints not found in any container: {string.Join("; ", joined)}");
    }

    /// <summary>
    /// Asserts that each of our routes is either a known peer route or an "unreachable" route for a block or subnet.
    /// </summary>
    private static void AssertRoutes(
        NetnsSnapshot view,
        List<NetworkDetail> networks,
        IReadOnlyList<RouteDetail> routes
    )
    {
        var known = routes
            .Where(r => r.Kernel == "installed" && r.State is "accepted" or "suspect" or "stale")
            .Select(r => r.Prefix)
            .ToHashSet();
        var guarded = networks
            .SelectMany(n => n.Blocks.Select(b => b.Block).Concat(n.Subnets.Select(s => s.Subnet)))
            .ToHashSet();
        foreach (var route in view.OurRoutes)
        {
            var allowed = route.Metric == PeerMetric ? known : guarded;
            Assert.True(
                allowed.Contains(Prefix(route)),
                $"Unexpected route: {route}; known: {string.Join(", ", allowed)}"
            );
        }

        foreach (var prefix in known)
            Assert.Contains(view.OurRoutes, r => r.Metric == PeerMetric && Prefix(r) == prefix);
    }

    /// <summary>Returns the destination with a prefix length, which <c>ip</c> omits for host routes.</summary>
    private static string Prefix(Route route) =>
        route.Destination.Contains('/', StringComparison.Ordinal) ? route.Destination
        : route.Destination.Contains(':', StringComparison.Ordinal) ? $"{route.Destination}/128"
        : $"{route.Destination}/32";
}
