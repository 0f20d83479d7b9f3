using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

public class RouteOriginTests
{
    private static readonly HopAdvertisement[] LocalHops =
    [
        RouteScene.Hop("10.0.0.1"),
        RouteScene.Hop("2001:db8:1::1"),
    ];

    [Theory]
    [InlineData("parent=eth0 ipvlan_mode=l3", true)]
    [InlineData("parent=eth0 ipvlan_mode=l3s", true)]
    [InlineData("parent=eth0", false)]
    [InlineData("ipvlan_mode=l3", false)]
    public void Only_routed_networks_are_advertised(string options, bool isAdvertised)
    {
        var scene = new RouteScene(options);
        scene.Allocate('1', "10.1.0.2");
        Assert.Equal(isAdvertised ? LocalHops : [], GetAdvertisements(scene));
    }

    [Fact]
    public void Next_hop_is_advertised_only_while_an_endpoint_exists_unless_the_originate_option_is_always()
    {
        var scene = new RouteScene();
        Assert.Empty(GetAdvertisements(scene));
        scene.Allocate('1', "10.1.0.2");
        Assert.Equal(LocalHops, GetAdvertisements(scene));
        scene.ApplyEvents(new AddressReleased(At(), I("10.1.0.2"), Endpoint('1')));
        Assert.Empty(GetAdvertisements(scene));
        Assert.Equal(LocalHops, GetAdvertisements(new("parent=eth0 ipvlan_mode=l3 originate=always")));
    }

    [Fact]
    public void No_IPv6_next_hop_is_advertised_when_the_parent_link_has_no_IPv6_address()
    {
        var scene = new RouteScene();
        scene.Allocate('1', "10.1.0.2");
        // An address on another link cannot be the next hop.
        scene.Kernel.RemoveAddress("eth0", "2001:db8:1::1/64");
        scene.Kernel.RemoveAddress("eth0", "fe80::1/64");
        scene.Kernel.AddLink("eth1", "2001:db8:2::1/64", "fe80::1/64");
        Assert.Equal([LocalHops[0]], GetAdvertisements(scene));
    }

    [Fact]
    public void Link_local_address_is_the_fallback_next_hop_for_both_families()
    {
        var scene = new RouteScene();
        scene.Allocate('1', "10.1.0.2");
        scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        scene.Kernel.RemoveAddress("eth0", "2001:db8:1::1/64");
        scene.Kernel.AddAddress("eth0", "169.254.0.1/16"); // unusable: peers cannot tell which link it is on
        Assert.Equal([RouteScene.Hop("fe80::1", IpFamily.V4), RouteScene.Hop("fe80::1")], GetAdvertisements(scene));
    }

    [Theory]
    [InlineData("10.0.0.1/24", "10.0.0.100/24")]
    [InlineData("2001:db8:1::1/64", "2001:db8:1::100/64")]
    public void Floating_address_does_not_change_the_next_hop(string own, string shared)
    {
        var scene = new RouteScene();
        scene.Allocate('1', "10.1.0.2");
        var hops = new LocalHopTracker();
        Assert.Equal(LocalHops, hops.Update(scene.View, scene.Kernel.Observe([])).Told);
        // The kernel may list a floating address (virtual IP) before the host's own address.
        scene.Kernel.RemoveAddress("eth0", own);
        scene.Kernel.AddAddress("eth0", shared);
        scene.Kernel.AddAddress("eth0", own);
        Assert.Empty(hops.Update(scene.View, scene.Kernel.Observe([])).Told);
        scene.Kernel.RemoveAddress("eth0", shared);
        Assert.Empty(hops.Update(scene.View, scene.Kernel.Observe([])).Told);
    }

    [Fact]
    public void Cluster_address_is_the_next_hop_even_if_a_floating_one_came_first()
    {
        var scene = new RouteScene();
        scene.Allocate('1', "10.1.0.2");
        scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        scene.Kernel.AddAddress("eth0", "10.0.0.100/24");
        var hops = new LocalHopTracker(new(BetweenRacks.Off, new(I("10.0.0.1"), 4055)));
        Assert.Contains(RouteScene.Hop("10.0.0.100"), hops.Update(scene.View, scene.Kernel.Observe([])).Told);
        scene.Kernel.AddAddress("eth0", "10.0.0.1/24");
        Assert.Equal(LocalHops[0], Assert.Single(hops.Update(scene.View, scene.Kernel.Observe([])).Told));
    }

    [Theory]
    [InlineData("10.0.0.100/32", false, false, null)]
    [InlineData("10.0.0.100/24", false, true, null)]
    [InlineData("10.0.0.7/32", true, false, "10.0.0.7")]
    [InlineData("10.0.0.7/24", false, false, "10.0.0.7")]
    public void Lost_cluster_address_is_not_replaced_with_a_floating_one(
        string other,
        bool isDynamic,
        bool isFromKeepalived,
        string? expected
    )
    {
        var kernel = new RouteScene().Kernel.Observe([]);
        var address = new ObservedAddress(kernel.Link(LinkName.Parse("eth0"))!.Index, InterfaceAddress.Parse(other))
        {
            IsDynamic = isDynamic,
            IsFromKeepalived = isFromKeepalived,
        };
        var replacement = new AdvertisedAddress(I("10.0.0.1"), "eth0").FindReplacement(
            kernel with
            {
                Addresses = [address],
            }
        );
        Assert.Equal(expected, replacement?.Address.ToString());
    }

    [Fact]
    public void Secondary_or_single_host_address_is_a_next_hop_only_as_a_last_resort()
    {
        var scene = new RouteScene();
        scene.Allocate('1', "10.1.0.2");
        scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        scene.Kernel.AddAddress("eth0", "10.0.0.100/32");
        Assert.Contains(RouteScene.Hop("10.0.0.100"), GetAdvertisements(scene));
        scene.Kernel.AddAddress("eth0", "10.0.0.1/24");
        Assert.Equal(LocalHops, GetAdvertisements(scene));

        scene.Kernel.AddAddress("eth0", "10.0.0.3/24");
        var kernel = scene.Kernel.Observe([]);
        kernel = kernel with
        {
            Addresses = [.. kernel.Addresses.Select(a => a with { Secondary = a.Address.Address == I("10.0.0.1") })],
        };
        Assert.Contains(RouteScene.Hop("10.0.0.3"), new LocalHopTracker().Update(scene.View, kernel).Told);
    }

    [Fact]
    public void Tentative_address_is_not_used_as_a_next_hop()
    {
        var scene = new RouteScene();
        scene.Allocate('1', "10.1.0.2");
        scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        var kernel = scene.Kernel.Observe([]);
        kernel = kernel with { Addresses = [.. kernel.Addresses.Select(a => a with { Tentative = true })] };
        Assert.Empty(new LocalHopTracker().Update(scene.View, kernel).Told);
    }

    [Fact]
    public void No_hop_is_advertised_when_the_parent_is_down_or_missing()
    {
        var scene = new RouteScene("parent=eth0 ipvlan_mode=l3 originate=always");
        scene.Kernel.SetLink("eth0", up: false);
        Assert.Empty(GetAdvertisements(scene));
        scene.Kernel.RemoveLink("eth0");
        Assert.Empty(GetAdvertisements(scene));
    }

    private static HopAdvertisement[] GetAdvertisements(RouteScene scene) =>
        [.. new LocalHopTracker().Update(scene.View, scene.Kernel.Observe([])).Told];
}
