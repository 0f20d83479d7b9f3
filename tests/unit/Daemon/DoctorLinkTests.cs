using IpvlanActors.Daemon.Checkup;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Daemon.Probe;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Tests.Unit.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>What <c>doctor</c> finds at the parent links of networks.</summary>
public sealed class DoctorLinkTests : DoctorScene
{
    [Fact]
    public void A_path_that_carries_less_than_the_link_sends_is_an_error()
    {
        PathEnd[] ends = [.. PathChecks.Ends(Cluster())];
        // h3 is beyond a router, which would say so itself
        Assert.Equal([new("h2", I("10.0.0.2"), Link("eth0"), 1500)], ends);
        Has(
            PathChecks.Of([(ends[0], 1400)]),
            "path-mtu",
            "error",
            "1500",
            "h2 (10.0.0.2)",
            "1400",
            "ip link set eth0 mtu 1400"
        );
        Has(PathChecks.Of([(ends[0], 1500)]), "path-mtu", "ok", "1500 bytes reach h2 by eth0");
        Has(PathChecks.Of([(ends[0], 0)]), "path-mtu", "warning", "answers no ping");
    }

    [Fact]
    public void What_a_tunnel_loses_is_told_with_the_way_out()
    {
        var peer = new TunnelPeer("h3", I("10.2.0.3"));
        IEnumerable<DoctorFinding> Of(TunnelCarries carries) =>
            TunnelChecks.Of([(peer, carries)], 40, new(I("10.1.0.1"), 4055), "eth0");
        Has(
            Of(TunnelCarries.Everything),
            "tunnel",
            "ok",
            "full size pass through the tunnel to h3",
            "1 of 40 tunnels were tried"
        );
        const string Offload = "ethtool -K eth0 tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off";
        Has(Of(TunnelCarries.SmallPackets), "tunnel", "error", "to h3 (10.2.0.3) loses or spoils", Offload);
        Has(Of(TunnelCarries.PingsOnly), "tunnel", "error", "no TCP connection opens", "TCP port 4055", Offload);
        Has(Of(TunnelCarries.Nothing), "tunnel", "error", "UDP port 4055 pass between 10.1.0.1 and 10.2.0.3");
    }

    /// <summary>A VLAN has its base's MAC address, and so the same link-local one, but its own MTU.</summary>
    [Fact]
    public void The_path_of_a_route_is_tried_by_the_link_that_the_route_leads_by()
    {
        Scene.Kernel.AddLink("aaa0", "fe80::7/64");
        Scene.Kernel.SetMtu("aaa0", 9000);
        Scene.Kernel.SetMtu("eth0", 1450);
        var models = Cluster();
        models.Routes.Current = models.Routes.Current with { Peers = Scene.Heard(RouteScene.Hop("fe80::2")).Verdicts };
        Assert.Contains(new("h2", I("fe80::2"), Link("eth0"), 1450), PathChecks.Ends(models));
    }

    [Fact]
    public void A_strict_reverse_path_filter_is_told_of_where_a_container_is_in_several_networks()
    {
        Put("/proc/sys/net/ipv4/conf/all/rp_filter", "0");
        Put("/proc/sys/net/ipv4/conf/default/rp_filter", "1");
        var joined = new EndpointJoined(At(), new("/run/netns/c1", 7, "boot"), Link("eth0"));
        Domain.Hosts.HostView In(Domain.Hosts.HostView view, char endpoint, char network) =>
            view.Apply(
                    Domain.Deciding.PersistenceIds.Endpoint(Endpoint(endpoint)),
                    new EndpointCreated(At(), Endpoint(endpoint), Network(network), $"web-{endpoint}", [])
                )
                .Apply(Domain.Deciding.PersistenceIds.Endpoint(Endpoint(endpoint)), joined);
        var one = In(Scene.View, 'a', '1');
        Assert.Empty(MachineChecks.ReversePathFilter(Machine, one));
        Has(
            MachineChecks.ReversePathFilter(Machine, In(one, 'b', '2')),
            "rp_filter",
            "warning",
            "conf.default.rp_filter = 1",
            "web-a",
            "all.rp_filter=2"
        );
        Put("/proc/sys/net/ipv4/conf/all/rp_filter", "2");
        Assert.Empty(MachineChecks.ReversePathFilter(Machine, In(one, 'b', '2')));
    }

    [Fact]
    public void A_parent_that_is_down_without_carrier_or_gone_is_an_error_each()
    {
        Scene.Kernel.SetCarrier("eth0", running: false);
        Has(Links(), "parent", "error", "no carrier", "cable");
        Scene.Kernel.SetLink("eth0", up: false);
        Has(Links(), "parent", "error", "is down", "ip link set eth0 up");
        Scene.Kernel.RemoveLink("eth0");
        Has(Links(), "parent", "error", "is not there");
    }

