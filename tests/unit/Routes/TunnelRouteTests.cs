using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>Host B is on a different segment from host A, and its tunnel endpoint is 10.2.0.3.</summary>
public class TunnelRouteTests
{
    private static readonly HopAdvertisement RemoteHop = RouteScene.Hop("10.2.0.3") with { Tunnel = I("10.2.0.3") };
    private static readonly HopAdvertisement RemoteHop6 = RouteScene.Hop("2001:db8:9::3") with
    {
        Tunnel = I("10.2.0.3"),
    };

    [Fact]
    public void A_host_beyond_a_router_is_reached_by_tunnel()
    {
        var verdicts = new RouteScene().GetVerdicts(RemoteHop, RemoteHop6);
        Assert.Equal(
            "10.1.0.64/26 via 10.2.0.3 dev eth0 proto 213 metric 4213 onlink",
            verdicts[RouteScene.PeerBlock].Route?.ToString()
        );
        Assert.Equal(
            "2001:db8::40/122 via fe80::5efe:10.2.0.3 dev eth0 proto 213 metric 4213",
            verdicts[RouteScene.PeerBlock6].Route?.ToString()
        );
        Assert.All(verdicts.Values, v => Assert.Equal((I("10.2.0.3"), I("10.2.0.3")), (v.Route?.Tunnel, v.NextHop)));
        Assert.Equal("10.2.0.3 (tunnel)", Hop.FromRoute(verdicts[RouteScene.PeerBlock].Route)!.Value.ToString());
    }

    [Fact]
    public void On_link_host_is_reached_directly_even_if_it_accepts_tunnels() =>
        Assert.Null(
            new RouteScene()
                .GetVerdicts(RouteScene.Ad with { Tunnel = I("10.2.0.3") })[RouteScene.PeerBlock]
                .Route!.Tunnel
        );

    [Fact]
    public void Parent_without_an_address_uses_a_tunnel_only_to_a_host_behind_a_router()
    {
        var scene = new RouteScene();
        scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        Assert.Contains("that link has no IPv4 address", Reason(scene, RemoteHop), StringComparison.Ordinal);

        scene.Kernel.AddLink("eth1", "10.0.0.1/24");

        Assert.Equal(I("10.2.0.3"), scene.GetVerdicts(RemoteHop)[RouteScene.PeerBlock].Route?.Tunnel);
        var sameRack = RemoteHop with { Tunnel = I("10.0.0.3") };
        Assert.Contains("Assign it one", Reason(scene, sameRack), StringComparison.Ordinal);
    }

    [Fact]
    public void Rejection_explains_why_no_tunnel_is_available()
    {
        Assert.Contains(
            "the remote host has tunnels disabled",
            Reason(new(), RemoteHop with { Tunnel = null }),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "a tunnel cannot be created from 10.0.0.1 to 2001:db8:9::3",
            Reason(new(), RemoteHop with { Tunnel = I("2001:db8:9::3") }),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "ipvland.cluster.bind is a loopback address",
            Reason(new() { Fabric = new(BetweenRacks.Tunnel, null) }, RemoteHop),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "between_racks=off",
            Reason(new("parent=eth0 ipvlan_mode=l3 between_racks=off"), RemoteHop),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void No_route_is_installed_when_between_racks_is_routed()
    {
        var scene = new RouteScene("parent=eth0 ipvlan_mode=l3 between_racks=routed");
        var table = scene.CreateTable(RemoteHop);
        var verdict = table.Verdicts[HostB].GetValueOrDefault(RouteScene.PeerBlock);
        Assert.Equal((true, false), (verdict.IsViaRouter, verdict.IsAccepted));
        Assert.Empty(table.Desired);
        Assert.Equal(BetweenRacks.Routed, scene.Fabric.GetMode(scene.Spec));
    }

    /// <summary>
    /// A link-local address appears on-link on every segment, so only failed probes reveal that the peer is on another
    /// one.
    /// </summary>
    [Fact]
    public void Route_switches_permanently_to_a_tunnel_when_its_link_local_next_hop_is_unresponsive()
    {
        var (scene, ad) = (new RouteScene(), RouteScene.Hop("fe80::3", IpFamily.V4) with { Tunnel = I("10.2.0.3") });
        var table = scene.CreateTable(ad);
        Assert.Null(table.Desired[RouteScene.PeerBlock].Tunnel);

        var native = Hop.FromRoute(table.Desired[RouteScene.PeerBlock])!.Value;
        var changes = table.OnHopsDown(new HashSet<Hop> { native });
        Assert.Equal([I("10.2.0.3")], changes.Adds.Select(r => r.Tunnel));
        Assert.Equal([(Ip?)null], changes.Removes.Select(r => r.Tunnel));
        Assert.False(table.OnHopsDown(new HashSet<Hop> { native }).AffectKernel);

        // After a restart, the route installed in the kernel shows that this peer needs a tunnel.
        scene.Kernel.AddRoute(table.Desired[RouteScene.PeerBlock]);
        Assert.Equal(I("10.2.0.3"), scene.CreateTable(ad).Desired[RouteScene.PeerBlock].Tunnel);
    }

    [Fact]
    public void Reinstalled_peer_switches_to_a_tunnel_although_its_predecessor_had_the_same_addresses()
    {
        var (scene, ad) = (new RouteScene(), RouteScene.Hop("fe80::3", IpFamily.V4) with { Tunnel = I("10.2.0.3") });
        var table = new RouteTable(scene.Basis);
        table.Rebase(scene.Basis);
        table.ApplyPeerUpdate(Host('c'), isFullUpdate: true, [ad], []);
        table.ApplyPeerUpdate(HostB, isFullUpdate: true, [ad], []);

        table.OnHopsDown(new HashSet<Hop> { Hop.FromRoute(table.Desired[RouteScene.PeerBlock])!.Value });

        Assert.Equal(I("10.2.0.3"), table.Desired[RouteScene.PeerBlock].Tunnel);
    }

    [Fact]
    public void Peer_on_another_segment_with_the_same_link_local_address_as_this_host_is_reached_by_tunnel() =>
        Assert.Equal(
            I("10.2.0.3"),
            new RouteScene()
                .GetVerdicts(RouteScene.Hop("fe80::1", IpFamily.V4) with { Tunnel = I("10.2.0.3") })[
                    RouteScene.PeerBlock
                ]
                .Route?.Tunnel
        );

    [Fact]
    public void Unresponsive_host_on_the_same_segment_does_not_switch_to_a_tunnel()
    {
        var table = new RouteScene().CreateTable(
            RouteScene.Hop("fe80::3", IpFamily.V4) with
            {
                Tunnel = I("10.0.0.3"),
            }
        );
        Assert.False(
            table
                .OnHopsDown(new HashSet<Hop> { Hop.FromRoute(table.Desired[RouteScene.PeerBlock])!.Value })
                .AffectKernel
        );
    }

    private static string Reason(RouteScene scene, HopAdvertisement ad) =>
        scene.GetVerdicts(ad)[RouteScene.PeerBlock].Rejection!.Reason;
}
