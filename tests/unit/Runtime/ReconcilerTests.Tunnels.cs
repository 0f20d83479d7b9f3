using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed partial class ReconcilerTests
{
    [Fact]
    public async Task Tunnel_is_created_before_its_first_route_and_deleted_after_its_last()
    {
        Attach("eth0");
        _reconciler.Tell(FullTable());
        await RunPass();
        var (first, second) = (TunnelRoute("10.1.0.64/26"), TunnelRoute("2001:db8::40/122"));
        _reconciler.Tell(RouteDelta([first]));
        await ExpectPassWithTunnels(_reconciler, first);
        _reconciler.Tell(RouteDelta([second])); // the same host, but another next hop
        await ExpectPassWithTunnels(_reconciler, first, second);

        var commands = _kernel.Log.ToList();
        Assert.True(
            commands.FindIndex(l => l.Contains("ipvland-tunnel", StringComparison.Ordinal))
                < commands.FindIndex(l => l.Contains(first.ToString(), StringComparison.Ordinal))
        );

        _reconciler.Tell(RouteDelta([], first, second));
        await RunPass();
        Assert.Null(_kernel.Observe([]).Tunnels);
        Assert.EndsWith("ip link del ipvland-tunnel", _kernel.Log[^1], StringComparison.Ordinal);
        Assert.Equal(0, (await RunPass()).Writes);
    }

    /// <summary>Containers keep using the tunnels after a restart, before any peer has sent an update.</summary>
    [Fact]
    public async Task Tunnels_of_existing_routes_survive_a_restart()
    {
        Attach("eth0");
        var route = TunnelRoute("10.1.0.64/26");
        _reconciler.Tell(FullTable(route));
        await RunPass();
        var again = Sys.ActorOf(Props.Create<ReconcilerActor>(_node, _workers, ReconcilerSteps.None));
        await ExpectPassWithTunnels(again, route);
        Assert.Equal(0, (await RunPass(again)).Writes);
    }

    private static Route TunnelRoute(string block) =>
        Route.ViaTunnel(Prefix.Parse(block), Ip.Parse("10.2.0.3"), LinkName.Parse("eth0"));

    /// <summary>Waits for the end of the pass, because a request that arrives earlier starts no timer yet.</summary>
    private async Task ExpectPassWithTunnels(IActorRef reconciler, params Route[] routes)
    {
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        await reconciler.Ask<ActorIdentity>(new Identify(null), WaitTimeout);
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        await ExpectMsgAsync<KernelReport>(WaitTimeout);
        HashSet<TunnelHop> expected = [.. routes.Select(r => TunnelHop.FromRoute(r)!.Value)];
        HashSet<TunnelHop> actual = [.. _kernel.Observe([]).Tunnels!.Hops];
        Assert.Equal(expected, actual);
    }
}
