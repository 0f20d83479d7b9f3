using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Runs a schedule on a new cluster, checks the result and saves a report next to the daemon logs.</summary>
internal static class Trial
{
    private const double Patience = 30;

    /// <param name="broken">The IPVLAND_BREAK value for each host.</param>
    /// <returns>The violations, and a report that includes the command to reproduce them.</returns>
    public static async Task<(IReadOnlyList<Violation> Violations, string Told)> Run(
        Schedule schedule,
        string name,
        IReadOnlyDictionary<string, string>? broken = null,
        double patience = Patience
    )
    {
        await using var lab = await ClusterLab.Make(schedule.Hosts, broken);
        try
        {
            var violations = Checker.Check(await lab.Run(schedule, patience));
            var told = Told(schedule, name, lab, violations);
            Keep(name, told);
            return (violations, told);
        }
        catch (Exception failure)
        {
            var told = Told(schedule, name, lab, [new("lab", failure.ToString())]);
            Keep(name, told);
            throw new LabException(told, failure);
        }
    }

    private static string Told(
        Schedule schedule,
        string name,
        ClusterLab lab,
        IReadOnlyCollection<Violation> violations
    ) =>
        $"""
            {name}: {violations.Count} violations
            {string.Join("\n", violations)}
            --- steps and outcomes ---
            {string.Join("\n", lab.Diary)}
            --- to reproduce ---
            IPVLAND_HOSTS={schedule.Hosts} IPVLAND_SCHEDULE="{schedule}" ./tests/run lab {nameof(ScheduleTests)}
            {(violations.Count == 0 ? "" : lab.Logs())}
            """;

    private static void Keep(string name, string text)
    {
        if (Machine.Results is { } folder)
            File.WriteAllText(Path.Combine(folder, $"cluster, {name}.txt"), text);
    }
}
