using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Rounds;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Robustness;

/// <summary>Checks that the replicated registry is linearizable under faults. See README.md in this folder.</summary>
[Trait("run", "by name")]
public class RobustnessTests
{
    /// <summary>Chosen so that the short run begins with a deposed leader, a power loss and a revert.</summary>
    private const int DefaultSeed = 31_265;

    /// <summary>Limits the size of a history, and the number of containers.</summary>
    private const int RoundsPerCluster = 12;

    private const int ShownViolations = 5;

    /// <summary>Some violations need a particular timing, which an unplanned election can spoil.</summary>
    private const int GuardAttempts = 3;

    /// <summary>No new round starts after this time, unless IPVLAND_ROBUSTNESS_MINUTES is set.</summary>
    private static readonly TimeSpan ShortRun = TimeSpan.FromSeconds(40);

    /// <summary>Each guard in tests/faults/guards.patch that a schedule can expose, with that schedule.</summary>
    public static TheoryData<string, string> Guards { get; } =
        new()
        {
            { "fsync", "PowerOff L F1 F2" },
            { "follower-fsync", "Cut F2; Stall F1; Try 6; PowerOff L F1; Heal; Start F1; Try 30" },
            { "leader-fsync", "Cut F2; Stall L; Try 6; PowerOff L F1; Heal; Start L; Try 30" },
            { "confirmation", "Pause L; Cut L; Serve; Wait 2; Resume L; Wait 2" },
            { "witness", "Snapshot F1; Sync; Cut F2; Serve; PowerOff L; Revert F1; Heal; Start F1; Try 30" },
            { "journal-identity", "Cut F2; Serve; Backup F1; Serve; PowerOff L; Restore F1; Heal; Start F1; Try 30" },
        };

    [KernelFact]
    public async Task Registry_is_linearizable_under_random_faults()
    {
        var minutes = ReadNumber("IPVLAND_ROBUSTNESS_MINUTES");
        var duration = minutes is null ? ShortRun : TimeSpan.FromMinutes(minutes.Value);
        var (seed, schedule) = (ReadNumber("IPVLAND_SEED") ?? DefaultSeed, ReadList("IPVLAND_SCHEDULE", '/'));
        Fault[] slow = minutes is null ? [Fault.Fill, Fault.Seat] : [];
        var excluded = ReadList("IPVLAND_WITHOUT", ' ').Select(name => Enum.Parse<Fault>(name, ignoreCase: true));
        var (clock, failures) = (Stopwatch.StartNew(), new List<string>());
        var generated = FaultGenerator
            .Generate(seed, [.. slow, .. excluded])
            .TakeWhile((_, index) => index == 0 || clock.Elapsed < duration);
        using var rounds = (schedule.Length > 0 ? schedule : generated).GetEnumerator();
        Log($"seed {seed}");
        while (rounds.MoveNext())
        {
            if (await RunCluster(seed++, rounds) is { } failure)
                failures.Add(failure);
        }

        Assert.True(failures.Count == 0, string.Join("\n", failures));
    }

    /// <summary>Requires IPVLAND_BIN to name the output of tests/faults/unguarded.</summary>
    [KernelTheory]
    [MemberData(nameof(Guards))]
    public async Task Checker_finds_a_violation_without_the_guard(string guard, string round)
    {
        for (var attempt = 0; attempt < GuardAttempts; attempt++)
        {
            await using var lab = await RobustnessLab.CreateAsync(DefaultSeed + attempt, guard);
            var violations = await lab.Run(round);
            Log($"without {guard}: {lab.History}{Format(violations.DistinctBy(v => v.Split(':')[0]))}");
            if (violations.Exists(v => v.StartsWith("not linearizable", StringComparison.Ordinal)))
                return;
        }

        Assert.Fail($"'{round}' was linearizable without the guard '{guard}' in {GuardAttempts} attempts.");
    }

    /// <summary>Shows that the violations above are due to the missing guards.</summary>
    [KernelFact]
    public async Task Guard_schedules_cause_no_violation_with_all_guards()
    {
        using var rounds = Guards.Select(row => (string)row[1]).GetEnumerator();
        Assert.True(rounds.MoveNext());
        Assert.Null(await RunCluster(DefaultSeed, rounds));
    }

    [KernelFact]
    public async Task Power_loss_drops_unsynced_writes_and_a_revert_keeps_the_inode()
    {
        await using var rack = await Rack.Create();
        await using var host = new FaultyHost(rack, 0);
        await host.Boot();
        await Run("echo snapshot > file");
        await host.Disk.TakeSnapshot();
        var identity = await Run("stat -c '%i %w' file");

        await Run("echo synced > file; sync file; echo LOSING | dd of=file conv=notrunc");
        Assert.Equal("LOSING", await Run("cat file"));
        await host.PowerOff();
        await host.Boot();
        Assert.Equal("synced", await Run("cat file"));

        await host.PowerOff();
        await host.Disk.LoadSnapshot(host.Disk);
        await host.Boot();
        Assert.Equal(("snapshot", identity), (await Run("cat file"), await Run("stat -c '%i %w' file")));

        async Task<string> Run(string commands) =>
            (await host.Machine.RunScript($"cd {host.Machine.Daemon.Data}; {commands}", 20)).EnsureSuccess().Out.Trim();
    }

    /// <summary>Runs rounds on a new cluster, starting with the current one. Returns the failure, or null.</summary>
    private static async Task<string?> RunCluster(int seed, IEnumerator<string> rounds)
    {
        await using var lab = await RobustnessLab.CreateAsync(seed);
        var started = new List<string>();
        do
        {
            started.Add(rounds.Current);
            var violations = await lab.Run(rounds.Current);
            Log($"{rounds.Current}: {lab.History}{Format(violations)}");
            if (violations.Count == 0)
                continue;
            if (Machine.ResultsDirectory is { } folder)
            {
                var operations = lab.History.Operations.Concat(lab.History.Listings).OrderBy(o => o.Start);
                var lines = violations.Concat(operations.Select(o => $"{o.Key}: {o}"));
                await File.WriteAllLinesAsync(Path.Combine(folder, $"history-{seed}.txt"), lines);
            }

            return $"IPVLAND_SCHEDULE=\"{string.Join(" / ", started)}\" ./tests/run robustness{Format(violations)}";
        } while (started.Count < RoundsPerCluster && rounds.MoveNext());
        return null;
    }

    private static string Format(IEnumerable<string> violations) =>
        string.Concat(violations.Take(ShownViolations).Select(v => $"\n    {v}"));

    /// <summary>Prints immediately, because a run may take hours.</summary>
    private static void Log(string text) => Console.Out.WriteLine($"{DateTimeOffset.UtcNow:HH:mm:ss} {text}");

    private static string[] ReadList(string variable, char separator) =>
        FaultStep.SplitAt(separator, Environment.GetEnvironmentVariable(variable) ?? "");

    private static int? ReadNumber(string variable) =>
        ReadList(variable, ' ') is [var text] ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture) : null;
}
