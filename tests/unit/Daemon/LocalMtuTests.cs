using IpvlanActors.Daemon.Health;
using IpvlanActors.Tests.Unit.Routes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class LocalMtuTests : DoctorTestBase
{
    [Theory]
    [InlineData("nat=on mtu=1400", true)]
    [InlineData("nat=on mtu=1500", false)]
    [InlineData("ipvlan_mode=l3 mtu=1400", false)]
    public void NAT_network_below_its_parents_MTU_is_a_warning(string options, bool isReported)
    {
        var scene = new RouteScene($"parent=eth0 {options}");
        scene.Allocate('a', "10.1.0.2");

        var findings = NeighbourMtuChecks.Run(scene.View, scene.Kernel.Observe([]));

        Assert.Equal(isReported, findings.Any(f => f.Text.Contains("through NAT from eth0", StringComparison.Ordinal)));
    }
}
