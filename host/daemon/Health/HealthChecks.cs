using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Health;

/// <summary>Runs the checks of the machine and records their warnings and errors as health conditions.</summary>
internal static class HealthChecks
{
    private static readonly MachineFiles Files = new("/");

    /// <returns>All findings, including the checks that passed.</returns>
    public static IReadOnlyList<DoctorFinding> RefreshDisk(DaemonContext facts) =>
        Record(facts.Node.Context.ReadModels, HealthCodes.Disk, () => CheckDisk(facts.Settings));

    /// <inheritdoc cref="RefreshDisk"/>
    public static IReadOnlyList<DoctorFinding> RefreshMachine(DaemonContext facts)
    {
        var models = facts.Node.Context.ReadModels;
        return
        [
            .. Record(models, "machine", () => CheckMachine(facts.Settings, models.View.Current)),
            .. Record(models, "links", () => CheckWorkingParents(models)),
            .. Record(models, "members", () =>
                [
                    .. ClusterChecks.CheckHostNames(models),
                    .. ClusterChecks.CheckRoles(models),
                    .. ClusterChecks.CheckClockSkew(models),
                ]
            ),
        ];
    }

    /// <inheritdoc cref="RefreshDisk"/>
    public static async Task<IReadOnlyList<DoctorFinding>> RefreshDatabase(DaemonContext facts)
    {
        var findings = await ClusterChecks.CheckDatabase(facts.Settings);
        facts.DatabaseUnreachableSince = findings.All(f => f.Level == Finding.Ok)
            ? null
            : facts.DatabaseUnreachableSince ?? DateTimeOffset.UtcNow;
        return Record(facts.Node.Context.ReadModels, HealthCodes.Database, () => findings);
    }

    public static IEnumerable<DoctorFinding> CheckDisk(DaemonSettings settings) =>
        MachineChecks.CheckDisk(settings.Data, new DriveInfo(settings.Data).AvailableFreeSpace);

    public static IEnumerable<DoctorFinding> CheckMachine(DaemonSettings settings, HostView view) =>
        [
            .. MachineChecks.CheckKernelLimits(Files),
            .. MachineChecks.CheckFileSystem(Files, settings.Data),
            .. MachineChecks.CheckNetworkManagers(Files),
            .. MachineChecks.CheckClock(Files),
            .. MachineChecks.CheckCloud(Files, view),
            .. MachineChecks.CheckReversePathFilter(Files, view),
            .. NatChecks.CheckForwarding(Files, view),
            .. PodmanChecks.Check(Files, view, Environment.MachineName),
            .. DockerChecks.CheckPublishedPorts(view),
            .. KubernetesChecks.Check(Files, view),
            .. ClusterChecks.CheckListeners(settings, DateTime.Now),
        ];

    /// <summary>Describes a check that threw an exception. It must not count as passed.</summary>
    public static HealthCondition CreateFailureCondition(string check, Exception cause) =>
        HealthCondition.Error(
            HealthCodes.CheckFailed,
            $"the {check} check cannot run: {cause.Message}",
            "Fix the cause, then run 'ipvlanctl doctor' to repeat the check."
        );

    private static List<DoctorFinding> Record(ReadModels models, string source, Func<IEnumerable<DoctorFinding>> check)
    {
        try
        {
            var findings = check().ToList();
            models.Reported.Set(source, [.. findings.Where(f => f.Level != Finding.Ok).Select(Finding.ToCondition)]);
            return findings;
        }
        catch (Exception e)
        {
            models.Reported.Set(source, [CreateFailureCondition(source, e)]);
            return [];
        }
    }

    /// <summary>
    /// Checks the networks' parent interfaces that were up in the last kernel scan. Skips networks that already have a
    /// reported problem.
    /// </summary>
    private static IEnumerable<DoctorFinding> CheckWorkingParents(ReadModels models)
    {
        var (view, report) = (models.View.Current, models.Kernel.Current);
        var reported = report.Problems.Where(p => p.Endpoint is null).SelectMany(p => p.Networks).ToHashSet();
        var up = report.Observed.Links.Where(l => l.Up).Select(l => l.Name).ToHashSet();
        var networks = view.Networks.Where(n =>
            !reported.Contains(n.Key) && n.Value.Parent is { } parent && up.Contains(parent.Name)
        );
        return LinkChecks.Check(networks.Select(n => n.Value), report.Observed, Files);
    }
}
