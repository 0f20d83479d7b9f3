using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>Host B is behind a router, and its address is 10.2.0.3.</summary>
public sealed class PolicyRoutingTests
{
    private static readonly HopAdvertisement OldHost = RouteScene.Hop("10.2.0.3") with { Tunnel = I("10.2.0.3") };
    private static readonly HopAdvertisement NewHost = OldHost with { AcceptsHostTraffic = true };

    [Fact]
    public void Containers_reach_a_remote_host_through_the_tunnel_while_the_main_table_is_unchanged()
    {
        var desired = GetDesired(new(), NewHost);
        Assert.Equal(
            ["10.2.0.3/32 via 10.2.0.3 dev eth0 table 2130000002 proto 213 metric 4216 onlink"],
            GetPolicyRoutes(desired)
        );
        Assert.Equal(
            "pref 32765 from 10.1.0.0/16 oif eth0 lookup 2130000002 proto 213",
            Assert.Single(desired.Rules).ToString()
        );
    }

    [Fact]
    public void NAT_containers_use_the_tunnel_to_a_remote_host_only_for_untranslated_packets()
    {
        var desired = GetDesired(new("parent=eth0 nat=on"), NewHost);
        Assert.Equal(GetPolicyRoutes(GetDesired(new(), NewHost)), GetPolicyRoutes(desired));
        Assert.Equal(
            $"pref 32765 from 10.1.0.0/16 fwmark 0/0x100000 iif {PrivateLink.GetGatewayName(Network('1'))} "
                + "lookup 2130000002 proto 213",
            Assert.Single(desired.Rules).ToString()
        );
    }

    [Fact]
    public void IPv6_of_an_L3_network_is_kept_from_the_gateway_of_a_NAT_network_that_stays_unconfined()
    {
        var scene = new RouteScene();
        var spec = Spec("fd09::/64", "parent=eth0 nat=on");
        scene.Attach(Network('2'), spec, new BlockReceived(At(), P("fd09::40/122"), 1));
        var desired = GetDesired(scene);

        var exception = Assert.Single(desired.Routes, r => r.Table != 0);
        Assert.Equal((RouteKind.Unreachable, P("fd09::/64")), (exception.Kind, exception.Destination));
        Assert.Equal(P("2001:db8::/64"), Assert.Single(desired.Rules).Source);
    }

