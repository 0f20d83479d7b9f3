using Xunit;

namespace IpvlanActors.Tests.Unit.Kernel;

public class VlanMtuTests
{
    private readonly KernelScene _scene = new();

    [Fact]
    public void Vlan_and_container_MTUs_are_restored_with_the_base_link_MTU()
    {
        _scene.Attach('1', "parent=eth0.10").Join('1', '5').Reconcile();
        var before = _scene.Kernel.ToString();
        _scene.Kernel.SetMtu("eth0", 1280);
        Assert.Empty(_scene.GetPendingCommands());
        _scene.Kernel.SetMtu("eth0", 1500);
        Assert.Equal(["ip link set eth0.10 mtu 1500"], _scene.GetPendingCommands());
        Assert.Equal(1, _scene.Reconcile());
        Assert.Equal(before, _scene.Kernel.ToString());
    }
}
