using IpvlanActors.Domain.Routes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Routes;

public class MissingNextHopsTests
{
    private readonly RouteScene _scene = new();

    [Fact]
    public void Parent_with_a_global_or_link_local_address_provides_a_next_hop()
    {
        _scene.Allocate('1', "10.1.0.2");
        Assert.Empty(FindProblems());
        _scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        Assert.Empty(FindProblems());
    }

    [Fact]
    public void Parent_without_a_usable_address_is_reported_with_a_fix()
    {
        _scene.Allocate('1', "10.1.0.2");
        _scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        _scene.Kernel.RemoveAddress("eth0", "fe80::1/64");
        var problem = Assert.Single(FindProblems());
        string[] expected = ["cannot advertise IPv4 routes", "parent eth0", "net.ipv6.conf.eth0.disable_ipv6 = 0"];
        foreach (var fragment in expected)
            Assert.Contains(fragment, problem, StringComparison.Ordinal);
        _scene.Kernel.SetLink("eth0", up: false); // a different check reports a link that is down
        Assert.Empty(FindProblems());
    }

    [Fact]
    public void Network_without_local_endpoints_needs_no_next_hop() // such a network is not advertised
    {
        _scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        _scene.Kernel.RemoveAddress("eth0", "fe80::1/64");
        Assert.Empty(FindProblems());
    }

    private string[] FindProblems() => [.. MissingNextHops.Find(_scene.View, _scene.Kernel.Observe([]))];
}
