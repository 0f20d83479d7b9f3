using Xunit;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>
/// Runs the deciders for the search, the placement and the voters together, in virtual time. Every history ends with
/// all faults healed, and must then reach a complete and healthy cluster.
/// </summary>
public sealed class PlacementSimulationTests
{
    private const int DefaultHistories = 300;

    /// <summary>The number of different timings with which a recorded history runs.</summary>
    private const int Timings = 4;

    [Fact]
    public void Generated_placement_histories_keep_every_property() =>
        AssertGenerated(GetSetting("IPVLAND_SEED"), Math.Max(GetSetting("IPVLAND_HISTORIES"), DefaultHistories));

    [Fact]
    [Trait("run", "full")]
    public void Many_generated_histories_keep_every_property() => AssertGenerated(DefaultHistories, 10_000);

    [Fact]
    public void Seed_determines_every_event()
    {
        PlacementHistory.Generate(7).Run(out var first);
        PlacementHistory.Generate(7).Run(out var second);
        Assert.Equal(first.World.Events, second.World.Events);
    }

    [Theory]
    [InlineData("Files 2: Join *; Settle; Crash *; Start *; Wait 20", "2 formed; 0 recoveries")]
    [InlineData("Files 3: Join *; Settle; Crash *; Start *; Wait 20", "3 voters; 2 formed; 0 recoveries")]
    [InlineData("Files 7: Join *; Settle; PowerOff *; Start *; Wait 20", "3 voters; 2 formed; 0 recoveries")]
    [InlineData("Files 5: Join *; Settle; Crash *; LoseMessages; Start 012; Wait 40; Start *; Wait 40", "2 formed")]
    [InlineData("Enrolled 2: Join 1; Await; PowerOff 0; Start 0; Wait 30", "join 1: done")]
    [InlineData("Files 3: Join *; Settle; Crash 12; Start 1; Endure", "1 formed")]
    [InlineData("Files 3: Join *; Settle; Isolate 0; Crash 0; Start 0; Wait 400", "1 formed")]
    public void Restarted_hosts_form_one_cluster(string history, string outcome) => AssertOutcome(history, outcome);

    [Theory]
    [InlineData("Enrolled 3: Join *; Settle; PowerOff L; Endure", "3 voters; 0 recoveries")]
    [InlineData("Enrolled 9: Join *; Settle; PowerOff L; Endure; PowerOff L; Endure", "3 voters; 0 recoveries")]
    [InlineData("Files 3: Join *; Settle; Crash FG; Wait 60; Start F; Endure", "3 voters; 0 recoveries")]
    [InlineData("Files 3: Join *; Settle; Wipe 0", "3 voters; 0 recoveries")]
    [InlineData("Files 3: Join *; Settle; Backup *; Wait 1; Restore L", "3 voters; 0 recoveries")]
    [InlineData("Files 3: Join *; Settle; Backup *; Wait 1; Restore LF", "3 voters; 1 recoveries")]
    [InlineData("Files 3: Join *; Settle; Backup *; Wait 1; Restore *", "3 voters; 1 recoveries")]
    [InlineData("Files 3: Join *; Settle; KeepOneVoter F", "0 voters")]
    // The backups predate the voters, so only a host without a seat remembers them.
    [InlineData("Files 4: Join *; Wait 20; Backup *; Settle; Crash N; Restore LFG; Wait 60", "3 voters")]
    // The backups list a host that has left since.
    [InlineData("Files 3: Join *; Settle; Backup *; Leave F; Settle; Wait 8; Restore L", "1 recoveries")]
    public void Voters_recover_without_an_operator(string history, string outcome) => AssertOutcome(history, outcome);

