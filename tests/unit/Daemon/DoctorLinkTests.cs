using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Health.Probes;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests the <c>doctor</c> checks of parent links.</summary>
public sealed class DoctorLinkTests : DoctorTestBase
{
    [Fact]
    public void Parent_that_is_newer_than_the_last_scan_is_not_reported_as_missing()
    {
        var current = Scene.Kernel.Observe([]);
        var refreshed = LinkChecks.RefreshIfParentIsMissing(Scene.View, current with { Links = [] }, () => current);
        AssertFinding(LinkChecks.Check(Scene.View, refreshed, Machine), "ok", "eth0 is up");
        Assert.Same(current, LinkChecks.RefreshIfParentIsMissing(Scene.View, current, () => current with { }));
    }

    [Theory]
    [InlineData("nat=on", "warning")]
    [InlineData("ipvlan_mode=l3", "error")]
    public void Missing_parent_is_only_a_warning_for_a_NAT_network(string option, string level)
    {
        var scene = new RouteScene($"parent=eth0 {option}");
        var kernel = scene.Kernel.Observe([]) with { Links = [] };
        AssertFinding(LinkChecks.Check(scene.View, kernel, Machine), level, "does not exist");
    }

    [Fact]
    public void Path_MTU_below_the_link_MTU_is_an_error()
    {
        PathProbeTarget[] targets = [.. PathChecks.GetTargets(Cluster())];
        // Host h3 is behind a router, which would itself report a smaller MTU, so only h2 is probed.
        Assert.Equal([new("h2", I("10.0.0.2"), Link("eth0"), 1500)], targets);
        AssertFinding(
            PathChecks.Evaluate([(targets[0], 1400)]),
            "error",
            "1500",
            "h2 (10.0.0.2)",
            "1400",
            "ip link set eth0 mtu 1400"
        );
        AssertFinding(PathChecks.Evaluate([(targets[0], 1500)]), "ok", "1500 bytes reach h2 over eth0");
        AssertFinding(PathChecks.Evaluate([(targets[0], 0)]), "warning", "does not respond to ping");
    }

    [Fact]
    public void Tunnel_packet_loss_is_reported_with_a_fix()
    {
        var peer = new TunnelPeer("h3", I("10.2.0.3"));
        IEnumerable<HealthCondition> Evaluate(TunnelProbeResult result) =>
            TunnelChecks.Evaluate([(peer, result)], 40, new(I("10.1.0.1"), 4055), "eth0");
        AssertFinding(
            Evaluate(TunnelProbeResult.Everything),
            "ok",
            "TCP packets of full size pass through the tunnel to h3",
            "1 of 40 tunnels were tested"
        );
        const string Offload = "ethtool -K eth0 tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off";
        AssertFinding(Evaluate(TunnelProbeResult.SmallPackets), "error", "to h3 (10.2.0.3) drops or corrupts", Offload);
        AssertFinding(Evaluate(TunnelProbeResult.PingsOnly), "error", "TCP connections fail", "TCP port 4055", Offload);
        AssertFinding(
            Evaluate(TunnelProbeResult.Nothing),
            "error",
            "UDP port 4055 in both directions between 10.1.0.1 and 10.2.0.3"
        );
    }

    /// <summary>
    /// A VLAN shares its base link's MAC address, and therefore its link-local address, but has its own MTU.
    /// </summary>
    [Fact]
    public void Path_MTU_probe_uses_the_outgoing_interface_of_the_route_to_the_peer()
    {
        Scene.Kernel.AddLink("aaa0", "fe80::7/64");
        Scene.Kernel.SetMtu("aaa0", 9000);
        Scene.Kernel.SetMtu("eth0", 1450);
        var models = Cluster();
        models.Writers.Routes.Current = models.Routes.Current with
        {
            Peers = Scene.CreateTable(RouteScene.Hop("fe80::2")).Verdicts,
        };
        Assert.Contains(new("h2", I("fe80::2"), Link("eth0"), 1450), PathChecks.GetTargets(models));
    }

