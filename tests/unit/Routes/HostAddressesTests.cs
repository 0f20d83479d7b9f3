using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>Tests the mapping from IP addresses to hosts.</summary>
public class HostAddressesTests
{
    private readonly HostAddresses _hosts = new();

    [Fact]
    public void Host_is_found_by_its_cluster_address_or_by_any_of_its_next_hop_addresses()
    {
        _hosts.UpdateMembers([(HostA, I("10.0.0.1")), (HostB, I("10.0.0.2"))]);
        _hosts.Update(HostB, [Hop('1', IpFamily.V4, "10.0.0.2"), Hop('1', IpFamily.V6, "2001:db8::2")]);
        Assert.Equal(
            [HostA, HostB, HostB],
            new[] { "10.0.0.1", "10.0.0.2", "2001:db8::2" }.Select(ip => _hosts.All[I(ip)])
        );
        var before = _hosts.All;
        _hosts.UpdateMembers([(HostA, I("10.0.0.1"))]);
        Assert.Same(before, _hosts.All);
    }

    [Fact]
    public void Last_address_of_a_former_member_is_kept_until_the_host_is_removed()
    {
        _hosts.UpdateMembers([(HostB, I("10.0.0.2"))]);
        _hosts.UpdateMembers([]);
        _hosts.Retain(_ => true);
        Assert.Equal([I("10.0.0.2")], _hosts.All.Keys);
        _hosts.UpdateMembers([(HostB, I("10.0.0.9"))]);
        Assert.Equal([I("10.0.0.9")], _hosts.All.Keys);
        _hosts.Retain(host => host != HostB);
        Assert.Empty(_hosts.All);
    }

    [Fact]
    public void Host_is_found_by_its_tunnel_endpoint()
    {
        Assert.Empty(_hosts.All);
        _hosts.Update(HostB, [Hop('1', IpFamily.V4, "10.0.0.2") with { Tunnel = I("10.9.0.2") }]);
        Assert.Equal(HostB, _hosts.All[I("10.9.0.2")]);
    }

    private static HopAdvertisement Hop(char network, IpFamily family, string address) =>
        new(Network(network), family, I(address));
}
