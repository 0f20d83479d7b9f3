using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Sockets;
using Xunit;

namespace IpvlanActors.Tests.Unit.Netlink;

public class NamespaceTests
{
    /// <summary>This PID exceeds PID_MAX_LIMIT, so the process cannot exist.</summary>
    private const string ExitedProcessPath = "/proc/99999999/ns/net";

    [Fact]
    public void Namespace_is_found_through_another_process_after_the_original_process_exits()
    {
        using var own = NetworkNamespace.OpenCurrent();
        var sandbox = own.Identity with { Path = ExitedProcessPath };

        Assert.Equal(
            FaultClass.NotFound,
            Assert.Throws<NetlinkException>(() => NetworkNamespace.Open(sandbox, "look")).Fault.Class
        );
        using var found = NetworkNamespace.Find(sandbox, "look");

        Assert.Equal(own.Inode, found.Inode);
        Assert.Contains($"/proc/{Environment.ProcessId}/ns/net", NamespacePathFinder.Find(own.Inode));
    }

    [Fact]
    public void Namespace_without_processes_is_not_found()
    {
        var sandbox = new Sandbox(ExitedProcessPath, 1, NetworkNamespace.BootId);
        Assert.Equal(
            FaultClass.NotFound,
            Assert.Throws<NetlinkException>(() => NetworkNamespace.Find(sandbox, "look")).Fault.Class
        );
    }
}