    [Fact]
    public void Strict_reverse_path_filter_is_reported_for_a_container_in_several_networks()
    {
        WriteFile("/proc/sys/net/ipv4/conf/all/rp_filter", "0");
        WriteFile("/proc/sys/net/ipv4/conf/default/rp_filter", "1");
        var joined = new EndpointJoined(At(), new("/run/netns/c1", 7, "boot"), Link("eth0"));
        Domain.Hosts.HostView WithEndpoint(Domain.Hosts.HostView view, char endpoint, char network) =>
            view.Apply(
                    Domain.Deciding.PersistenceIds.Endpoint(Endpoint(endpoint)),
                    new EndpointCreated(At(), Endpoint(endpoint), Network(network), $"web-{endpoint}", [])
                )
                .Apply(Domain.Deciding.PersistenceIds.Endpoint(Endpoint(endpoint)), joined);
        var singleNetwork = WithEndpoint(Scene.View, 'a', '1');
        Assert.Empty(MachineChecks.CheckReversePathFilter(Machine, singleNetwork));
        AssertFinding(
            MachineChecks.CheckReversePathFilter(Machine, WithEndpoint(singleNetwork, 'b', '2')),
            "warning",
            "conf.default.rp_filter = 1",
            "web-a",
            "all.rp_filter=2"
        );
        var multihomed = WithEndpoint(singleNetwork, 'b', '2');

        // The host's own endpoints are not a container.
        joined = joined with { Sandbox = joined.Sandbox with { Path = Domain.Kernel.Sandbox.HostPath } };
        var hostAccess = WithEndpoint(WithEndpoint(Scene.View, 'a', '1'), 'b', '2');
        Assert.Empty(MachineChecks.CheckReversePathFilter(Machine, hostAccess));

        WriteFile("/proc/sys/net/ipv4/conf/all/rp_filter", "2");
        Assert.Empty(MachineChecks.CheckReversePathFilter(Machine, multihomed));
    }

    [Fact]
    public void Parent_that_is_down_missing_or_without_carrier_is_an_error()
    {
        Scene.Kernel.SetCarrier("eth0", running: false);
        AssertFinding(CheckLinks(), "error", "no carrier", "cable");
        Scene.Kernel.SetLink("eth0", up: false);
        AssertFinding(CheckLinks(), "error", "is down", "ip link set eth0 up");
        Scene.Kernel.RemoveLink("eth0");
        AssertFinding(CheckLinks(), "error", "does not exist");
    }

