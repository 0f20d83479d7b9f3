using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

/// <summary>Tests probing for addresses used by the containers of another host on the same segment.</summary>
[Collection("kernel")]
public sealed class OccupancyTests
{
    [KernelFact(Needs.Ipvlan)]
    public Task L2_probe_finds_containers_by_ARP_and_NDP() => AssertProbeFindsContainer(IpvlanMode.L2);

    [KernelFact(Needs.Ipvlan)]
    public Task L3_probe_finds_containers_by_ICMP_echo() => AssertProbeFindsContainer(IpvlanMode.L3);

    [KernelFact(Needs.Ipvlan)]
    public Task L3_probe_finds_containers_when_the_parents_have_only_link_local_addresses() =>
        AssertProbeFindsContainer(IpvlanMode.L3, isUnnumbered: true);

    [KernelFact(Needs.Ipvlan)]
    public async Task Probe_fails_when_the_parent_is_down()
    {
        await using var underlay = await Underlay.Create(("h1", ["10.0.0.1/24"]));
        using var kernel = KernelHost.RunInNamespace(underlay.Hosts[0].Path, () => new LinuxKernel());
        (await underlay.Hosts[0].Run("ip", "link", "set", "eth0", "down")).EnsureSuccess();
        await Assert.ThrowsAsync<IOException>(() =>
            kernel.ProbeAddresses(KernelHost.Eth0, IpvlanMode.L2, [Ip.Parse("10.1.0.2")], ProbeOptions.Quick)
        );
    }

    private static async Task AssertProbeFindsContainer(IpvlanMode mode, bool isUnnumbered = false)
    {
        await using var underlay = await Underlay.Create(
            ("h1", isUnnumbered ? ["fe80::1/64"] : ["10.0.0.1/24", "fd00::1/64"]),
            ("h2", isUnnumbered ? ["fe80::2/64"] : ["10.0.0.2/24", "fd00::2/64"])
        );
        await using var container = (await Netns.Create("c1"))[0];
        using var localKernel = KernelHost.RunInNamespace(underlay.Hosts[0].Path, () => new LinuxKernel());
        using var remoteKernel = KernelHost.RunInNamespace(underlay.Hosts[1].Path, () => new LinuxKernel());
        var sandbox = remoteKernel.ResolveSandbox(container.Path).Sandbox!;
        var slave = KernelHost.Slave('b', sandbox, "10.1.0.2/16", "2001:db8::2/64") with
        {
            Type = new LinkType.Ipvlan(mode, IpvlanFlag.Bridge),
        };
        if (mode == IpvlanMode.L2)
            slave = slave with { Routes = [] };
        Assert.Null(remoteKernel.Apply([new PlugSlave(slave)])[0]?.Text);

        foreach (var subnet in new[] { "10.1.0.0", "2001:db8::" })
        {
            var addresses = Enumerable.Range(1, 9).Select(n => Ip.Parse(subnet).Offset((ulong)n)).ToArray();
            // Retry, because on a busy machine the reply may arrive after the probe times out.
            await Eventually.Holds(
                async () =>
                {
                    var responder = Assert.Single(
                        await localKernel.ProbeAddresses(KernelHost.Eth0, mode, [.. addresses], ProbeOptions.Thorough)
                    );
                    var mac = remoteKernel.Observe([]).Link(KernelHost.Eth0)!.Mac;
                    Assert.Equal((addresses[1], mac), (responder.Address, responder.Mac));
                },
                seconds: 5
            );
        }
    }
}
