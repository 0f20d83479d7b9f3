using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using Xunit;
using static IpvlanActors.Tests.Unit.Slaac.SlaacScene;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests which links keep IPv6 although ipvland assigns them only an IPv4 address.</summary>
public sealed class LinkLocalTests
{
    [Theory]
    [InlineData("cni", "parent=eth0", true, false)]
    [InlineData("kubernetes", "parent=eth0 link=macvlan", true, false)]
    [InlineData("kubernetes", "parent=eth0 policy=audit", true, false)]
    [InlineData("podman", "parent=eth0", true, true)]
    [InlineData("podman", "parent=eth0 addresses6=slaac", false, false)]
    [InlineData("", "parent=eth0", false, false)]
    [InlineData("cni", "", false, false)]
    [InlineData("cni", "parent=eth0 policy=closed", false, false)]
    [InlineData("cni", "parent=eth0 nat=on", false, false)]
    [InlineData("cni", "parent=eth0 ipvlan_mode=l3", false, false)]
    [InlineData("cni", "parent=eth0 ipvlan_mode=l3s", false, false)]
    public void Link_keeps_IPv6_only_for_CNI_and_Podman_on_an_open_LAN(
        string runtime,
        string options,
        bool keepsIpv6,
        bool ignoresPrefixes
    )
    {
        var slave = GetSlave(runtime, Spec("10.1.0.0/24", options));
        Assert.Equal((keepsIpv6, ignoresPrefixes), (slave.KeepsIpv6, slave.IgnoresPrefixes));
    }

    [Fact]
    public void Link_in_an_internal_network_has_no_IPv6() =>
        Assert.False(GetSlave("cni", Spec("10.1.0.0/24", "parent=eth0") with { Internal = true }).KeepsIpv6);

    /// <summary>A container may disable IPv6, and version 1.2 disabled it on the links that it created.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Link_that_keeps_IPv6_needs_no_repair_in_either_state(bool isEnabled)
    {
        var slave = GetSlave("cni", Spec("10.1.0.0/24", "parent=eth0"));
        var link = new ObservedLink(2, slave.Name, "ipvlan", slave.Alias, 1, 1500, true, true, null, null, null);
        Assert.Empty(LinkDifferences.Describe(slave, new(link, slave.Addresses, slave.Routes, isEnabled)));
    }

    private static Slave GetSlave(string runtime, NetworkSpec spec)
    {
        var scene = new Routes.RouteScene();
        var endpoint = Joined() with { Names = new() { Runtime = runtime } };
        return DesiredKernel.GetSlave(endpoint, scene.View.Networks[Network('1')] with { Spec = spec })!;
    }
}
