using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Tests power loss, and restored, cloned and forgotten hosts. The registry is on the first of two hosts.
/// </summary>
public sealed class IdentityTests : OwnClusterTestBase
{
    private const string NetworkArguments = "--subnet=10.77.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 wide";
    private const string Fenced = "fenced";

    [LabFact]
    [Trait("run", "full")]
    public async Task Host_restarted_without_the_registry_keeps_its_endpoints_and_can_allocate()
    {
        await StartWithNetwork(Formation.Enrolled);
        var before = await H2.RunContainer("wide");
        await H1.Daemon.Kill();
        await H2.Daemon.Kill();

        await H2.Daemon.Start();

        Assert.NotEqual(Fenced, (await H2.Ctl.Status()).State);
        Assert.Equal("joined", (await H2.Ctl.Endpoint(before.Name)).State);
        var next = await H2.RunContainer("wide");
        Assert.Empty((await before.GetAddresses()).Intersect(await next.GetAddresses()));
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Host_restored_from_a_backup_rejects_new_containers_until_the_registry_is_back()
    {
        await StartWithNetwork(Formation.Enrolled);
        await H2.RunContainer("wide");
        await H2.Daemon.Stop();
        await Shell.Run("cp", ["-a", H2.Daemon.Data, H2.Daemon.Data + ".copy"]);
        await H2.Daemon.Start();
        var lost = await H2.RunContainer("wide");
        await H1.Daemon.Kill();
        await H2.Daemon.Stop();
        Directory.Move(H2.Daemon.Data, H2.Daemon.Data + ".newer");
        await Shell.Run("cp", ["-a", H2.Daemon.Data + ".copy", H2.Daemon.Data]);
        await H2.Daemon.Start();

        await AssertFenced(H2, "copied, moved or restored");
        await H2.DeleteNamespace(lost);
        await H1.Daemon.Start();

        await Eventually.Holds(async () => Assert.NotEqual(Fenced, (await H2.Ctl.Status()).State), seconds: 30, H1, H2);
        await H2.RunContainer("wide");
        Assert.Contains("HostConfirmed", (await H2.Ctl.Journal("show host")).Out, StringComparison.Ordinal);
    }

    [LabFact]
    public async Task Host_with_a_cloned_disk_and_its_own_name_joins_as_a_new_host_and_the_original_keeps_working()
    {
        await StartWithNetwork(Formation.Files);
        H3.Daemon.MachineId = H2.Daemon.MachineId; // Only the running original reveals the copy.
        var first = await H2.RunContainer("wide");
        // Suspend the daemon to get a consistent copy of its data directory.
        await H2.Daemon.WhileSuspended(() => Shell.Run("cp", ["-a", H2.Daemon.Data, H3.Daemon.Data]));
        await H3.Daemon.Start();

        await Eventually.Holds(
            async () => Assert.NotEqual((await H2.Ctl.Status()).HostId, (await H3.Ctl.Status()).HostId),
            seconds: 30,
            H2,
            H3
        );
        await WaitUntilSettled(H1, H2, H3);
        await H3.WaitForNetwork("wide");
        var other = await H3.RunContainer("wide");
        Assert.Empty((await first.GetAddresses()).Intersect(await other.GetAddresses()));
        Assert.Equal(2, (await H1.Ctl.Network("wide")).Blocks.DistinctBy(b => b.HostId).Count());
        await H2.RunContainer("wide");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Restored_registry_recovers_newer_networks_and_blocks_from_its_hosts()
    {
        await StartWithNetwork(Formation.Enrolled);
        var backup = H1.Daemon.Data + ".backup";
        Assert.Equal(Support.Ctl.Success, (await H1.Ctl.Journal($"backup {backup}")).ExitCode);
        await CreateNetwork("--subnet=10.78.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 later");
        var onH2 = await H2.RunContainer("later");
        var block = (await H2.Ctl.Network("later")).Blocks.Single();
        await H1.Daemon.RestoreJournal(backup);
        await H1.Daemon.Start();

        await Eventually.Holds(
            async () =>
            {
                Assert.Contains((await H1.Ctl.Network("later")).Blocks, b =>
                    b.Block == block.Block && b.HostId == block.HostId && b.Epoch == block.Epoch
                );
                Assert.NotEqual(Fenced, (await H1.Ctl.Status()).State);
            },
            seconds: 40,
            H1,
            H2
        );
        var onH1 = await H1.RunContainer("later");
        Assert.Empty((await onH1.GetAddresses()).Intersect(await onH2.GetAddresses()));
        Assert.Contains("RegistryTrusted", (await H1.Ctl.Journal("show registry")).Out, StringComparison.Ordinal);
        Assert.Equal(Support.Ctl.Success, (await H1.Ctl.Journal("verify")).ExitCode);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Host_with_files_that_is_removed_while_unreachable_rejoins_as_a_new_host_and_keeps_its_containers()
    {
        await StartWithNetwork(Formation.Files);
        var retired = (await H2.Ctl.Status()).HostId;
        await (await H1.RunContainer("wide")).AssertCanPing(await H2.RunContainer("wide"), seconds: 20);
        await SetConnected(H2, connected: false);
        await Eventually.Holds(async () => Assert.Equal("", (await H1.Ctl.Run("cluster forget h2")).Err), 30, H1);
        await Eventually.Holds(async () => Assert.Single((await H1.Ctl.Cluster()).Members), seconds: 10, H1);

        await Recover();

        await Eventually.Holds(
            async () =>
            {
                Assert.NotEqual(retired, (await H2.Ctl.Status()).HostId);
                Assert.Equal("joined", Assert.Single(await H2.Ctl.Endpoints()).State);
            },
            seconds: 20,
            Hosts
        );
        await H2.RunContainer("wide");
    }

    private async Task StartWithNetwork(Formation formation)
    {
        await StartCluster(new(2) { Formation = formation, Spares = 1 });
        await CreateNetwork(NetworkArguments);
    }

    private static async Task AssertFenced(LabHost host, string reason)
    {
        var container = await host.NewContainer();
        await Eventually.Holds(
            async () =>
            {
                var result = await host.Ctl.Run($"endpoint join wide --netns {container.Namespace.Path} --name new");
                Assert.Equal(Support.Ctl.Refused, result.ExitCode);
                Assert.Contains(Fenced, result.Err, StringComparison.Ordinal);
                Assert.Contains(reason, result.Err, StringComparison.Ordinal);
            },
            seconds: 20,
            host
        );
        var status = await host.Ctl.Status();
        Assert.Equal(Fenced, status.State);
        Assert.Contains(status.Problems, p => p.Contains(reason, StringComparison.Ordinal));
    }
}
