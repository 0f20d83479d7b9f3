using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Lab.TwoHosts;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// A host loses its data directory while its containers keep running, and an operator removes its old host ID with
/// <c>cluster forget</c>.
/// </summary>
public sealed class LostDirectoryTests : TwoHostFixture
{
    /// <summary>
    /// Makes a released address block reusable after one second. Blocks hold only four addresses, so a host that starts
    /// containers soon takes every free block.
    /// </summary>
    protected override string ExtraConfig => "addresses { rest = 0s, block-rest = 1s }";

    [LabFact]
    public async Task Address_of_a_running_container_is_not_reallocated_to_another_host()
    {
        await H1.CreateNetwork("--subnet=10.77.0.0/27 -o parent=eth0 -o ipvlan_mode=l3 -o block_size=30 small");
        await Eventually.Holds(() => H2.Ctl.ReadyNetwork("small"), seconds: 20, H1, H2);
        var container = await H2.RunContainer("small");
        var address = Assert.Single((await container.Snapshot()).Link("eth0").GlobalAddresses);
        var old = (await H2.Ctl.Status()).HostId;
        await H2.Daemon.Kill();
        Directory.Delete(H2.Daemon.Data, recursive: true);
        await H2.Daemon.Start();
        await WaitForCluster(40);

        var forget = await H1.Ctl.Run($"cluster forget {old}"); // The old ID may already have been removed.
        Assert.True(
            forget.ExitCode == Support.Ctl.Success
                || forget.Err.Contains(RefusalCodes.HostUnknown, StringComparison.Ordinal),
            forget.ToString()
        );

        await Eventually.Holds(
            async () => Assert.Equal([address], (await H2.Ctl.Endpoint(container.Id)).Addresses),
            seconds: 60,
            H1,
            H2
        );
        // h2 must own the container's address block again, or another host could get it once its reuse delay ends.
        var current = (await H2.Ctl.Status()).HostId;
        var ip = InterfaceAddress.Parse(address).Address;
        await Eventually.Holds(
            async () =>
                Assert.Contains((await H1.Ctl.Network("small")).Blocks, b =>
                    b.HostId == current && Prefix.Parse(b.Block).Contains(ip)
                ),
            seconds: 20,
            H1,
            H2
        );
        for (var n = 0; n < 16; n++)
        {
            Assert.NotEqual(
                address,
                Assert.Single((await (await H1.RunContainer("small")).Snapshot()).Link("eth0").GlobalAddresses)
            );
        }
        await container.AssertCanPing(
            (await H1.Containers[0].Snapshot()).Link("eth0").GlobalAddresses[0].Split('/')[0]
        );
        await H2.Ctl.RunChecked($"endpoint rm {container.Id}");
        await LabHost.Clear(H1, H2);
    }
}
