using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>
/// Runs random sequences of operations and faults (schedules) against a cluster and checks its invariants. Configured
/// by IPVLAND_SEED, IPVLAND_STEPS, IPVLAND_HOSTS, IPVLAND_SCHEDULE (explicit steps) and IPVLAND_SOAK_MINUTES.
/// </summary>
public class ScheduleTests
{
    private const int Seed = 20261125;

    [LabFact]
    [Trait("run", "first")]
    public async Task Cluster_stays_consistent_after_a_crash_and_a_partition()
    {
        var schedule = Schedule.Parse(
            3,
            "Create h2; Join h2; Join h1; Join h3; Noise h2 h3; Restart h2; Isolate h3; Join h3; Mend h1; Meddle h1"
        );

        var evidence = await AssertInvariants(schedule, "short");

        Assert.Equal(["h1", "h2", "h3"], GetHostsWithJoins(evidence));
        Assert.NotEmpty(Assert.Single(evidence.Restarts).Ping);
        Assert.Single(evidence.InvalidInputs);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Cluster_stays_consistent_under_every_kind_of_fault()
    {
        var evidence = await AssertInvariants(Schedule.AllActions, "everything");

        Assert.Equal(["h1", "h2", "h3"], GetHostsWithJoins(evidence));
        Assert.NotEmpty(Assert.Single(evidence.Restarts).Ping);
        Assert.Equal(2, evidence.InvalidInputs.Length);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Cluster_with_one_voter_stays_consistent_under_every_kind_of_fault()
    {
        var evidence = await AssertInvariants(Schedule.AllActions with { HasOneVoter = true }, "one voter");

        Assert.Equal(["h1", "h2", "h3"], GetHostsWithJoins(evidence));
        Assert.Single(evidence.Mismatches);
    }

    [LabFact]
    [Trait("run", "full")]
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
        var hasJoined = false;
        do
        {
            var evidence = await AssertInvariants(Schedule.Random(seed, hosts, steps), $"seed {seed}");
            hasJoined |= GetHostsWithJoins(evidence).Length > 0;
            seed = System.Random.Shared.Next();
        } while (stopwatch.Elapsed.TotalMinutes < minutes);

        Assert.True(hasJoined, "No join succeeded, so the invariants were not exercised.");
    }

    private static async Task<Evidence> AssertInvariants(Schedule schedule, string name)
    {
        var (violations, report, evidence) = await ScheduleRunner.Run(schedule, name);
        Assert.True(violations.Count == 0, report);
        return evidence;
    }

    private static string[] GetHostsWithJoins(Evidence evidence) =>
        [
            .. evidence
                .Acknowledged.Where(a => a.Operation == AcknowledgedOperation.EndpointJoined)
                .Select(a => a.Host)
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];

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
