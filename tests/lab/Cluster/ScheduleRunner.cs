using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>
/// Runs a sequence of operations and faults on a new cluster, checks the result and saves a report next to the daemon
/// logs.
/// </summary>
internal static class ScheduleRunner
{
    private const double DefaultTimeoutSeconds = 30;

    /// <param name="injectedBugs">The bugs to inject (IPVLAND_BREAK), by host name.</param>
    /// <returns>The violations, a report that includes the command to reproduce them, and the evidence.</returns>
    public static async Task<(IReadOnlyList<Violation> Violations, string Report, Evidence Evidence)> Run(
        Schedule schedule,
        string name,
        IReadOnlyDictionary<string, string>? injectedBugs = null,
        double timeoutSeconds = DefaultTimeoutSeconds
    )
    {
        await using var lab = await ClusterLab.CreateAsync(schedule, injectedBugs);
        try
        {
            var evidence = await lab.Run(timeoutSeconds);
            var violations = Checker.Check(evidence);
            var report = FormatReport(schedule, name, lab, violations);
            SaveReport(name, report);
            return (violations, report, evidence);
        }
        catch (Exception failure)
        {
            var report = FormatReport(schedule, name, lab, [new("lab", failure.ToString())]);
            SaveReport(name, report);
            throw new LabException(report, failure);
        }
    }

    private static string FormatReport(
        Schedule schedule,
        string name,
        ClusterLab lab,
        IReadOnlyCollection<Violation> violations
    ) =>
        $"""
            {name}: {violations.Count} violations
            {string.Join("\n", violations)}
            --- steps and outcomes ---
            {string.Join("\n", lab.StepLog)}
            --- to reproduce ---
            IPVLAND_HOSTS={schedule.Hosts} IPVLAND_SCHEDULE="{schedule}" ./tests/run lab A_random_schedule
            {(violations.Count == 0 ? "" : lab.Logs())}
            """;

    private static void SaveReport(string name, string text)
    {
        if (Machine.ResultsDirectory is { } folder)
            File.WriteAllText(Path.Combine(folder, $"cluster, {name}.txt"), text);
    }
}