    [Fact]
    public void A_parent_in_the_container_is_none_of_the_host_s() =>
        Assert.Empty(
            LinkChecks.Of(
                new Kernel.KernelScene().Attach('1', "parent=eth7 parent_in=container ipvlan_mode=l3").View,
                Scene.Kernel.Observe([]),
                Machine
            )
        );

    [Fact]
    public void A_parent_that_belongs_to_a_bridge_is_an_error()
    {
        var kernel = Scene.Kernel.Observe([]);
        var eth0 = kernel.Link(Link("eth0"))!;
        var bridge = eth0 with { Index = 77, Name = Link("br0"), Kind = "bridge" };
        kernel = kernel with { Links = [.. kernel.Links.Replace(eth0, eth0 with { MasterIndex = 77 }), bridge] };
        Has(LinkChecks.Of(Scene.View, kernel, Machine), "parent", "error", "belongs to br0", "take br0", "nomaster");
    }

    [Theory]
    [InlineData("macvlan", "error", "cannot have both")]
    [InlineData("ipvlan", "warning", "another program's")]
    public void Who_else_uses_the_parent_is_told(string kind, string level, string word)
    {
        var kernel = Scene.Kernel.Observe([]);
        var parent = kernel.Link(Link("eth0"))!;
        var other = parent with { Index = 77, Name = Link("mv0"), Kind = kind, ParentIndex = parent.Index, Alias = "" };
        Has(
            LinkChecks.Of(Scene.View, kernel with { Links = kernel.Links.Add(other) }, Machine),
            "parent",
            level,
            "mv0",
            word
        );
    }

    [Fact]
    public void A_network_with_a_larger_mtu_than_its_parent_loses_packets()
    {
        var scene = new RouteScene("parent=eth0 ipvlan_mode=l3 mtu=9000");
        Has(LinkChecks.Of(scene.View, scene.Kernel.Observe([]), Machine), "mtu", "error", "9000", "1500");
    }

    [Theory]
    [InlineData("all")]
    [InlineData("eth0")]
    public void IPv6_that_is_switched_off_is_an_error_for_a_network_that_has_it(string scope)
    {
        Put($"/proc/sys/net/ipv6/conf/{scope}/disable_ipv6", "1");
        Has(Links(), "ipv6", "error", $"conf.{scope}.disable_ipv6=0");
    }

    [Fact]
    public void An_address_of_the_host_that_came_into_a_networks_subnet_is_an_error()
    {
        Scene.Kernel.AddLink("eth1", "10.1.9.1/24");
        Has(Links(), "overlap", "error", "10.1.0.0/16", "10.1.9.0/24", "eth1");
    }

    [Fact]
    public void The_hosts_own_address_of_host_access_overlaps_nothing()
    {
        Scene.Kernel.AddSlaveLink("ih-1", "eth0", Network('1'), Endpoint('a'));
        Scene.Kernel.AddAddress("ih-1", "10.1.0.4/32");
        Assert.DoesNotContain(Links(), f => f.Check == "overlap");
    }

    [Fact]
    public void A_routed_network_whose_parent_has_no_IPv4_default_route_is_told_of()
    {
        const string Heading = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT";
        const string Elsewhere = "wan0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0";
        Put("/proc/net/route", Heading, Elsewhere, "eth0\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0");
        Has(Links(), "default-route", "warning", "by wan0, and none by eth0", "dev eth0 metric");
        Assert.DoesNotContain(
            LinkChecks.Of(
                new RouteScene("parent=eth0 ipvlan_mode=l3 default_route=no").View,
                Scene.Kernel.Observe([]),
                Machine
            ),
            f => f.Check == "default-route"
        );
        Put("/proc/net/route", Heading, Elsewhere, Elsewhere.Replace("wan0", "eth0", StringComparison.Ordinal));
        Assert.DoesNotContain(Links(), f => f.Check == "default-route");
        Put("/proc/net/route", Heading); // a host that leads nowhere itself
        Assert.DoesNotContain(Links(), f => f.Check == "default-route");
    }

    [Fact]
    public void A_cloud_that_drops_foreign_addresses_is_told_of_where_a_network_uses_its_link()
    {
        Put("/sys/class/dmi/id/sys_vendor", "Amazon EC2");
        Has(MachineChecks.Cloud(Machine, Scene.View), "cloud", "warning", "Amazon EC2", "provider");
        Assert.Empty(MachineChecks.Cloud(Machine, Domain.Hosts.HostView.Empty));
    }
}
