using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Health;

/// <summary>Builds the report of <c>doctor</c> from <see cref="HealthChecks"/>.</summary>
internal static class Doctor
{
    /// <summary>Runs the checks of <c>doctor</c> and of the monitor, and adds the other health conditions.</summary>
    public static async Task<DoctorReport> RunChecks(DaemonContext daemon)
    {
        var context = new CheckContext(daemon);
        var checks = HealthChecks.All.Where(c => c.Runs.HasFlag(Runs.InDoctor) || c.Group is not null);
        var findings = await CheckRunner.Run([.. checks], context, Runs.InDoctor);
        var models = context.Models;
        return CreateReport([
            .. findings.Select(f => NodeHealth.WithDockerNames(f, models)).Union(NodeHealth.Evaluate(models)),
        ]);
    }

    /// <summary>Runs the checks that do not need a running node.</summary>
    public static async Task<DoctorReport> RunOfflineChecks(DaemonSettings settings)
    {
        var (view, problems) = JournalChecks.Load(settings.JournalPath);
        var checks = HealthChecks.All.Where(c => c.Runs.HasFlag(Runs.Offline));
        return CreateReport([
            CheckResult.Warning(
                "node",
                "the daemon was not queried. Only the machine, configuration and journal were checked",
                "Start it with 'systemctl start ipvland', then run 'ipvlanctl doctor'. If it fails to start, see "
                    + "'journalctl -u ipvland'."
            ),
            .. await CheckRunner.Run([.. checks], new(settings, view) { JournalProblems = problems }, Runs.Offline),
        ]);
    }

    internal static DoctorReport CreateReport(IReadOnlyList<HealthCondition> results) =>
        new(
            !results.Any(r => r.IsError),
            [.. results.Select(r => new DoctorFinding(r.Check, r.Level, r.Text, r.Advice) { Code = r.Code })]
        );
}
