using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests how the reconciler handles routes whose next hop is dead.</summary>
public sealed class DeadHopTests : ActorTestBase
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private static readonly Route Peer = Route.ToPeer(
        Prefix.Parse("10.1.0.64/26"),
        Ip.Parse("10.0.0.2"),
        LinkName.Parse("eth0")
    );
    private static readonly Route Other = Peer with
    {
        Destination = Prefix.Parse("10.1.0.128/26"),
        NextHop = Ip.Parse("10.0.0.3"),
    };

    private readonly FakeKernel _kernel = new();
    private readonly NodeContext _node;
    private readonly IActorRef _reconciler;

    public DeadHopTests()
        : base(GateJournal.Config)
    {
        _kernel.AddLink("eth0", "10.0.0.1/24");
        _node = new(
            HostId.Parse(new string('1', 32)),
            "h1",
            FakeKernel.BootId,
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        );
        var worker = Sys.ActorOf(Props.Create<NetlinkActor>((Func<IKernel>)new KernelGate(_kernel).Open));
        _reconciler = Sys.ActorOf(
            Props.Create<ReconcilerActor>(_node, new NetlinkWorkerPool(worker, [worker]), ReconcilerSteps.None)
        );
    }

    [Fact]
    public async Task Routes_via_a_dead_hop_are_withdrawn_and_restored_when_it_recovers()
    {
        SendRoutes([Peer, Other], []);
        await RunPass();
        Assert.Equal(2, _node.ReadModels.Hops.Current.Count);
        var expected = _kernel.ToString();

        SetDeadHops(Hop.FromRoute(Peer)!.Value);
        await RunPass();
        Assert.DoesNotContain(Peer.ToString(), _kernel.ToString(), StringComparison.Ordinal);
        Assert.Contains(Other.ToString(), _kernel.ToString(), StringComparison.Ordinal);

        SetDeadHops();
        await RunPass();
        Assert.Equal(expected, _kernel.ToString());
    }

    [Fact]
    public async Task New_route_via_a_dead_hop_is_installed_only_after_it_recovers()
    {
        SendRoutes([Other], []);
        SetDeadHops(Hop.FromRoute(Peer)!.Value);
        await RunPass();
        var expected = _kernel.ToString();
        SendRoutes([Other, Peer], [Peer]);
        await RunPass();
        Assert.Equal(expected, _kernel.ToString());

        SetDeadHops();
        await RunPass();
        Assert.Contains(Peer.ToString(), _kernel.ToString(), StringComparison.Ordinal);
    }

    private void SendRoutes(Route[] all, ImmutableArray<Route> adds) =>
        _reconciler.Tell(
            adds.IsEmpty
                ? new PeerRoutes(IsFullTable: true, [.. all], [])
                : new PeerRoutes(IsFullTable: false, adds, [])
        );

    private void SetDeadHops(params Hop[] hops)
    {
        _node.ReadModels.Writers.Peers.Current = PeerReadModel.Empty with { Dead = [.. hops] };
        Sys.EventStream.Publish(new PeersChanged(_node.ReadModels.Peers.Current));
    }

    private Task RunPass() => _reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: false), WaitTimeout);
}
