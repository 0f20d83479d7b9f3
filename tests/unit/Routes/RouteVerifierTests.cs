using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>Tests validation of the next hops that peers advertise.</summary>
public class RouteVerifierTests
{
    private readonly RouteScene _scene = new();

    [Fact]
    public void Valid_next_hop_yields_routes_only_to_peer_blocks_of_the_same_address_family()
    {
        var verdicts = _scene.GetVerdicts(RouteScene.Ad);
        Assert.Equal(
            "10.1.0.64/26 via 10.0.0.2 dev eth0 proto 213 metric 4213",
            verdicts[RouteScene.PeerBlock].Route?.ToString()
        );
        Assert.Equal(
            (false, false),
            (verdicts[RouteScene.PeerBlock6].IsAdvertised, verdicts[RouteScene.PeerBlock6].IsAccepted)
        );
        Assert.Equal(
            "2001:db8::40/122 via 2001:db8:1::2 dev eth0 proto 213 metric 4213",
            _scene.GetVerdicts(RouteScene.Hop("2001:db8:1::2"))[RouteScene.PeerBlock6].Route?.ToString()
        );
    }

    [Fact]
    public void Advertisement_does_not_affect_the_blocks_of_other_hosts()
    {
        _scene.SetOwner(P("10.1.0.128/26"), Host('c'), 4);
        Assert.Equal([RouteScene.PeerBlock, RouteScene.PeerBlock6], _scene.GetVerdicts(RouteScene.Ad).Keys.Order());
        Assert.DoesNotContain(_scene.GetVerdicts(RouteScene.Ad with { Network = Network('2') }).Values, v =>
            v.IsAdvertised
        );
    }

    [Theory]
    [InlineData("10.0.0.1", "the next hop 10.0.0.1 is also assigned to this host")]
    [InlineData("10.9.0.2", "the next hop 10.9.0.2 is not on-link on eth0")]
    [InlineData("10.8.0.2", "the next hop 10.8.0.2 is not on-link on eth0")]
    [InlineData("2001:db8:1::2", "the next hop 2001:db8:1::2 must be an IPv4 or link-local address")]
    [InlineData("fe80::1", "the next hop fe80::1 is also assigned to this host")]
    [InlineData("fe90::2", "the next hop fe90::2 is link-local")]
    [InlineData("169.254.0.2", "the next hop 169.254.0.2 is not on-link on eth0")]
    public void Invalid_next_hop_is_rejected(string hop, string reason)
    {
        _scene.Kernel.AddLink("eth1", "10.8.0.1/24");
        AssertRejected(RejectCodes.NextHop, reason, RouteScene.Hop(hop, IpFamily.V4));
    }

    [Fact]
    public void IPv6_link_local_next_hop_is_accepted_for_both_IPv4_and_IPv6_routes()
    {
        _scene.Kernel.AddLink("eth1", "fe80::2/64"); // same address on another link, so no conflict
        var verdicts = _scene.GetVerdicts(RouteScene.Hop("fe80::2", IpFamily.V4), RouteScene.Hop("fe80::2"));
        Assert.Equal(
            "10.1.0.64/26 via inet6 fe80::2 dev eth0 proto 213 metric 4213",
            verdicts[RouteScene.PeerBlock].Route?.ToString()
        );
        Assert.Equal(
            "2001:db8::40/122 via fe80::2 dev eth0 proto 213 metric 4213",
            verdicts[RouteScene.PeerBlock6].Route?.ToString()
        );
    }

    [Fact]
    public void Link_local_hop_is_rejected_when_the_parent_has_no_link_local_address()
    {
        _scene.Kernel.RemoveAddress("eth0", "fe80::1/64");
        AssertRejected(
            RejectCodes.NextHop,
            "eth0 has no link-local address on this host. Enable IPv6 on the link",
            RouteScene.Hop("fe80::2", IpFamily.V4)
        );
        var verdicts = _scene.GetVerdicts(RouteScene.Hop("fe80::2", IpFamily.V4));
        Assert.True(verdicts[RouteScene.PeerBlock].Rejection!.HasGracePeriod);
    }

