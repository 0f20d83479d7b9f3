using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>
/// Sets up host A with 10.0.0.1/24 on eth0 and one routed network (10.1.0.0/16 and 2001:db8::/64). Host A owns the
/// first block and host B the second.
/// </summary>
internal sealed class RouteScene
{
    public static readonly Prefix OwnBlock = P("10.1.0.0/26");
    public static readonly Prefix PeerBlock = P("10.1.0.64/26");
    public static readonly Prefix PeerBlock6 = P("2001:db8::40/122");

    private readonly string _persistenceId = PersistenceIds.HostNetwork(HostA, Network('1'));

    public RouteScene(string options = "parent=eth0 ipvlan_mode=l3")
    {
        Kernel.AddLink("eth0", "10.0.0.1/24", "fe80::1/64", "2001:db8:1::1/64");
        Spec = Spec("10.1.0.0/16 2001:db8::/64", options);
        View = HostView.Empty.Apply(PersistenceIds.Host, new HostBorn(At(), HostA));
        ApplyEvents(
            new NetworkAttached(At(), Network('1'), Spec, ParentLink.Given(Link("eth0")), Noon),
            new BlockReceived(At(), OwnBlock, 1)
        );
        Catalogue = Catalogue.Empty with { Version = 1 };
        SetOwner(OwnBlock, HostA, 1);
        SetOwner(PeerBlock, HostB, 2);
        SetOwner(PeerBlock6, HostB, 3);
    }

    public NetworkSpec Spec { get; }

    public FakeKernel Kernel { get; } = new();

    public HostView View { get; private set; }

    public Catalogue Catalogue { get; private set; }

    /// <summary>An advertisement with next hop 10.0.0.2.</summary>
    public static HopAdvertisement Ad => Hop("10.0.0.2");

    /// <summary>Settings for reaching other racks. By default, the local tunnel endpoint is 10.0.0.1.</summary>
    public Fabric Fabric { get; init; } = new(BetweenRacks.Tunnel, new(I("10.0.0.1"), 4055));

    public RouteBasis Basis => new(Catalogue, View, Kernel.Observe([])) { Fabric = Fabric };

    public static HopAdvertisement Hop(string address, IpFamily? family = null) =>
        new(Network('1'), family ?? I(address).Family, I(address));

    public void ApplyEvents(params HostNetworkEvent[] events) =>
        View = events.Aggregate(View, (view, e) => view.Apply(_persistenceId, e));

    /// <summary>Attaches another network to eth0.</summary>
    public void Attach(NetworkId id, NetworkSpec spec, params HostNetworkEvent[] events) =>
        View = events
            .Prepend(new NetworkAttached(At(), id, spec, ParentLink.Given(Link("eth0")), Noon))
            .Aggregate(View, (view, e) => view.Apply(PersistenceIds.HostNetwork(HostA, id), e));

    public void SetOwner(Prefix block, HostId host, long epoch, bool isOffered = false) =>
        Set(block, new(host, epoch, isOffered));

    public void Free(Prefix block) => Set(block, null);

    public void Allocate(char endpoint, string address) =>
        ApplyEvents(new AddressAllocated(At(), I(address), Endpoint(endpoint), $"web-{endpoint}", AddressKind.Dynamic));

    /// <summary>
    /// Returns whether host A accepts a route to each of host B's address blocks after B advertises the next hops.
    /// </summary>
    public Dictionary<Prefix, RouteVerdict> GetVerdicts(params HopAdvertisement[] ads) =>
        CreateTable(ads).Verdicts.GetValueOrDefault(HostB)?.ToDictionary() ?? [];

    public RouteTable CreateTable(params HopAdvertisement[] ads)
    {
        var table = new RouteTable(Basis);
        table.Rebase(Basis);
        table.ApplyPeerUpdate(HostB, isFullUpdate: true, ads, []);
        return table;
    }

    private void Set(Prefix block, BlockOwner? owner)
    {
        var entry = Catalogue.Networks.GetValueOrDefault(Network('1'))
            ?? new(Spec, Noon, NetworkDecider.Initial.Blocks);
        var blocks = owner is { } newOwner ? entry.Blocks.SetItem(block, newOwner) : entry.Blocks.Remove(block);
        Catalogue = Catalogue with
        {
            Version = Catalogue.Version + 1,
            Networks = Catalogue.Networks.SetItem(Network('1'), entry with { Blocks = blocks }),
        };
    }
}
