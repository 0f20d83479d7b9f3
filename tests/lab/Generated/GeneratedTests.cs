using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Encryption;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated;

/// <summary>Runs generated schedules. README.md in this folder describes the settings.</summary>
public class GeneratedTests
{
    private const int ShownViolations = 8;

    /// <summary>
    /// Closes the first network of the short traffic run before any fault, and then audits it again. These numbers
    /// select that network and its policy, however many networks and options there are.
    /// </summary>
    private const string ShortRunClosure = "Update F2 2; Update F1 29";

    private static readonly Lock LogLock = new();

    private static bool IsDefaultRun =>
        "SCHEDULE MINUTES SEED HOSTS WITHOUT".Split(' ').All(name => ReadText($"IPVLAND_{name}") is null);

    [KernelFact]
    [Trait("run", "by name")]
    public Task Control_plane_is_safe_live_and_truthful() => Search(new(HasTraffic: false), shortRunSeed: 137);

    [EncryptionFact]
    [Trait("run", "first")]
    public Task Traffic_matches_the_model() => Search(new(HasTraffic: true), shortRunSeed: 145);

    /// <summary>Not part of the ci tier, so that the time limit for a test does not end it.</summary>
    [EncryptionFact]
    [Trait("run", "by name")]
    public Task Selected_traffic_matches_the_model() => Traffic_matches_the_model();

    /// <summary>A host advertises an encrypted NAT network before it has a block, but is not yet a peer.</summary>
    [EncryptionFact]
    [Trait("run", "full")]
    public Task Host_without_encrypted_containers_reports_no_missing_handshake() =>
        AssertPasses("handshake", "2 Traffic: Create L 875; Create L 789; Join F1 999; Wait 20");

    /// <summary>A host advertises a NAT network on a VLAN without addresses, so no route leads to it.</summary>
    [EncryptionFact]
    [Trait("run", "full")]
    public Task Host_without_routed_containers_reports_no_broken_tunnel() =>
        AssertPasses("tunnel", "3 Traffic Racks: Create L 424; Create L 222; Create F1 590; Join L 82; Join F2 923");

    [EncryptionFact]
    [Trait("run", "full")]
    public Task Booted_and_new_hosts_refuse_a_MAC_address_that_is_in_use() =>
        AssertPasses("mac", "3 Traffic: Create L 18; Join F1 1 / PowerOff F2; Join L 2; Join F1 3 / Add 0");

    /// <summary>Runs a schedule, and saves its steps next to the daemons' logs.</summary>
    internal static async Task<ScheduleRun> Run(Schedule schedule, string name, RunOptions options)
    {
        var file = Machine.ResultsDirectory is { } folder ? Path.Combine(folder, $"{name}.txt") : "/dev/null";
        await File.WriteAllTextAsync(file, $"{schedule}\n");
        return await ScheduleRun.Run(schedule, options with { Log = line => Append(file, line) });
    }

    internal static string Describe(Schedule schedule, ScheduleRun run) =>
        $"IPVLAND_SCHEDULE='{schedule with { Rounds = schedule.Rounds[..(run.FailedRound ?? run.Rounds)] }}'"
        + string.Concat(run.Violations.Take(ShownViolations).Select(v => $"\n    {v}"));

    private static async Task AssertPasses(string name, string text)
    {
        var schedule = Schedule.Parse(text);
        var run = await Run(schedule, name, new());
        Assert.True(run.Violations.Count == 0, Describe(schedule, run));
    }

    private static async Task Search(Limits limits, int shortRunSeed)
    {
        var options = new RunOptions();
        var failures = new List<string>();
        var totals = new Dictionary<string, int>();
        foreach (var (name, schedule) in GetSchedules(limits, shortRunSeed))
        {
            Assert.True(
                schedule.Has(Traits.Traffic) == limits.HasTraffic,
                $"Run '{schedule}' with './tests/run {(limits.HasTraffic ? "control" : "traffic")}' instead."
            );
            var run = await Run(schedule, name, options);
            Assert.True(run.Counts.ContainsKey("claims") || run.Violations.Count > 0, $"{name} checked nothing.");
            var counts = string.Join(", ", run.Counts.Where(c => c.Value > 0).Select(c => $"{c.Value} {c.Key}"));
            Log($"{name}: {run.Rounds} rounds, {counts}");
            foreach (var (what, count) in run.Counts)
                totals[what] = totals.GetValueOrDefault(what) + count;
            if (run.Violations.Count == 0)
                continue;
            Log(Describe(schedule, run));
            failures.Add(await Shrink(schedule, run, name, options));
        }

        Assert.True(failures.Count == 0, string.Join("\n", failures));
        foreach (var (what, minimum) in GetMinimums(limits.HasTraffic))
        {
            var total = totals.GetValueOrDefault(what);
            Assert.True(total >= minimum, $"The run checked {total} {what}, but must check at least {minimum}.");
        }
    }

