using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated;

/// <summary>Shows that the checks detect deliberate bugs, and that the faults are real.</summary>
[Trait("run", "by name")]
public class MutationTests
{
    /// <summary>Some violations need a particular timing, which an unplanned election can spoil.</summary>
    private const int GuardAttempts = 3;

    /// <summary>Each guard in tests/faults/guards.patch that a schedule can expose, with that schedule.</summary>
    public static TheoryData<string, string> Guards { get; } =
        new()
        {
            { "fsync", "PowerOff L F1 F2" },
            { "follower-fsync", "Cut F2; Stall F1; Try 6; PowerOff L F1; Heal; Start F1; Try 30" },
            { "leader-fsync", "Cut F2; Stall L; Try 6; PowerOff L F1; Heal; Start L; Try 30" },
            { "confirmation", "Pause L; Cut L; Serve; Wait 2; Start L; Wait 2" },
            { "witness", "Snapshot F1; Sync; Cut F2; Serve; PowerOff L; Revert F1; Heal; Start F1; Try 30" },
            { "journal-identity", "Cut F2; Serve; Backup F1; Serve; PowerOff L; Restore F1; Heal; Start F1; Try 30" },
        };

    [KernelTheory]
    [InlineData("astray", "", "I[38]: .*h1")]
    [InlineData("keep-routes", "", "I5: .*h1 .*stale route")]
    [InlineData("touch-others", "", "I6: .*h1 .*added: unreachable 198.51.101.0/24")]
    [InlineData("sweep", "Restart h1", "I7: h1 deleted valid route")]
    [InlineData("restless", "", "I8: h1 wrote to its kernel")]
    public async Task Injected_bug_is_detected(string bug, string round, string violation)
    {
        var schedule = Schedule.Parse($"3: Create h1 1; Join h1; Join h2; Join h3 / {round}");
        var options = new RunOptions { Bugs = host => host == "h1" ? bug : null, MaxWait = TimeSpan.FromSeconds(15) };

        var run = await GeneratedTests.Run(schedule, bug, options);

        Assert.Matches(violation, string.Join('\n', run.Violations));
    }

    /// <summary>These bugs are in every host, and the run has its usual bounds.</summary>
    [KernelTheory]
    [InlineData("refuse-rules", "Create h1 8; Allow h2 9", "refused: h2 refused 'policy allow n1 n1 all'")]
    [InlineData("refuse-updates", "Create h1 8 / Stop h3; Update h2 1", "refused: h2 refused 'network update ")]
    [InlineData("outage", "Wait / Stop L; Check", @"liveness: h\d claims no block: .*injected")]
    [InlineData("outage", "Wait / Promote F1", @"liveness: h\d claims no block: .*injected")]
    [InlineData("wrong-condition", "Cut h3; Check", @"untruthful: h3 reports \[[^]]*certificate-renewal")]
    [InlineData("stale-names", "Create h1 2; Join h1 1; Join h2 3 / Remove h2", @"wrong name: db\.n1\S* from c1 on h1")]
    public async Task Injected_bug_in_a_service_is_detected(string bug, string rounds, string violation)
    {
        var name = $"{bug} {rounds.Replace('/', '-')}";

        var run = await GeneratedTests.Run(Schedule.Parse($"3: {rounds}"), name, new() { Bugs = _ => bug });

        Assert.Matches(violation, string.Join('\n', run.Violations));
    }

    /// <summary>The schedule allows all flows in a closed L2 network, and then removes that rule.</summary>
    [LabFact]
    public async Task Injected_delay_of_a_rule_change_is_detected_by_packets()
    {
        var schedule = Schedule.Parse("2 Traffic: Create h1 154; Join h1 1; Join h2 3; Allow h1 9 / Disallow h1");

        var run = await GeneratedTests.Run(schedule, "late-rules", new() { Bugs = _ => "late-rules" });

        Assert.Matches("passed: after 'Disallow h1' had returned, .* arrived", string.Join('\n', run.Violations));
    }

