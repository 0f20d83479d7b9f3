using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Namespaces;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class NamespaceTests : IDisposable
{
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact]
    public void Namespace_is_identified_by_inode_and_boot_ID()
    {
        var web = _host.AddSandbox("web");
        Assert.Equal(File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim(), web.BootId);
        Assert.Equal(GetInode(web.Path), web.Inode);
        Assert.NotEqual(_host.Kernel.HostNamespace.Inode, web.Inode);
        Assert.Equal(GetInode(_host.Path), _host.Kernel.HostNamespace.Inode);
    }

    [KernelFact]
    public void Path_that_is_not_a_network_namespace_is_rejected()
    {
        Assert.Equal(FaultClass.NotFound, _host.Kernel.ResolveSandbox("/run/netns/no-such").Fault!.Class);
        Assert.Equal(FaultClass.Invalid, _host.Kernel.ResolveSandbox("/etc/hostname").Fault!.Class);
        Assert.Equal(FaultClass.Invalid, _host.Kernel.ResolveSandbox("/proc/self/ns/mnt").Fault!.Class);
    }

    [KernelFact]
    public void Reading_a_container_namespace_leaves_the_calling_thread_in_its_own_namespace()
    {
        var web = _host.AddSandbox("web");
        var before = GetInode("/proc/thread-self/ns/net");
        Assert.True(_host.Kernel.Observe([web]).Sandboxes[0].Exists);
        Assert.Equal(before, GetInode("/proc/thread-self/ns/net"));
        Assert.NotNull(_host.Kernel.Observe([]).Link(KernelHost.Eth0));
    }

    [KernelFact]
    public void Thread_returns_to_its_namespace_after_nested_work_and_an_exception()
    {
        const string Current = "/proc/thread-self/ns/net";
        var (web, before) = (_host.AddSandbox("web"), GetInode(Current));
        using var hostNetns = NetworkNamespace.Open(_host.Path);
        using var sandboxNetns = NetworkNamespace.Open(web.Path);
        var inodes = NamespaceSwitch.Run(sandboxNetns, () =>
        {
            Assert.Throws<InvalidOperationException>(() =>
                NamespaceSwitch.Run<int>(hostNetns, () => throw new InvalidOperationException("injected failure"))
            );
            return (NamespaceSwitch.Run(hostNetns, () => GetInode(Current)), GetInode(Current));
        });
        Assert.Equal((hostNetns.Inode, web.Inode), inodes);
        Assert.Equal(before, GetInode(Current));
    }

    [KernelFact]
    public void Namespace_re_created_at_the_same_path_is_not_modified()
    {
        var old = _host.AddSandbox("web");
        // Keep the namespace open so that the kernel cannot reuse its inode.
        using var held = NetworkNamespace.Open(old.Path);
        _host.RemoveSandbox(old);
        var recreated = _host.AddSandbox("web");
        Assert.NotEqual(old.Inode, recreated.Inode);
        AssertSandboxNotFound(old);
        Assert.Empty(_host.GetLinkNames(recreated));
    }

    [KernelFact]
    public void Namespace_recorded_in_a_previous_boot_is_treated_as_missing()
    {
        var web = _host.AddSandbox("web");
        AssertSandboxNotFound(web with { BootId = "00000000-0000-0000-0000-000000000000" });
    }

    [KernelFact(Needs.Ipvlan)]
    public void Namespace_can_be_addressed_by_a_proc_path()
    {
        var web = _host.AddSandbox("web");
        using var process = Process.Start("ip", ["netns", "exec", KernelText.GetNamespaceName(web), "sleep", "60"]);
        try
        {
            var path = string.Create(CultureInfo.InvariantCulture, $"/proc/{process.Id}/ns/net");
            Assert.True(SpinWait.SpinUntil(() => GetInode(path) == web.Inode, TimeSpan.FromSeconds(10)));
            var slave = KernelHost.Slave('b', _host.ResolveSandbox(path), "10.1.0.2/16");
            _host.ApplyChecked(new PlugSlave(slave));
            Assert.Equal(["eth0"], _host.GetLinkNames(web));
            _host.ApplyChecked(new UnplugSlave(slave.Network, slave.Endpoint, slave.Sandbox));
        }
        finally
        {
            process.Kill();
            process.WaitForExit();
        }

        Assert.Empty(_host.GetLinkNames(web));
    }

    private void AssertSandboxNotFound(Sandbox sandbox)
    {
        var slave = KernelHost.Slave('b', sandbox, "10.1.0.2/16");
        KernelOp[] ops =
        [
            new PlugSlave(slave),
            new RepairSlave(slave),
            new UnplugSlave(slave.Network, slave.Endpoint, sandbox),
        ];
        foreach (var fault in _host.Kernel.Apply(ops))
        {
            Assert.Equal((Errno.ENOENT, FaultClass.NotFound), (fault!.Errno, fault.Class));
            Assert.Contains($"namespace {sandbox.Inode} at {sandbox.Path}", fault.Text, StringComparison.Ordinal);
        }

        Assert.False(_host.Kernel.Observe([sandbox]).Sandboxes[0].Exists);
    }

    private static ulong GetInode(string path)
    {
        using var opened = NetworkNamespace.Open(path);
        return opened.Inode;
    }
}
