using IpvlanActors.Daemon.Cli;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

public class UninstallTests
{
    /// <summary>
    /// The journal stores no namespace inode for Docker containers, so they must be distinguished by path.
    /// </summary>
    [Fact]
    public void Uninstall_finds_links_in_every_running_Docker_container()
    {
        var kernel = new FakeKernel();
        kernel.AddLink("eth0", "10.0.0.1/24");
        foreach (var digit in "56")
        {
            kernel.AddSandbox($"/run/docker/netns/{digit}");
            kernel.AddSlaveLink($"iv-{digit}", "eth0", Network('1'), Endpoint(digit));
            kernel.MoveLinkToSandbox($"iv-{digit}", $"/run/docker/netns/{digit}", "eth0");
        }

        var found = UninstallCommand.ResolveSandboxes(
            [
                "/run/docker/netns/5",
                "/run/docker/netns/6",
                "/run/docker/netns/5",
                "/run/docker/netns/gone",
                Sandbox.HostPath,
            ],
            kernel
        );

        Assert.Equal(["/run/docker/netns/5", "/run/docker/netns/6"], found.Select(s => s.Path));
        var ops = KernelDelta.Between(DesiredKernel.Empty, kernel.Observe(found)).Ops;
        Assert.Equal([Endpoint('5'), Endpoint('6')], ops.Cast<UnplugSlave>().Select(o => o.Endpoint));
        Assert.All(kernel.Apply(ops), Assert.Null);
    }
}