    [Fact]
    public void Neighbour_is_tunnelled_on_request_through_a_gateway_that_is_not_its_address()
    {
        var scene = new RouteScene("parent=eth0 ipvlan_mode=l3 within_rack=tunnel")
        {
            Fabric = new(BetweenRacks.Off, new(I("10.0.0.1"), 4055)),
        };
        var route = scene.GetVerdicts(RouteScene.Ad with { Tunnel = I("10.0.0.2") })[RouteScene.PeerBlock].Route!;
        Assert.Equal((I("250.0.0.2"), I("10.0.0.2")), (route.NextHop!.Value, route.Tunnel!.Value));

        var rejection = scene.GetVerdicts(RouteScene.Ad)[RouteScene.PeerBlock].Rejection;
        Assert.Contains("within_rack=tunnel, but the remote host", rejection?.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Packets_for_a_host_of_an_older_version_are_not_tunnelled()
    {
        var desired = GetDesired(new(), OldHost);
        Assert.Empty(GetPolicyRoutes(desired));
        Assert.Empty(desired.Rules);
    }

    [Fact]
    public void Host_cannot_attract_traffic_by_advertising_a_container_address() =>
        Assert.Empty(GetPolicyRoutes(GetDesired(new(), NewHost with { NextHop = I("10.1.9.9") })));

    [Fact]
    public void Route_to_a_remote_host_is_kept_after_a_restart_until_that_host_sends_an_update()
    {
        var installed = GetDesired(new(), NewHost).Routes;
        var tunnelled = installed.Where(r => r is { Tunnel: not null, Table: 0 }).ToList();
        Assert.Equal(P("10.2.0.3/32"), Assert.Single(RemoteHostRoutes.Create(tunnelled, [], installed)).Destination);
        Assert.Empty(RemoteHostRoutes.Create(tunnelled, new RouteScene().GetVerdicts(OldHost).Values, installed));
    }

    [Fact]
    public void Advertisement_carries_whether_the_host_accepts_tunnelled_traffic() =>
        Assert.All(new[] { OldHost, NewHost }, ad =>
        {
            Assert.True(HopItems.TryRead(HopItems.Put(ad), out _, out var parsed, out _));
            Assert.Equal(ad, parsed);
        });

    [Fact]
    public void Tunnel_over_IPv6_has_a_fragment_route_for_each_IPv4_route()
    {
        var fabric = new Fabric(BetweenRacks.Tunnel, new(I("2001:db8:1::1"), 4055)) { HasIPv6 = true };
        var desired = GetDesired(new() { Fabric = fabric }, NewHost with { Tunnel = I("2001:db8:9::3") });
        Assert.Equal(
            [(RouteScene.PeerBlock, 1210u), (P("10.2.0.3/32"), 1210u)],
            desired.Routes.Where(r => r.Device == Ownership.TunnelBridge).Select(r => (r.Destination, r.Mtu))
        );
        Assert.Contains(desired.Rules, r => r.Link == Ownership.TunnelBridge && r.Table == Ownership.FragmentTable);
    }

    [Fact]
    public void Tunnels_deliver_packets_for_the_global_addresses_of_the_parent()
    {
        var scene = new RouteScene();
        scene.Kernel.AddLink("eth1", "192.0.2.1/24");
        var subnets = GetDesired(scene, NewHost).Tunnels!.WithHostAddresses(scene.Kernel.Observe([])).Subnets.Keys;
        Assert.Equal([P("10.0.0.1/32"), P("2001:db8:1::1/128")], subnets.Where(s => s.IsSingle).OrderBy(s => s.Family));
    }

    [Fact]
    public void Parent_may_send_to_a_remote_host_only_at_the_address_that_it_advertises()
    {
        var before = GetDesired(new(), OldHost).Tunnels!.Destinations;
        var after = GetDesired(new(), NewHost with { NextHop = I("10.2.7.3") }).Tunnels!.Destinations;
        Assert.Equal([new(Link("eth0"), P("10.2.7.3/32"))], after.Except(before));
        Assert.DoesNotContain(after, d => d.Prefix.Contains(I("10.2.0.3")));
    }

    [Fact]
    public void NAT_table_closes_the_configured_tunnel_port()
    {
        var view = new RouteScene("parent=eth0 nat=on").View;
        var standalone = DesiredNat.GetRules(view, Fabric.None)!;
        var clustered = DesiredNat.GetRules(view, new(BetweenRacks.Off, new(I("10.0.0.1"), 4789)))!;
        Assert.Null(standalone.TunnelPort);
        Assert.Equal((ushort)4789, clustered.TunnelPort);
        Assert.NotEqual(standalone, clustered);
    }

    [Fact]
    public void Isolated_network_rejects_all_IPv6_until_it_is_removed()
    {
        var (scene, parent) = (new RouteScene("ipvlan_mode=l3"), Ownership.DummyName(Network('1')));
        scene.ApplyEvents(new ParentLinkCreated(At(), ParentLink.Dummy(parent)));
        var ops = KernelDelta.Between(GetDesired(scene), scene.Kernel.Observe([])).Ops;
        Assert.All(scene.Kernel.Apply(ops), Assert.Null);
        Assert.Contains($"ip -6 rule add pref 213 from ::/0 oif {parent} unreachable proto 213", scene.Kernel.Log);

        scene.Kernel.Apply(KernelDelta.Between(DesiredKernel.Empty, scene.Kernel.Observe([])).Ops);
        Assert.Empty(scene.Kernel.Observe([]).Rules);
    }

    private static IEnumerable<string> GetPolicyRoutes(DesiredKernel desired) =>
        desired.Routes.Where(r => r.Table != 0).Select(r => r.ToString());

    private static DesiredKernel GetDesired(RouteScene scene, params HopAdvertisement[] ads)
    {
        var verdicts = scene.GetVerdicts(ads).Values;
        var routes = verdicts.Select(v => v.Route).OfType<Route>().ToList();
        var desired = DesiredKernel.From(scene.View, routes, scene.Fabric) with
        {
            Tunnels = DesiredKernel.GetTunnels(scene.Fabric, routes, scene.View),
        };
        var hostRoutes = RemoteHostRoutes.Create(routes, verdicts, []);
        return PolicyRouting.AddTo(desired, scene.View, scene.Kernel.Observe([]), hostRoutes);
    }
}
