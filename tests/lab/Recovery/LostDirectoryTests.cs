using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// A host loses its data directory while its containers keep running, and an operator removes its old host ID with
/// <c>cluster forget</c>.
/// </summary>
public sealed class LostDirectoryTests : OwnClusterTestBase
{
    /// <summary>
    /// Makes a released address block reusable after one second. Blocks hold only four addresses, so a host that starts
    /// containers soon takes every free block.
    /// </summary>
    private const string Settings = "addresses { cooldown = 0s, block-cooldown = 1s }";

    [LabFact]
    public Task Address_of_a_running_container_is_not_reallocated_to_another_host() => Lose(Formation.Enrolled);

    [LabFact]
    [Trait("run", "full")]
    public Task Host_with_files_rejoins_automatically_and_keeps_its_addresses() => Lose(Formation.Files);

    private async Task Lose(Formation formation)
    {
        await StartCluster(new(2) { Formation = formation, Settings = Settings });
        await CreateNetwork("--subnet=10.77.0.0/27 -o parent=eth0 -o ipvlan_mode=l3 -o block_size=30 small");
        var container = await H2.RunContainer("small");
        var address = Assert.Single((await container.Snapshot()).Link("eth0").GlobalAddresses);
        var old = (await H2.Ctl.Status()).HostId;
        await H2.Daemon.Restart(() => Directory.Delete(H2.Daemon.Data, recursive: true));
        if (formation == Formation.Enrolled)
        {
            await H1.WaitForUnreachablePeer(seconds: 40); // A reachable host cannot be replaced.
            await Enrol(await H1.GetJoinCommand("token create --replace h2"), H2);
        }

        await WaitUntilSettled();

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
            Assert.NotEqual($"{ip}", Assert.Single(await (await H1.RunContainer("small")).GetAddresses()));
        await container.AssertCanPing(H1.Containers[0]);
        await H2.Ctl.RunChecked($"endpoint rm {container.Id}");
        await LabHost.Clear(H1, H2);
    }
}