    /// <summary>
    /// Without the check that a host still owns its blocks, a clone allocates from those of its original.
    /// </summary>
    [KernelFact]
    public async Task Injected_lack_of_fencing_is_detected()
    {
        var options = new RunOptions
        {
            Bugs = host => host == "h4" ? "skip-fence" : null,
            MaxWait = TimeSpan.FromSeconds(15),
        };

        var run = await GeneratedTests.Run(Schedule.Parse("3 Load: Clone h2 1; Wait 3; Check"), "skip-fence", options);

        Assert.Matches("I[12]: .*h4", string.Join('\n', run.Violations));
    }

    /// <summary>The daemon does not remove an address or table that it has not created.</summary>
    [KernelFact]
    public async Task Second_holder_and_missing_discovery_socket_are_detected()
    {
        var options = new RunOptions
        {
            MaxWait = TimeSpan.FromSeconds(8),
            Sabotage = async hosts =>
            {
                await hosts[1].Lab.Namespace.Ip("addr add 10.101.0.3/32 dev others");
                (await hosts[1].Lab.Namespace.Run("nft", "add table inet ipvland_udp_other")).EnsureSuccess();
                File.Delete(hosts[0].DiscoverySocket!);
            },
        };

        var run = await GeneratedTests.Run(Schedule.Parse("2: Create h1 3; Join h1 511"), "sabotage", options);

        var violations = string.Join('\n', run.Violations);
        Assert.Matches(@"service: 10\.101\.0\.3 of n1 is in the kernel of \[c1 on h1, h2\]", violations);
        Assert.Matches("service: h2 has the tables .*ipvland_udp_other", violations);
        Assert.Matches("discovery: .*socket of h1", violations);
    }

    /// <summary>Requires IPVLAND_BIN to name the output of tests/faults/unguarded.</summary>
    [KernelTheory]
    [MemberData(nameof(Guards))]
    public async Task History_is_not_linearizable_without_the_guard(string guard, string round)
    {
        var otherViolations = "";
        for (var attempt = 0; attempt < GuardAttempts; attempt++)
        {
            var run = await GeneratedTests.Run(Schedule.Parse($"3 Load: {round}"), guard, new() { Bugs = _ => guard });
            if (run.Violations.Exists(v => v.Evidence.StartsWith("not linearizable", StringComparison.Ordinal)))
                return;
            otherViolations += string.Concat(run.Violations.Take(3).Select(v => $"\n    attempt {attempt + 1}: {v}"));
        }

        Assert.Fail($"{GuardAttempts} runs of '{round}' did not detect the missing guard '{guard}'.{otherViolations}");
    }

    /// <summary>Shows that the violations above are due to the missing guards.</summary>
    [KernelFact]
    public async Task Guard_schedules_cause_no_violation_with_all_guards()
    {
        var schedule = Schedule.Parse($"3 Load: {string.Join(" / ", Guards.Select(row => row[1]))}");

        var run = await GeneratedTests.Run(schedule, "guards", new());

        Assert.True(run.Violations.Count == 0, GeneratedTests.Describe(schedule, run));
    }

    [KernelFact]
    public async Task Power_loss_drops_unsynced_writes_and_a_revert_keeps_the_inode()
    {
        var folder = Directory.CreateTempSubdirectory("ipvland-disk-test-").FullName;
        await using (var disk = new LoopDisk($"{folder}/data"))
        {
            await disk.Install();
            await Run("echo snapshot > file");
            await disk.TakeSnapshot();
            var identity = await Run("stat -c '%i %w' file");

            await Run("echo synced > file; sync file; echo LOSING | dd of=file conv=notrunc");
            Assert.Equal("LOSING", await Run("cat file"));
            await disk.CutPower();
            await disk.Remount();
            Assert.Equal("synced", await Run("cat file"));

            await disk.LoadSnapshot(disk);
            Assert.Equal(("snapshot", identity), (await Run("cat file"), await Run("stat -c '%i %w' file")));
        }

        Directory.Delete(folder, recursive: true);

        async Task<string> Run(string commands) =>
            (await Shell.Run("sh", ["-ec", $"cd {folder}/data; {commands}"])).EnsureSuccess().Out.Trim();
    }
}
