using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Upgrade;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

/// <summary>Tests the next hops that a container's routes get in the upgrade from 1.2.</summary>
public sealed class UpgradedRouteTests
{
    [Theory]
    [InlineData("", "0.0.0.0/0", null, "10.9.0.1")]
    [InlineData("", "0.0.0.0/0", "10.9.0.7", "10.9.0.7")]
    [InlineData("", "0.0.0.0/0", "10.9.0.5", "10.9.0.1")]
    [InlineData("", "203.0.113.0/24", "192.0.2.1", "10.9.0.1")]
    [InlineData("", "10.9.0.1/32", null, null)]
    [InlineData("", "224.0.0.0/4", null, null)]
    [InlineData("", "::/0", null, null)]
    [InlineData(" ipvlan_mode=l3 ipvlan_flag=vepa", "0.0.0.0/0", "10.9.0.7", "10.9.0.1")]
    public void Route_leads_through_the_gateway_unless_it_names_a_neighbour(
        string options,
        string destination,
        string? via,
        string? expected
    ) => Assert.Equal(expected, GetNextHop(options, destination, via, hasGateway: true));

    [Fact]
    public void Default_route_loses_the_arbitrary_next_hop_of_a_subnet_without_a_gateway()
    {
        Assert.StartsWith("169.254.", GetNextHop("", "0.0.0.0/0", "10.9.0.1", false), StringComparison.Ordinal);
        Assert.Equal("10.9.0.1", GetNextHop("", "203.0.113.0/24", "10.9.0.1", hasGateway: false));
    }

    private static string? GetNextHop(string options, string destination, string? via, bool hasGateway)
    {
        var network = Domains.Spec("10.9.0.0/24", $"parent=eth0 nat=on{options}", gateways: "10.9.0.1");
        network = hasGateway ? network : network with { Subnets = [network.Subnets[0] with { Gateway = null }] };
        var (eth0, own) = (LinkName.Parse("eth0"), InterfaceAddress.Parse("10.9.0.5/24"));
        var slave = new Slave(default, default, new("", 0, ""), eth0, eth0, network.LinkType, null, [own], []);
        var route = Route.InContainer(Prefix.Parse(destination), via is null ? null : Ip.Parse(via), eth0);
        return LinkReplacer.GetNextHop(route, slave, network)?.ToString();
    }
}
