using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Checkup;

/// <summary>Runs the checks of the machine and records their warnings and errors as health conditions.</summary>
internal static class HealthChecks
{
    private static readonly MachineFiles Files = new("/");

    /// <returns>All findings, including the checks that passed.</returns>
    public static IReadOnlyList<DoctorFinding> RefreshDisk(NodeFacts facts) =>
        Record(facts.Node.Context.ReadModels, HealthCodes.Disk, () => Disk(facts.Settings));

    /// <inheritdoc cref="RefreshDisk"/>
    public static IReadOnlyList<DoctorFinding> RefreshMachine(NodeFacts facts)
    {
        var models = facts.Node.Context.ReadModels;
        return
        [
            .. Record(models, "machine", () => Machine(facts.Settings, models.View.Current)),
            .. Record(models, "links", () => WorkingParents(models)),
            .. Record(models, "members", () =>
                [.. ClusterChecks.Members(models), .. ClusterChecks.Roles(models), .. ClusterChecks.Clock(models)]
            ),
        ];
    }

    /// <inheritdoc cref="RefreshDisk"/>
    public static async Task<IReadOnlyList<DoctorFinding>> RefreshDatabase(NodeFacts facts)
    {
        var findings = await ClusterChecks.Database(facts.Settings);
        facts.DatabaseUnreachableSince = findings.All(f => f.Level == Finding.Ok)
            ? null
            : facts.DatabaseUnreachableSince ?? DateTimeOffset.UtcNow;
        return Record(facts.Node.Context.ReadModels, HealthCodes.Database, () => findings);
    }

    public static IEnumerable<DoctorFinding> Disk(DaemonSettings settings) =>
        MachineChecks.Disk(settings.Data, new DriveInfo(settings.Data).AvailableFreeSpace);

    public static IEnumerable<DoctorFinding> Machine(DaemonSettings settings, HostView view) =>
        [
            .. MachineChecks.Kernel(Files),
            .. MachineChecks.FileSystem(Files, settings.Data),
            .. MachineChecks.NetworkManagers(Files),
            .. MachineChecks.Clock(Files),
            .. MachineChecks.Cloud(Files, view),
            .. MachineChecks.ReversePathFilter(Files, view),
            .. PodmanChecks.Of(Files, view, Environment.MachineName),
            .. DockerChecks.Ports(view),
            .. KubernetesChecks.Of(Files, view),
            .. ClusterChecks.Listeners(settings, DateTime.Now),
        ];

    /// <summary>Describes a check that threw an exception. It must not count as passed.</summary>
    public static HealthCondition Failed(string check, Exception cause) =>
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
            models.Reported.Set(source, [Failed(source, e)]);
            return [];
        }
    }

    /// <summary>Skips parents that the reconciler already reports, or has created since it last read links.</summary>
    private static IEnumerable<DoctorFinding> WorkingParents(ReadModels models)
    {
        var (view, report) = (models.View.Current, models.Kernel.Current);
        var reported = report.Problems.Where(p => p.Endpoint is null).SelectMany(p => p.Networks).ToHashSet();
        var up = report.Observed.Links.Where(l => l.Up).Select(l => l.Name).ToHashSet();
        var networks = view.Networks.Where(n =>
            !reported.Contains(n.Key) && n.Value.Parent is { } parent && up.Contains(parent.Name)
        );
        return LinkChecks.Of(networks.Select(n => n.Value), report.Observed, Files);
    }
}
