using IpvlanActors.Domain.Routes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Routes;

public class RouteGapsTests
{
    private readonly RouteScene _scene = new();

    [Fact]
    public void Parent_with_a_global_or_link_local_address_provides_a_next_hop()
    {
        _scene.Hold('1', "10.1.0.2");
        Assert.Empty(Gaps());
        _scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        Assert.Empty(Gaps());
    }

    [Fact]
    public void Parent_without_a_usable_address_is_reported_with_a_fix()
    {
        _scene.Hold('1', "10.1.0.2");
        _scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        _scene.Kernel.RemoveAddress("eth0", "fe80::1/64");
        var gap = Assert.Single(Gaps());
        string[] expected = ["cannot advertise IPv4 routes", "parent eth0", "net.ipv6.conf.eth0.disable_ipv6 = 0"];
        foreach (var word in expected)
            Assert.Contains(word, gap, StringComparison.Ordinal);
        _scene.Kernel.SetLink("eth0", up: false); // reported as a separate problem
        Assert.Empty(Gaps());
    }

    [Fact]
    public void Network_without_local_endpoints_needs_no_next_hop() // it is not advertised
    {
        _scene.Kernel.RemoveAddress("eth0", "10.0.0.1/24");
        _scene.Kernel.RemoveAddress("eth0", "fe80::1/64");
        Assert.Empty(Gaps());
    }

    private string[] Gaps() => [.. MissingNextHops.Find(_scene.View, _scene.Kernel.Observe([]))];
}
