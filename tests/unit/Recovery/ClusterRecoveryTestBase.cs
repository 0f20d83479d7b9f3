using IpvlanActors.Domain.Addressing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>
/// Base for recovery tests on two hosts with real actors, journals and connections. The registry runs on h1.
/// </summary>
public abstract class ClusterRecoveryTestBase : IAsyncLifetime
{
    private protected const string Subnet = "10.1.0.0/24";

    private protected ClusterHost H1 { get; }

    private protected ClusterHost H2 { get; }

    protected ClusterRecoveryTestBase()
    {
        var ports = FreePort.Take(2);
        H1 = new("h1", "10.0.0.1", ports[0], ports) { Machine = "m1" };
        H2 = new("h2", "10.0.0.2", ports[1], ports) { Machine = "m2" };
    }

    public Task InitializeAsync() => H1.Start();

    public async Task DisposeAsync()
    {
        await H2.DisposeAsync();
        await H1.DisposeAsync();
    }

    private protected async Task<NetworkId> StartBoth()
    {
        await H2.Start();
        var web = await Create(H1, "web");
        await WaitUntilAttached(H2, web);
        return web;
    }

    private protected static async Task<NetworkId> Create(ClusterHost host, string name)
    {
        await Eventually.True(() => !host.ReadModels.Catalogue.Current.Hosts.IsEmpty, "the registry is up");
        var creation = TestNode.BuildCreate(name, Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        return Assert.IsType<NetworkReply>(await host.Ask(creation)).Network;
    }

    private protected static Task WaitUntilAttached(ClusterHost host, NetworkId network) =>
        Eventually.True(() => host.View.Networks.ContainsKey(network), "the network is attached");

    private protected static Task WaitForStoredCatalogue(ClusterHost host) =>
        Eventually.True(
            () =>
                StoredJournal.ReadCatalogue(Path.Combine(host.Folder, "journal.db")).Version
                == host.ReadModels.Catalogue.Current.Version,
            "the catalogue is stored"
        );

    private protected Task WaitForProblemOnAllHosts(string text) =>
        Eventually.NoProblems(
            () =>
                new[] { H1, H2 }
                    .Select(h => "problems: " + string.Join(' ', NodeProblems.List(h.ReadModels)))
                    .Where(p => !p.Contains(text, StringComparison.Ordinal)),
            seconds: 60
        );

    private protected async Task WaitUntilAllRouted(int count)
    {
        await Eventually.True(
            () => H1.View.Endpoints.Count + H2.View.Endpoints.Count == count,
            "every container has an endpoint"
        );
        await Eventually.NoProblems(() => FindRoutingProblems(H1, H2).Concat(FindRoutingProblems(H2, H1)), seconds: 30);
        var endpoints = H1.View.Endpoints.Values.Concat(H2.View.Endpoints.Values);
        Assert.Equal(count, endpoints.DistinctBy(e => e.Addresses[0]).Count());
    }

    private static IEnumerable<string> FindRoutingProblems(ClusterHost from, ClusterHost to)
    {
        var routes = from.Kernel.Observe([]).Routes.OrderByDescending(r => r.Destination.Length).ToList();
        return to
            .View.Endpoints.Values.Where(e =>
                !e.IsJoined || routes.Find(r => r.Destination.Contains(e.Addresses[0].Address))?.NextHop is null
            )
            .Select(e => $"{e.Name} is unreachable")
            .Concat(from.ReadModels.Conflicts.Select(c => c.Text));
    }
}