    [Theory]
    [InlineData("Files 4: Join *; Settle; Promote N", "HandedOver; 3 voters; 0 recoveries")]
    [InlineData("Files 3: Join *; Settle; Crash 01; Promote 2; Await", "promote 2: waits for; registry on 2")]
    [InlineData("OneVoter 3: Join *; Settle; Crash 0; Promote 1; Await; Forget 0", "waits for 0; registry on 1")]
    [InlineData("OneVoter 3: Join *; Settle; Crash 02; Promote 1; Await", "promote 1: waits for; registry on 1")]
    [InlineData("OneVoter 3: Join *; Settle; Promote 12", "Superseded")]
    [InlineData("OneVoter 3: Join *; Settle; Promote 1; Settle; Wipe 0", "registry on 1")]
    [InlineData("OneVoter 3: Join *; Settle; Promote 1; Settle; Wipe 1; Wait 80; Promote 1", "registry on 1")]
    [InlineData(
        "OneVoter 3: Join *; Settle; Promote 1; Settle; Stop 1; Wait 16; Promote 2; Await; Wipe 1",
        "promote 2: waits for 1; registry on 2"
    )]
    // The promoted host is the oldest member, and its earlier instance stays the oldest on the other side.
    [InlineData(
        "Files 2: Join *; Settle; Crash *; Start 1; Wait 8; Start 0; Settle; Isolate 1; Promote 1; Await",
        "registry on 1"
    )]
    // The promotion is journaled after the voters that have overtaken it.
    [InlineData("Enrolled 3: Join *; Await; HangDisk 1; Wait 14; Stop 0; Promote 1; Await", "3 voters")]
    public void Promotion_leaves_one_registry(string history, string outcome) => AssertOutcome(history, outcome);

    /// <summary>The simulation has no detours, so these also cover hosts of version 1.0.</summary>
    [Theory]
    [InlineData("Enrolled 4: Join *; Settle; Cut L N; Endure")]
    [InlineData("Enrolled 3: Join *; Settle; Cut L F; Wait 20; PowerOff L; Endure")]
    [InlineData("Enrolled 5: Join 12; Settle; Join 34; Settle; PowerOff *; Start 12; Endure")]
    public void Majority_of_the_voters_serves_the_hosts_that_reach_it(string history) =>
        AssertOutcome(history, "3 voters");

    [Theory]
    [InlineData("Wait 0")]
    [InlineData("SlowDisk 1")]
    public void Promotion_succeeds_while_the_first_voters_are_chosen(string condition)
    {
        for (var delay = 0; delay < 12; delay++)
            AssertOutcome($"Enrolled 3: Join 1; Settle; {condition}; Join 2; Wait {delay}; Promote 1", "registry on 1");
    }

    [Fact]
    public void Configured_host_runs_the_registry_after_a_move_to_PostgreSQL_and_back()
    {
        for (var delay = 0; delay < 6; delay++)
            AssertOutcome($"Files 3: Join *; UseDatabase 0 {delay}", "promote 0: Recovered; 3 voters");
    }

    [Theory]
    [InlineData("Enrolled 3: Join *; Settle; HangDisk F; Wait 8; Leave G; Await")]
    [InlineData("Enrolled 4: Join *; Settle; HangDisk F; Endure")]
    public void Voter_with_a_hung_disk_does_not_count_as_healthy(string history) => AssertOutcome(history, "voters");

    [Fact]
    public void Three_hosts_get_voters_while_a_fourth_is_away() =>
        AssertOutcome(
            "Enrolled 4: Join 1; Settle; PowerOff 1; Crash 0; Start 0; Wait 60; Join 23; Await; Endure",
            "3 voters"
        );

    private static void AssertGenerated(int first, int count)
    {
        var failures = Enumerable.Range(first, count).Select(s => PlacementHistory.Generate(s).Explain());
        if (failures.OfType<string>().FirstOrDefault() is { } failure)
            Assert.Fail(failure);
    }

    /// <param name="outcome">Parts of <see cref="SimOperator.Summary"/>. The operator must not have to repair.</param>
    private static void AssertOutcome(string text, string outcome)
    {
        for (var seed = 0; seed < Timings; seed++)
        {
            var history = PlacementHistory.Parse(text, seed);
            if (history.Run(out var run) is not null)
                Assert.Fail(history.Explain()!);
            Assert.True(
                outcome
                    .Split("; ")
                    .Append("; 0 repairs")
                    .All(part => run.Summary.Contains(part, StringComparison.Ordinal)),
                $"seed {seed}: {text} ended with: {run.Summary}"
            );
        }
    }

    private static int GetSetting(string name) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), out var value) ? value : 0;
}
