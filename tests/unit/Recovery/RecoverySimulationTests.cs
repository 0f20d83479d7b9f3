using IpvlanActors.Domain.Recovery;
using Xunit;
using Xunit.Abstractions;

namespace IpvlanActors.Tests.Unit.Recovery;

public class RecoverySimulationTests(ITestOutputHelper output)
{
    private const int DefaultHistories = 5_000;

    [Fact]
    public void Random_recovery_scenarios_violate_no_invariant()
    {
        // Run at least the default number of simulations, so that every required scenario occurs.
        var (first, count) = (Setting("IPVLAND_SEED"), Math.Max(Setting("IPVLAND_HISTORIES"), DefaultHistories));
        var counts = new Dictionary<string, int>();
        var failures = Enumerable
            .Range(first, count)
            .Where(seed => History.Run(History.Generate(seed), Bug.None, counts) is not null)
            .Take(10)
            .Select(seed => $"seed {seed}: {History.Shrink(History.Generate(seed))}")
            .ToList();

        Assert.True(failures.Count == 0, string.Join('\n', failures));
        var statistics = counts.Select(c => $"{c.Key} {c.Value}").Order(StringComparer.Ordinal);
        output.WriteLine($"{count} histories: {string.Join(", ", statistics)}");
        string[] exercised =
        [
            "Join",
            "Loan",
            "Cooldown",
            "RefusedMerge",
            "ReplacedNetwork",
            "RegistryTrusted",
            "ContestResolved",
            "BlockConflict",
            "NetworkConflict",
            "OrphanConflict",
        ];
        Assert.All(exercised, counter => Assert.True(counts.GetValueOrDefault(counter) >= count / 2_000, counter));
    }

    /// <summary>Each case is a minimized failure of the random simulation, as "action host choice" steps.</summary>
    [Theory]
    [InlineData("Create 2 68; Join 2 83; Merge 2 0; Wipe 0 25; Settle 0 85; Wipe 2 112")]
    [InlineData(
        "Create 1 115; Create 0 43; Merge 1 0; Backup 1 56; Wipe 1 108; Settle 1 86; JoinFixed 1 78; "
            + "Promote 1 8; Restore 1 16"
    )]
    [InlineData(
        "Create 2 91; JoinFixed 2 5; Merge 2 0; Settle 0 23; Backup 2 21; Wipe 2 45; Settle 0 99; "
            + "Restore 1 59; Receive 2 98"
    )]
    [InlineData(
        "Create 1 64; Create 0 29; Create 2 50; Backup 2 35; Backup 1 103; JoinFixed 1 61; JoinFixed 2 27; "
            + "Merge 2 3; Restore 0 63; Merge 1 23"
    )]
    [InlineData(
        "Create 0 114; JoinFixed 0 25; Merge 2 0; Cut 2 53; Promote 2 8; Create 1 49; Merge 1 62; "
            + "Settle 2 92; Create 2 67"
    )]
    [InlineData("Create 0 3; Merge 2 0; Settle 0 0; Create 1 117; JoinFixed 0 16; JoinFixed 2 95; Merge 2 7")]
    public void Recorded_history_keeps_every_invariant(string steps) => Assert.Null(History.Run(History.Parse(steps)));

    [Theory]
    [InlineData(Bug.AbsenceDeletes, "knew was lost")]
    [InlineData(Bug.LoansNotDerived, "allocated twice")]
    [InlineData(Bug.BlockNotDerived, "was not adopted")]
    [InlineData(Bug.RecreatedNetworkSkipped, "knew was lost")]
    public void Simulation_detects_a_reintroduced_bug(Bug bug, string symptom) =>
        Assert.Contains(Enumerable.Range(0, DefaultHistories).Select(History.Generate), steps =>
            History.Run(steps, bug)?.Contains(symptom, StringComparison.Ordinal) == true && History.Run(steps) is null
        );

    [Fact]
    public void Merging_host_states_yields_the_same_events_when_they_are_shuffled_and_duplicated()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var world = new RecoveryWorld(new(Bug.None, []));
            foreach (var step in History.Generate(seed))
                world.Apply(step);
            var (cluster, now) = (world.Hosts[0].Cluster, world.Hosts[0].Now);
            var reports = world.Hosts.Select(h => h.Report()).ToArray();
            HostReport[] repeated = [.. reports, .. reports];
            new Random(seed).Shuffle(repeated);
            var context = new MergeContext([.. reports.Select(r => r.Host)]);

            var one = RegistryMerge.Run(now, cluster.Registry, reports, context);
            var other = RegistryMerge.Run(now, cluster.Registry, repeated, context);

            Assert.Equal(one.RegistryEvents.AsEnumerable(), other.RegistryEvents);
            Assert.Equal(one.NetworkEvents.SelectMany(n => n), other.NetworkEvents.SelectMany(n => n));
        }
    }

    private static int Setting(string name) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), out var value) ? value : 0;
}