    /// <summary>
    /// Returns how much a run must check, so that it cannot pass by predicting nothing. The short runs exceed their
    /// figures without the commands and checks during faults, whose number depends on timing.
    /// </summary>
    private static (string What, int Minimum)[] GetMinimums(bool hasTraffic)
    {
        (string, int)[] common = [(ScheduleRun.Commands, 13), (ScheduleRun.Names, 12), (ScheduleRun.HeldServices, 1)];
        (string, int)[] flows =
        [
            (ScheduleRun.AllowedFlows, 150),
            (ScheduleRun.ForbiddenFlows, 150),
            (ScheduleRun.NewlyForbiddenFlows, 20),
        ];
        return IsDefaultRun ? [.. common, .. hasTraffic ? flows : []]
            : ReadText("IPVLAND_MINUTES") is null || ReadText("IPVLAND_SCHEDULE") is not null ? []
            : [(ScheduleRun.Commands, 1), (ScheduleRun.AllowedFlows, hasTraffic ? 10 : 0)];
    }

    private static IEnumerable<(string Name, Schedule Schedule)> GetSchedules(Limits limits, int shortRunSeed)
    {
        if (ReadText("IPVLAND_SCHEDULE") is { } text)
            return [("schedule", Schedule.Parse(text))];
        var (minutes, clock) = (ReadNumber("IPVLAND_MINUTES"), Stopwatch.StartNew());
        var without = ReadText("IPVLAND_WITHOUT")?.Split(' ') ?? [];
        limits = (minutes is null ? limits with { Rounds = 2, LongestWait = 3 } : limits) with
        {
            Hosts = ReadNumber("IPVLAND_HOSTS"),
            IsLong = !IsDefaultRun,
            WithoutActs = [.. without.Select(ParseAct)],
            WithoutTraits = ScheduleRun.OldPrograms is null ? Traits.Old : Traits.None,
        };
        return Enumerable
            .Range(
                ReadNumber("IPVLAND_SEED") ?? (minutes is null ? shortRunSeed : Random.Shared.Next(1_000_000)),
                1_000_000
            )
            .TakeWhile((_, index) => index == 0 || clock.Elapsed.TotalMinutes < minutes)
            .Select(seed => ($"{(limits.HasTraffic ? "traffic" : "control")} seed {seed}", Generate(seed)));

        Schedule Generate(int seed)
        {
            var schedule = ScheduleGenerator.Generate(seed, limits);
            if (!IsDefaultRun || !limits.HasTraffic)
                return schedule;
            var workload = schedule.Rounds[0].AddRange(Schedule.ParseRound(ShortRunClosure));
            return schedule with { Rounds = schedule.Rounds.SetItem(0, workload) };
        }
    }

    /// <summary>Shrinks for at most IPVLAND_SHRINK minutes, and describes the shortest failure.</summary>
    private static async Task<string> Shrink(Schedule schedule, ScheduleRun run, string name, RunOptions options)
    {
        var (minutes, clock) = (
            ReadNumber("IPVLAND_SHRINK") ?? (ReadNumber("IPVLAND_MINUTES") is null ? 0 : 15),
            Stopwatch.StartNew()
        );
        var (invariant, description) = (run.Violations[0].Invariant, Describe(schedule, run));
        await Shrinker.Shrink(
            schedule with
            {
                Rounds = schedule.Rounds[..(run.FailedRound ?? run.Rounds)],
            },
            async candidate =>
            {
                var attempt =
                    clock.Elapsed.TotalMinutes < minutes ? await Run(candidate, $"{name}, shrinking", options) : null;
                if (attempt is null || !attempt.Violations.Exists(v => v.Invariant == invariant))
                    return false;
                Log($"shrunk to {description = Describe(candidate, attempt)}");
                return true;
            }
        );
        return description;
    }

    private static Act ParseAct(string word) =>
        Enum.TryParse<Act>(word, ignoreCase: true, out var act)
            ? act
            : throw new FormatException(
                $"IPVLAND_WITHOUT: unknown step '{word}'. Use any of {string.Join(' ', Enum.GetNames<Act>())}."
            );

    private static void Append(string file, string line)
    {
        lock (LogLock)
            File.AppendAllText(file, line + "\n");
    }

    /// <summary>Prints immediately, because a run may take hours.</summary>
    private static void Log(string text) => Console.Out.WriteLine($"{DateTimeOffset.UtcNow:HH:mm:ss} {text}");

    private static string? ReadText(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? text : null;

    private static int? ReadNumber(string variable) =>
        ReadText(variable) is { } text ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture) : null;
}
