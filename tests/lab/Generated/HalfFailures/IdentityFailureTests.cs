using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated.HalfFailures;

// Copied hosts, joins just before a power loss, wrong clocks, and a second PostgreSQL registry.
[Trait("run", "by name")]
public sealed class IdentityFailureTests : HalfFailureTestBase
{
    [KernelFact]
    public Task Copy_of_a_member_stays_fenced_across_restarts_and_a_failover() =>
        Run("copied member", "3: Clone F1 1; Restart F1 1; Restart h4 1; Reboot L; Check");

    /// <summary>The backup is from before any other host had joined.</summary>
    [KernelFact]
    public Task Founder_returns_from_its_first_backup_to_a_compacted_cluster() =>
        Run("first backup", "3: Create L 2; Join F1 1; Compact *; Restore h1 3; Check");

    [KernelFact]
    [Trait("run", "full")]
    public Task Hosts_are_administered_during_faults() =>
        Run("administration", "4: Flicker L 1; Cut F3; Promote F1; Renumber F2 1; Check / Kill F3; Leave F1; Check");

    /// <summary>The two machines take turns on the switch, as they would in their peers' ARP caches.</summary>
    [KernelFact]
    public async Task Copy_at_the_address_of_its_original_is_fenced_when_the_original_returns()
    {
        var cluster = await LabCluster.Start(new(2) { Spares = 1, SkipReason = null });
        try
        {
            var (original, copy) = (cluster.H2, cluster.H3);
            var id = (await original.Ctl.Status()).HostId;
            await StartCopy(cluster, copy);

            await Swap(cluster, copy, original);
            await WaitForRegistration(cluster, original, incarnation: 3);
            await cluster.H1.Daemon.Restart();
            await Swap(cluster, original, copy);
            await Eventually.Holds(
                async () =>
                {
                    var status = await copy.Ctl.Status();
                    Assert.Equal(("fenced", false), (status.State, status.HostId == id));
                },
                60,
                copy
            );

            await Swap(cluster, copy, original);
            await Eventually.Holds(() => original.Ctl.RunChecked("access revoke --exact any"), 60, original);
            Assert.Equal(id, (await original.Ctl.Status()).HostId);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    /// <summary>The original misses its removal, and the others still answer its heartbeats.</summary>
    [KernelFact]
    public async Task Original_rejoins_after_a_copy_at_its_address_had_taken_its_seat()
    {
        var cluster = await LabCluster.Start(new(3) { Spares = 1, SkipReason = null });
        try
        {
            var (original, copy) = (cluster.H2, cluster.Machines[3]);
            await StartCopy(cluster, copy);
            await Eventually.IsTrue(
                () => original.Daemon.Log.Contains("failed to connect to", StringComparison.Ordinal),
                "the original still has its connections",
                60,
                original
            );

            await Swap(cluster, copy, original);
            await copy.Daemon.Kill();

            await WaitForRegistration(cluster, original, incarnation: 3);
            await Eventually.IsTrue(
                () => original.Daemon.Log.Contains("Rejoining", StringComparison.Ordinal),
                "the original has not noticed its removal",
                60,
                original
            );
            await cluster.WaitUntilSettled(cluster.H1, original, cluster.H3);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    /// <summary>All hosts renew at 200 days ahead, and then the CA expires. The fourth host has no CA key.</summary>
    [KernelFact]
    public Task Hosts_return_after_all_clocks_jumped_ahead_and_back() =>
        Run("clocks ahead", "4: StepClock * 3; Wait 6; StepClock * 6; Restart F3 1; Restart L 1");

    /// <summary>At 400 days ahead, the leader would reject the certificate of the host that restarts.</summary>
    [KernelFact]
    [Trait("run", "full")]
    public Task Leader_with_a_wrong_clock_hands_over() =>
        Run("leader's clock", "3: StepClock L 5; Wait 6; Restart F1 1; Check");

    [KernelFact]
    public async Task Join_and_replacement_survive_a_power_loss_right_after_the_command()
    {
        var cluster = await LabCluster.Start(new(2) { Formation = Formation.None, SkipReason = null });
        try
        {
            var (founder, second) = (cluster.H1, cluster.H2);
            await JoinAndKill(await founder.GetJoinCommand("init"));

            Directory.Delete(second.Daemon.Data, recursive: true);
            second.Daemon.MachineId = Guid.NewGuid();
            await Task.WhenAll(founder.Daemon.Start(), second.Daemon.Start());
            var join = "";
            await Eventually.Holds(
                async () => join = await founder.GetJoinCommand("token create --replace h2"),
                60,
                founder
            );
            await JoinAndKill(join);

            await second.Daemon.Start();
            await second.Ctl.Run("cluster promote"); // It reports that it waits for h1.
            await second.Ctl.RunChecked("cluster forget h1");
            await cluster.WaitUntilSettled(second);
        }
        finally
        {
            await cluster.DisposeAsync();
        }

        // The journal syncs each event, so killing a daemon loses as much of it as a power loss does.
        async Task JoinAndKill(string join)
        {
            await LabCluster.Enrol(join, cluster.H2);
            await Task.WhenAll(cluster.Hosts.Select(h => h.Daemon.Kill()));

            var stored = cluster.Hosts.Select(h => HostJournal.LoadView(h.Daemon.Journal).Host).ToList();
            var expected = cluster.Hosts.Zip(stored, (host, state) => $"{state.Id} {host.Address}:4053").Order();
            Assert.All(stored, state =>
                Assert.Equal(expected, state.Cluster!.Members.Select(m => $"{m.Host} {m.Address}").Order())
            );
        }
    }

    [KernelFact]
    public async Task Cut_off_PostgreSQL_registry_host_does_not_take_the_term_back()
    {
        var cluster = await LabCluster.Start(new(3) { Formation = Formation.PostgreSql, SkipReason = null });
        try
        {
            var registry = (await cluster.H1.Ctl.Cluster()).Registry;
            var old = cluster.Hosts.Single(h => registry.Contains($"{h.Address}:", StringComparison.Ordinal));
            var others = cluster.Hosts.Except([old]).ToList();
            await old.Daemon.SetSuspended(true);
            await cluster.SetBrokenPaths([.. others.SelectMany(h => new BrokenPath[] { new(old, h), new(h, old) })]);
            await Eventually.Holds(() => others[0].Ctl.RunChecked("access revoke --exact first"), 60, [.. others]);

            await old.Daemon.SetSuspended(false);
            var stale = old.Ctl.Run("access revoke --exact stale");

            await Eventually.IsTrue(
                () => old.Daemon.Log.Contains("without the registry role", StringComparison.Ordinal),
                "the old host keeps its role",
                30,
                old
            );
            await others[0].Ctl.RunChecked("access revoke --exact second");
            Assert.All(others, h =>
                Assert.DoesNotContain("took over the registry", h.Daemon.Log, StringComparison.Ordinal)
            );

            await cluster.SetBrokenPaths([]);
            await stale;
            await cluster.WaitUntilSettled();
            await Eventually.Holds(() => old.Ctl.RunChecked("access revoke --exact third"), 60, old);
            await Eventually.IsTrue(
                () => old.Daemon.Log.Contains("rejoining with the registry role", StringComparison.Ordinal),
                "the old host does not regain its role",
                30,
                old
            );
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    /// <summary>Replaces h2 on the switch with a copy of it, while its daemon keeps running.</summary>
    private static async Task StartCopy(LabCluster cluster, LabHost copy)
    {
        var original = cluster.H2;
        await original.Daemon.WhileSuspended(() => Shell.Run("cp", ["-aT", original.Daemon.Data, copy.Daemon.Data]));
        (copy.Daemon.Config, copy.Daemon.MachineId) = (original.Daemon.Config, original.Daemon.MachineId);
        copy.Daemon.BootId = Guid.NewGuid();
        await cluster.Renumber(copy, 2);
        await Swap(cluster, original, copy);
        await copy.Daemon.Start();
        await WaitForRegistration(cluster, copy, incarnation: 2);
    }

    private static Task WaitForRegistration(LabCluster cluster, LabHost host, long incarnation) =>
        Eventually.IsTrue(
            () =>
                JournalReader
                    .Read(cluster.H1.Daemon.Journal)
                    .Any(e => e.Event is HostRegistered { Name: "h2" } h2 && h2.Incarnation == incarnation),
            $"start {incarnation} of h2 is not registered",
            60,
            host
        );

    private static async Task Swap(LabCluster cluster, LabHost leaving, LabHost arriving)
    {
        await cluster.SetConnected(leaving, false);
        await cluster.SetConnected(arriving, true);
        foreach (var host in cluster.Hosts)
            await host.Namespace.Ip(["neighbour flush dev eth0"]);
    }
}