    [Fact]
    public void Route_for_an_unattached_network_is_temporarily_rejected()
    {
        _scene.ApplyEvents(new NetworkDetached(At()));
        AssertRejected(RejectCodes.NotAttached, "the network is not attached on this host", RouteScene.Ad);
        Assert.True(_scene.GetVerdicts(RouteScene.Ad)[RouteScene.PeerBlock].Rejection!.HasGracePeriod);
    }

    [Theory]
    [InlineData("parent=eth0")]
    [InlineData("ipvlan_mode=l3")]
    public void Peer_advertisement_yields_no_routes_for_a_non_routed_network(string options) =>
        Assert.Empty(new RouteScene(options).GetVerdicts(RouteScene.Ad));

    [Fact]
    public void Route_that_overlaps_a_local_block_is_rejected()
    {
        _scene.ApplyEvents(new BlockReceived(At(), RouteScene.PeerBlock, 1));
        AssertRejected(RejectCodes.OwnBlock, "the block overlaps this host's block 10.1.0.64/26", RouteScene.Ad);
    }

    [Fact]
    public void Route_to_an_address_in_a_local_block_is_accepted_only_after_it_is_lent_to_the_peer()
    {
        var address = P("10.1.0.9/32");
        _scene.SetOwner(address, HostB, 4, isOffered: true);
        Assert.DoesNotContain(address, _scene.GetVerdicts(RouteScene.Ad).Keys);
        _scene.SetOwner(address, HostB, 4);
        Assert.Equal(RejectCodes.OwnBlock, _scene.GetVerdicts(RouteScene.Ad)[address].Rejection?.Code);
        _scene.ApplyEvents(new AddressLentOut(At(), address.First, HostB, 4));
        Assert.True(_scene.GetVerdicts(RouteScene.Ad)[address].IsAccepted);
    }

    [Fact]
    public void Route_to_a_peer_block_is_accepted_even_if_this_host_borrows_one_of_its_addresses()
    {
        _scene.ApplyEvents(new BlockReceived(At(), P("10.1.0.77/32"), 5));
        Assert.True(_scene.GetVerdicts(RouteScene.Ad)[RouteScene.PeerBlock].IsAccepted);
    }

    [Theory]
    [InlineData("10.1.0.65/24")]
    [InlineData("10.1.0.65/27")]
    public void Route_that_overlaps_a_connected_prefix_is_rejected(string address)
    {
        _scene.Kernel.AddLink("eth1", address);
        AssertRejected(RejectCodes.Connected, "overlaps directly connected subnet", RouteScene.Ad);
    }

    [Fact]
    public void Local_slash_32_address_inside_a_peer_block_does_not_prevent_the_route_to_it()
    {
        _scene.Kernel.AddLink("dummy0", "10.1.0.65/32");
        Assert.True(_scene.GetVerdicts(RouteScene.Ad)[RouteScene.PeerBlock].IsAccepted);
    }

    [Fact]
    public void Route_is_rejected_when_the_parent_is_down_or_missing()
    {
        _scene.Kernel.SetLink("eth0", up: false);
        AssertRejected(RejectCodes.NextHop, "the parent link eth0 is missing or down", RouteScene.Ad);
        _scene.Kernel.RemoveLink("eth0");
        AssertRejected(RejectCodes.NextHop, "the parent link eth0 is missing or down", RouteScene.Ad);
        Assert.True(_scene.GetVerdicts(RouteScene.Ad)[RouteScene.PeerBlock].Rejection!.HasGracePeriod);
    }

    private void AssertRejected(string code, string reason, HopAdvertisement ad)
    {
        var verdict = _scene.GetVerdicts(ad)[RouteScene.PeerBlock];
        Assert.Equal((code, null, ad.NextHop), (verdict.Rejection?.Code, verdict.Route, verdict.NextHop));
        Assert.Contains(reason, verdict.Rejection!.Reason, StringComparison.Ordinal);
    }
}
