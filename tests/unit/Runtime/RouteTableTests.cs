using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Routes;
using IpvlanActors.Runtime.State;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class RouteTableTests : ActorTestBase
{
    private const long Incarnation = 7;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private static readonly HostId Self = HostId.Parse(new string('1', 32));
    private static readonly HostId Other = HostId.Parse(new string('2', 32));
    private static readonly NetworkId Network = NetworkId.Parse(new string('a', 32));
    private static readonly EndpointId Web = EndpointId.Parse(new string('b', 32));
    private static readonly Prefix Own = Prefix.Parse("10.1.0.0/26");
    private static readonly Prefix Theirs = Prefix.Parse("10.1.0.64/26");
    private static readonly Stamp At = new(DateTimeOffset.UnixEpoch, Self);
    private static readonly NetworkSpec Spec = NetworkSpecReader
        .Read(
            new()
            {
                Name = "web",
                Subnets = ["10.1.0.0/16"],
                Options = ImmutableSortedDictionary<string, string>
                    .Empty.Add("parent", "eth0")
                    .Add("ipvlan_mode", "l3"),
            }
        )
        .Spec!;

    private readonly FakeKernel _kernel = new();
    private readonly NodeContext _node;
    private readonly TestProbe _reconciler;
    private readonly TestProbe _mesh;
    private readonly IActorRef _table;

    public RouteTableTests()
        : base(GateJournal.Config)
    {
        _kernel.AddLink("eth0", "10.0.0.1/24");
        _node = new(
            Self,
            "h1",
            FakeKernel.BootId,
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        );
        _node.View.Update(v => v.Apply(PersistenceIds.Host, new HostBorn(At, Self)));
        _node.View.Update(v => v.Apply(PersistenceIds.Host, new HostStarted(At, Incarnation, "boot", "file 1")));
        ApplyEvents(
            new NetworkAttached(At, Network, Spec, ParentLink.Given(LinkName.Parse("eth0")), At.At),
            new BlockReceived(At, Own, 1)
        );
        (_reconciler, _mesh) = (CreateTestProbe(), CreateTestProbe());
        ObserveKernelState();
        _table = Sys.ActorOf(Props.Create<RouteTableActor>(_node, _reconciler.Ref, _mesh.Ref));
        _table.Tell(new Identify(null), TestActor);
        ExpectMsg<ActorIdentity>(WaitTimeout); // the read models must not change until the actor has started
    }

    [Fact]
    public async Task Local_routes_are_advertised_only_when_they_change()
    {
        _table.Tell(new OwnRoutesChanged());
        Assert.Equal((1, 0), await ExpectOwnRoutes() is var first ? (first.Version, first.All.Count) : default);

        ApplyEvents(new AddressAllocated(At, Ip.Parse("10.1.0.2"), Web, "web", AddressKind.Dynamic));
        _table.Tell(new OwnRoutesChanged());
        var ad = Hop("10.0.0.1");
        var advertised = await ExpectOwnRoutes();
        Assert.Equal(
            (Incarnation, 2, ad, ad),
            (
                advertised.Incarnation,
                advertised.Version,
                Assert.Single(advertised.Advertised),
                Assert.Single(advertised.All)
            )
        );

        _table.Tell(new OwnRoutesChanged()); // no change, so the version must not advance
        ApplyEvents(new AddressReleased(At, Ip.Parse("10.1.0.2"), Web));
        _table.Tell(new OwnRoutesChanged());
        advertised = await ExpectOwnRoutes();
        Assert.Equal((3, ad.Key), (advertised.Version, Assert.Single(advertised.Withdrawn)));
        Assert.Empty(advertised.All);
    }

    [Fact]
    public async Task Host_restored_from_a_backup_advertises_routes_only_after_the_registry_confirms_it()
    {
        _table.Tell(new OwnRoutesChanged());
        await ExpectOwnRoutes();
        _node.View.Update(v => v.Apply(PersistenceIds.Host, new HostStarted(At, Incarnation + 1, "boot", "file 2")));
        _table.Tell(new OwnRoutesChanged());
        await _table.Ask<ActorIdentity>(new Identify(null), TimeSpan.FromSeconds(15));

        _node.View.Update(v => v.Apply(PersistenceIds.Host, new HostConfirmed(At, 20)));
        _table.Tell(new OwnRoutesChanged());
        var advertised = await ExpectOwnRoutes();
        Assert.Equal((20, 0), (advertised.Incarnation, advertised.All.Count));
    }

    [Fact]
    public async Task Restarted_host_advertises_nothing_until_it_has_read_the_kernel()
    {
        ApplyEvents(new AddressAllocated(At, Ip.Parse("10.1.0.2"), Web, "web", AddressKind.Dynamic));
        var observed = _node.ReadModels.Kernel.Current;
        _node.ReadModels.Writers.Kernel.Current = observed with { Observed = ObservedKernel.Empty };
        var cluster = CreateTestProbe();
        var restarted = Sys.ActorOf(Props.Create<RouteTableActor>(_node, _reconciler.Ref, cluster.Ref));

        restarted.Tell(new OwnRoutesChanged());
        restarted.Tell(observed);

        Assert.Single((await cluster.ExpectMsgAsync<OwnRoutes>(WaitTimeout)).All);
    }

    [Fact]
    public async Task Local_routes_are_withdrawn_when_the_parent_goes_down()
    {
        ApplyEvents(new AddressAllocated(At, Ip.Parse("10.1.0.2"), Web, "web", AddressKind.Dynamic));
        _table.Tell(new OwnRoutesChanged());
        Assert.Single((await ExpectOwnRoutes()).All);
        _kernel.SetLink("eth0", up: false);
        ObserveKernelState();
        Sys.EventStream.Publish(_node.ReadModels.Kernel.Current);
        Assert.Empty((await ExpectOwnRoutes()).All);
    }

    [Fact]
    public async Task Peer_route_is_accepted_only_after_the_registry_assigns_the_block_to_that_peer()
    {
        SendPeerHops(Hop("10.0.0.2"));
        await WaitUntilProcessed();
        await _reconciler.ExpectNoMsgAsync(TimeSpan.Zero);

        Catalogue(Theirs);

        Assert.Equal(
            Route.ToPeer(Theirs, Ip.Parse("10.0.0.2"), LinkName.Parse("eth0")),
            Assert.Single(await ExpectAddedRoutes())
        );
        Assert.True(Assert.Single(_node.ReadModels.Routes.Current.Advertised).Verdict.IsAccepted);
    }

    [Theory]
    [InlineData("10.7.0.2", "not on-link")]
    [InlineData("10.0.0.1", "is also assigned to this host")]
    public async Task Invalid_next_hop_is_rejected_with_a_reason(string hop, string reason)
    {
        Catalogue(Theirs);
        Assert.Empty(await ExpectAddedRoutes());
        SendPeerHops(Hop(hop));
        await WaitUntilProcessed();
        await _reconciler.ExpectNoMsgAsync(TimeSpan.Zero);
        Assert.Contains(
            reason,
            Assert.Single(_node.ReadModels.Routes.Current.Advertised).Verdict.Rejection!.Reason,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Only_changed_routes_are_sent_to_the_reconciler()
    {
        var next = Prefix.Parse("10.1.0.128/26");
        Catalogue(Theirs);
        Assert.Empty(await ExpectAddedRoutes());
        SendPeerHops(Hop("10.0.0.2"));
        Assert.Single((await ExpectPeerRoutes()).Adds);
        Catalogue(Theirs, next);
        var changed = await ExpectPeerRoutes();
        Assert.Equal((false, next), (changed.IsFullTable, Assert.Single(changed.Adds).Destination));
        Catalogue(next);
        changed = await ExpectPeerRoutes();
        Assert.Equal((false, Theirs), (changed.IsFullTable, Assert.Single(changed.Removes).Destination));
        _table.Tell(new ResendPeerRoutes(), _reconciler.Ref); // simulates a reconciler restart
        changed = await ExpectPeerRoutes();
        Assert.Equal((true, next), (changed.IsFullTable, Assert.Single(changed.Adds).Destination));
        Sys.EventStream.Publish(_node.ReadModels.Kernel.Current); // no change that affects routes
        await WaitUntilProcessed();
        await _reconciler.ExpectNoMsgAsync(TimeSpan.Zero);
    }

    [Fact]
    public async Task Each_rejected_route_update_is_counted_once_and_published_as_an_event()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(RouteRejected));
        Catalogue(Theirs);
        var invalidHop = Hop("10.9.0.2");
        SendPeerHops(invalidHop);
        SendPeerHops(invalidHop);
        Assert.Equal(
            (Theirs.ToString(), RejectCodes.NextHop),
            await ExpectMsgAsync<RouteRejected>(WaitTimeout) is var e ? (e.Subject, e.Code) : default
        );
        _table.Tell(
            new FeedRefused(FeedId.Routes(Other), new(1, 9), FeedOutcome.Unproven, "akka.tcp://ipvland@10.0.0.9:4053")
        );
        Assert.Equal("unproven", (await ExpectMsgAsync<RouteRejected>(WaitTimeout)).Code);
        await WaitUntilProcessed();
        Assert.Equal(
            [("next-hop", 1), ("unproven", 1)],
            _node.ReadModels.Routes.Current.Rejected.Select(r => (r.Key, r.Value))
        );
    }

    [Fact]
    [Trait("run", "ci")]
    public async Task Route_for_an_unattached_network_counts_as_rejected_only_after_a_grace_period()
    {
        ApplyEvents(new NetworkDetached(At));
        Catalogue(Theirs);
        SendPeerHops(Hop("10.0.0.2"));
        await WaitUntilProcessed();
        Assert.Empty(_node.ReadModels.Routes.Current.Rejected);
        await Eventually.True(() => _node.ReadModels.Routes.Current.Rejected.Count > 0, "the rejection is counted");
        Assert.Equal([("not-attached", 1)], _node.ReadModels.Routes.Current.Rejected.Select(r => (r.Key, r.Value)));
    }

    [Fact]
    public async Task Startup_keeps_routes_to_peer_blocks_and_removes_routes_to_unowned_blocks()
    {
        var kept = Route.ToPeer(Theirs, Ip.Parse("10.0.0.2"), LinkName.Parse("eth0"));
        _kernel.AddRoute(kept);
        _kernel.AddRoute(Route.ToPeer(Prefix.Parse("10.1.0.128/26"), Ip.Parse("10.0.0.3"), LinkName.Parse("eth0")));
        ObserveKernelState();
        Sys.EventStream.Publish(_node.ReadModels.Kernel.Current);
        await WaitUntilProcessed();
        Catalogue(Theirs);
        Assert.Equal(kept, Assert.Single(await ExpectAddedRoutes()));
        SendPeerHops();
        Assert.Empty(await ExpectAddedRoutes());
    }

    [Fact]
    public async Task Shadowed_routes_are_reported_with_the_cause()
    {
        SendPeerHops(Hop("10.0.0.2"));
        Catalogue(Theirs);
        var theirs = Assert.Single(await ExpectAddedRoutes());
        var own = Route.Unreachable(Own, Ownership.BlockUnreachableMetric);
        _kernel.AddRoute(theirs);
        _kernel.AddRoute(own);
        ObserveKernelState();
        Assert.Equal(("installed", "native", ""), GetDisplayedRoute());
        Assert.DoesNotContain(NodeProblems.List(_node.ReadModels), p => p.Contains("BIRD", StringComparison.Ordinal));

        Route[] ours = [theirs, own];
        _node.ReadModels.Writers.Kernel.Current = _node.ReadModels.Kernel.Current with
        {
            ShadowedRoutes = ours.ToImmutableDictionary(
                r => r.Destination,
                r => new ShadowedRoute(r, theirs with { Destination = r.Destination, Protocol = 12, Metric = 32 })
            ),
        };
        Assert.Equal(
            (
                "overruled",
                "router",
                "a route added by BIRD takes precedence: 10.1.0.64/26 via 10.0.0.2 dev eth0 proto 12 metric 32"
            ),
            GetDisplayedRoute()
        );
        Assert.Contains(NodeProblems.List(_node.ReadModels), p =>
            p.StartsWith(
                "block 10.1.0.0/26 belongs to this host, but a route added by BIRD takes precedence",
                StringComparison.Ordinal
            )
        );

        (string, string, string) GetDisplayedRoute()
        {
            var shown = Assert.Single(RouteListBuilder.Build(_node), r => r.Prefix == Theirs.ToString());
            return (shown.Kernel, shown.Path, shown.Reason);
        }
    }

    private static HopAdvertisement Hop(string address) => new(Network, IpFamily.V4, Ip.Parse(address));

    private void SendPeerHops(params HopAdvertisement[] ads) =>
        _table.Tell(new PeerHopsUpdate(Other, ads.Length == 0, [.. ads], [], []));

    private void ApplyEvents(params HostNetworkEvent[] events)
    {
        foreach (var @event in events)
            _node.View.Update(v => v.Apply(PersistenceIds.HostNetwork(Self, Network), @event));
    }

    /// <summary>Updates the kernel read model as a reconciler pass would.</summary>
    private void ObserveKernelState() =>
        _node.ReadModels.Writers.Kernel.Current = KernelReport.Empty with { Observed = _kernel.Observe([]) };

    /// <summary>Publishes registry state in which the peer host owns the given address blocks.</summary>
    private void Catalogue(params Prefix[] theirs)
    {
        var blocks = theirs.ToPrefixMap(b => b, _ => new BlockOwner(Other, 2)).Add(Own, new(Self, 1));
        var networks = SortedMap<NetworkId, CatalogueEntry>.Empty.Add(Network, new(Spec, At.At, blocks));
        _node.ReadModels.Writers.Catalogue.Current = new(5, SortedMap<HostId, KnownHost>.Empty, networks);
        _table.Tell(new CatalogueUpdate(_node.ReadModels.Catalogue.Current));
    }

    private ValueTask<OwnRoutes> ExpectOwnRoutes() => _mesh.ExpectMsgAsync<OwnRoutes>(WaitTimeout);

    private ValueTask<PeerRoutes> ExpectPeerRoutes() => _reconciler.ExpectMsgAsync<PeerRoutes>(WaitTimeout);

    /// <summary>Waits until the route table has processed all earlier messages.</summary>
    private Task WaitUntilProcessed() => _table.Ask<ActorIdentity>(new Identify(null), WaitTimeout);

    private async Task<IEnumerable<Route>> ExpectAddedRoutes()
    {
        var routes = (await ExpectPeerRoutes()).Adds;
        await WaitUntilProcessed(); // the read model is updated after the message is sent
        return routes;
    }
}
