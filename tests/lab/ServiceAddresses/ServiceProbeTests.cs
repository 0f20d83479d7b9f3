using IpvlanActors.Domain.Addressing;
using IpvlanActors.Netlink.ServiceAddresses;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

[Collection("kernel")]
public sealed class ServiceProbeTests
{
    [KernelFact]
    public async Task Probed_machine_can_configure_its_addresses_and_then_replies()
    {
        await using var underlay = await Underlay.Create(("h1", ["10.0.0.1/24"]), ("h2", ["10.0.0.2/24"]));
        var (h1, h2) = (underlay.Hosts[0], underlay.Hosts[1]);
        await h1.SetSysctl("ipv6/conf/eth0/disable_ipv6", "1");
        using var probe = h1.Enter(() => new ServiceProbe(KernelHost.Eth0, IpFamily.V6));
        Ip[] targets = [Ip.Parse("10.0.0.2"), Ip.Parse("fd00::2")];

        await h2.Ip("address add fd00::2/64 dev eth0");

        await Eventually.Holds(
            async () =>
            {
                foreach (var target in targets)
                    probe.Send(new(target));
                await Task.Delay(50);
                Assert.Equal(targets, probe.Collect().Select(reply => reply.Address).Order());
            },
            seconds: 10
        );

        // Linux learns nothing from an ARP probe, which DHCP clients take for a conflict.
        Assert.Contains("10.0.0.1 ", (await h2.Run("ip", "-4", "neighbour")).Out, StringComparison.Ordinal);
    }
}
