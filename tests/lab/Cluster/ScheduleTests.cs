using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>
/// Runs random schedules of operations and faults against a cluster and checks the invariants. Configured by
/// IPVLAND_SEED, IPVLAND_STEPS, IPVLAND_HOSTS, IPVLAND_SCHEDULE (a schedule in text form) and IPVLAND_SOAK_MINUTES.
/// </summary>
public class ScheduleTests
{
    private const int Seed = 20261125;

    [LabFact]
    [Trait("run", "first")]
    public Task A_schedule_with_every_kind_of_fault_breaks_no_invariant() =>
        AssertInvariants(Schedule.AllActions, "everything");

    [LabFact]
    public async Task A_random_schedule_of_work_and_faults_breaks_no_invariant()
    {
        var (hosts, steps) = (ReadSetting("IPVLAND_HOSTS", 3), ReadSetting("IPVLAND_STEPS", 12));
        if (Environment.GetEnvironmentVariable("IPVLAND_SCHEDULE") is { Length: > 0 } text)
        {
            await AssertInvariants(Schedule.Parse(hosts, text), "custom schedule");
            return;
        }

        var seed = ReadSetting("IPVLAND_SEED", Seed);
        var minutes = ReadSetting("IPVLAND_SOAK_MINUTES", 0);
        var stopwatch = Stopwatch.StartNew();
        await AssertInvariants(Schedule.Random(seed, hosts, steps), $"seed {seed}");
        while (stopwatch.Elapsed.TotalMinutes < minutes)
        {
            seed = System.Random.Shared.Next();
            await AssertInvariants(Schedule.Random(seed, hosts, steps), $"seed {seed}");
        }
    }

    private static async Task AssertInvariants(Schedule schedule, string name)
    {
        var (violations, report) = await ScheduleRunner.Run(schedule, name);
        Assert.True(violations.Count == 0, report);
    }

    private static int ReadSetting(string variable, int fallback) =>
        int.TryParse(
            Environment.GetEnvironmentVariable(variable),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out var number
        )
            ? number
            : fallback;
}
