using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Restores an old backup as the manual describes, while containers that joined after the backup keep running.
/// </summary>
public sealed class RestoredBackupTests() : LabCluster(new(1) { Formation = Formation.None })
{
    private const string NetworkArguments =
        "--subnet=192.168.110.0/24 --subnet=2001:db8:abc6::/64 -o parent=eth0.50 -o ipvlan_mode=l3 net";

    [LabFact]
    [Trait("run", "full")]
    public async Task Containers_newer_than_the_backup_are_adopted_and_keep_their_addresses()
    {
        await CreateNetwork(NetworkArguments);
        await H1.RunContainer("net");
        var backup = H1.Daemon.Data + ".backup";
        Assert.Equal(Support.Ctl.Success, (await H1.Ctl.Journal($"backup {backup}")).ExitCode);
        var later = await H1.RunContainer("net");
        var before = (await later.Snapshot()).AllState;
        await H1.Daemon.RestoreJournal(backup);

        await H1.Daemon.Start();

        await Eventually.Holds(
            async () => Assert.Equal(("joined", later.Id), GetStateAndId(await H1.Ctl.Endpoint(later.Id))),
            seconds: 30,
            H1
        );
        Lines.AssertEquivalent(before, (await later.Snapshot()).AllState);
        var next = await H1.RunContainer("net");
        Assert.Empty((await next.GetAddresses()).Intersect(await later.GetAddresses()));
        await KernelConsistency.AssertEventually(H1);
        await H1.Ctl.RunChecked($"endpoint rm {later.Id}");
        await LabHost.Clear(H1);
    }

    private static (string State, string Id) GetStateAndId(EndpointDetail endpoint) => (endpoint.State, endpoint.Id);
}