    [Fact]
    public void Parent_in_a_container_is_not_checked_on_the_host() =>
        Assert.Empty(
            LinkChecks.Check(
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
        var findings = LinkChecks.Check(Scene.View, kernel, Machine);
        AssertFinding(findings, "error", "a port of br0", "use br0 as the parent.");
    }

    [Theory]
    [InlineData("macvlan", "error", "cannot have both")]
    [InlineData("ipvlan", "warning", "another program's")]
    public void Foreign_links_on_the_parent_interface_are_reported(string kind, string level, string expectedText)
    {
        var kernel = Scene.Kernel.Observe([]);
        var parent = kernel.Link(Link("eth0"))!;
        var other = parent with { Index = 77, Name = Link("mv0"), Kind = kind, ParentIndex = parent.Index, Alias = "" };
        AssertFinding(
            LinkChecks.Check(Scene.View, kernel with { Links = kernel.Links.Add(other) }, Machine),
            level,
            "mv0",
            expectedText
        );
    }

    [Fact]
    public void Network_MTU_above_the_parent_MTU_is_an_error()
    {
        var scene = new RouteScene("parent=eth0 ipvlan_mode=l3 mtu=9000");
        AssertNamedFinding(
            LinkChecks.Check(scene.View, scene.Kernel.Observe([]), Machine),
            "mtu",
            "error",
            "9000",
            "1500"
        );
    }

    [Theory]
    [InlineData("all")]
    [InlineData("eth0")]
    public void Disabled_IPv6_is_an_error_for_an_IPv6_network(string scope)
    {
        WriteFile($"/proc/sys/net/ipv6/conf/{scope}/disable_ipv6", "1");
        AssertNamedFinding(CheckLinks(), "ipv6", "error", $"conf.{scope}.disable_ipv6=0");
    }

    [Fact]
    public void Host_address_inside_a_network_subnet_is_an_error()
    {
        Scene.Kernel.AddLink("eth1", "10.1.9.1/24");
        AssertNamedFinding(CheckLinks(), "overlap", "error", "10.1.0.0/16", "10.1.9.0/24", "eth1");
    }

    [Theory]
    [InlineData("macvlan", "10.1.0.223/32", null)]
    [InlineData("macvlan", "10.1.0.223/27", null)]
    [InlineData("", "10.1.0.11/16", null)]
    [InlineData("", "10.1.0.11/32", null)]
    [InlineData("", "10.0.0.11/8", null)]
    [InlineData("bridge", "10.1.9.1/24", "warning")]
    public void Shim_or_second_port_on_the_LAN_of_an_L2_network_is_no_error(string kind, string address, string? level)
    {
        var scene = new RouteScene("parent=eth0 link=macvlan");
        scene.Kernel.AddAddress("eth0", "10.0.0.2/8");
        var index = scene.Kernel.AddLink("other", address);
        var kernel = scene.Kernel.Observe([]);
        var parent = kind == "macvlan" ? kernel.Link(Link("eth0"))!.Index : 0;
        kernel = kernel with
        {
            Links = [.. kernel.Links.Select(l => l.Index == index ? l with { Kind = kind, ParentIndex = parent } : l)],
        };

        var findings = LinkChecks.Check(scene.View, kernel, Machine).Where(f => f.Check == "overlap");

        if (level is null)
            Assert.Empty(findings);
        else
            AssertNamedFinding(findings, "overlap", level, "10.1.9.0/24 on other", "same LAN as eth0");
    }

    [Fact]
    public void Address_of_the_host_on_its_own_ipvlan_link_is_not_reported_as_a_subnet_overlap()
    {
        Scene.Kernel.AddSlaveLink("ih-1", "eth0", Network('1'), Endpoint('a'));
        Scene.Kernel.AddAddress("ih-1", "10.1.0.4/32");
        Assert.DoesNotContain(CheckLinks(), f => f.Check == "overlap");
    }

    [Fact]
    public void Routed_network_is_reported_when_its_parent_has_no_IPv4_default_route()
    {
        const string Heading = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT";
        const string Elsewhere = "wan0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0";
        WriteFile("/proc/net/route", Heading, Elsewhere, "eth0\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0");
        AssertNamedFinding(CheckLinks(), "default-route", "warning", "uses wan0, not eth0", "dev eth0 metric");
        Assert.DoesNotContain(
            LinkChecks.Check(
                new RouteScene("parent=eth0 ipvlan_mode=l3 default_route=no").View,
                Scene.Kernel.Observe([]),
                Machine
            ),
            f => f.Check == "default-route"
        );
        WriteFile("/proc/net/route", Heading, Elsewhere, Elsewhere.Replace("wan0", "eth0", StringComparison.Ordinal));
        Assert.DoesNotContain(CheckLinks(), f => f.Check == "default-route");
        WriteFile("/proc/net/route", Heading); // a host with no default route at all
        Assert.DoesNotContain(CheckLinks(), f => f.Check == "default-route");
    }

    [Fact]
    public void Cloud_VM_gets_an_address_filtering_warning_only_if_it_has_an_ipvlan_network()
    {
        WriteFile("/sys/class/dmi/id/sys_vendor", "Amazon EC2");
        AssertFinding(MachineChecks.CheckCloud(Machine, Scene.View), "warning", "Amazon EC2", "provider");
        Assert.Empty(MachineChecks.CheckCloud(Machine, Domain.Hosts.HostView.Empty));
    }
}
