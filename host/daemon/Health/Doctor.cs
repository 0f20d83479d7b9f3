using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Journal;
using IpvlanActors.Netlink;
using IpvlanActors.Runtime.Health;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Diagnoses common operational problems and suggests fixes. Each check is a function of its inputs, so tests can
/// reproduce the problem.
/// </summary>
internal static class Doctor
{
    private const long LargeJournalBytes = 256 * 1024 * 1024;

    private static readonly DoctorFinding KernelWorks = Finding.Passed(
        "kernel",
        "ipvlan, 802.1q and dummy links are supported"
    );

    /// <summary>Refreshes and lists the health conditions, and tests the paths to other hosts and to routers.</summary>
    public static async Task<DoctorReport> RunChecks(DaemonContext facts)
    {
        var models = facts.Node.Context.ReadModels;
        var paths = PathChecks.Run(PathChecks.GetTargets(models));
        var tunnels = TunnelChecks.Run(facts.Settings.Fabric, models);
        var routers = ReturnRouteChecks.Run(facts.Node.Context, new("/"));
        var firewall = FirewallChecks.Run(models.View.Current, FirewallChecks.ListRuleset);
        var (seeds, database) = (ClusterChecks.CheckSeeds(facts.Settings.Seeds), HealthChecks.RefreshDatabase(facts));
        var view = models.View.Current;
        var observed = LinkChecks.RefreshIfParentIsMissing(view, models.Kernel.Current.Observed, ObserveKernel);
        List<DoctorFinding> findings =
        [
            .. await KernelFeatureMonitor.Refresh(facts, ProbeKernel) ? [KernelWorks] : Array.Empty<DoctorFinding>(),
            .. HealthChecks.RefreshDisk(facts),
            .. CheckJournalSize(facts.Settings.JournalPath, facts.Settings.JournalKeep),
            .. PodmanChecks.CheckIsolation(models.View.Current, Environment.MachineName),
            .. HealthChecks.RefreshMachine(facts),
            .. LinkChecks.Check(view, observed, new("/"), FindObstacles),
            .. NatChecks.CheckHostAddresses(view, observed),
            .. NatChecks.CheckConflicts(view),
            .. await seeds,
            .. await database,
            .. await paths,
            .. await tunnels,
            .. await routers,
            .. await firewall,
        ];
        return CreateReport([.. findings.Union(CheckNode(models))]);
    }

    /// <summary>Runs the checks that do not need a running node.</summary>
    public static async Task<DoctorReport> RunOfflineChecks(DaemonSettings settings)
    {
        var (view, journal) = LoadJournal(settings.JournalPath);
        return CreateReport([
            Finding.Warning(
                "node",
                "the daemon was not queried. Only the machine, configuration and journal were checked",
                "Start it with 'systemctl start ipvland', then run 'ipvlanctl doctor'. If it fails to start, see "
                    + "'journalctl -u ipvland'."
            ),
            .. journal,
            .. CheckJournalSize(settings.JournalPath, settings.JournalKeep),
            .. await CheckHost(settings, view, ObserveKernel()),
        ]);
    }

    private static async Task<IEnumerable<DoctorFinding>> CheckHost(
        DaemonSettings settings,
        HostView view,
        ObservedKernel observed
    )
    {
        var (seeds, database) = (ClusterChecks.CheckSeeds(settings.Seeds), ClusterChecks.CheckDatabase(settings));
        var features = await Task.Run(ProbeKernel);
        return
        [
            .. CheckKernel(features),
            .. KernelFeatureMonitor.CheckPacketSocket(features).Select(Finding.FromCondition),
            .. Directory.Exists(settings.Data) ? HealthChecks.CheckDisk(settings) : [],
            .. HealthChecks.CheckMachine(settings, view),
            .. LinkChecks.Check(view, observed, new("/"), FindObstacles),
            .. await FirewallChecks.Run(view, FirewallChecks.ListRuleset),
            .. await seeds,
            .. await database,
        ];
    }

    private static (HostView View, IReadOnlyList<DoctorFinding> Findings) LoadJournal(string path)
    {
        try
        {
            return (HostJournal.LoadView(path), []);
        }
        catch (Exception e)
            when (e is UnreadableEventException or SqliteException or IOException or UnauthorizedAccessException)
        {
            return (
                HostView.Empty,
                [
                    Finding.Error(
                        "journal",
                        $"{path} cannot be read: {e.Message}",
                        "Run 'ipvlanctl journal verify' for details. Restore a backup if you have one."
                    ),
                ]
            );
        }
    }

    /// <summary>Suggests retention. This is not a health condition, because keeping all history is valid.</summary>
    public static IEnumerable<DoctorFinding> CheckJournalSize(string path, TimeSpan? keep)
    {
        if (keep is null && new FileInfo(path) is { Exists: true, Length: >= LargeJournalBytes and var bytes })
        {
            yield return Finding.Warning(
                "journal",
                $"{path} has grown to {bytes / (1024 * 1024)} MiB and keeps its history forever",
                "To limit it, set ipvland.journal.keep = 30d, or run 'ipvlanctl journal compact --keep 30d'."
            );
        }
    }

    internal static DoctorReport CreateReport(List<DoctorFinding> findings) =>
        new(findings.TrueForAll(f => f.Level != Finding.ErrorLevel), findings);

    public static IReadOnlyList<DoctorFinding> CheckKernel(KernelFeatures features) =>
        features.Problems.IsEmpty
            ? [KernelWorks]
            : [.. features.Problems.Select(p => Finding.Error("kernel", "a required kernel feature is missing", p))];

    public static IEnumerable<DoctorFinding> CheckNode(ReadModels models) =>
        NodeHealth.Evaluate(models).Select(Finding.FromCondition);

    internal static KernelFeatures ProbeKernel()
    {
        using var kernel = new LinuxKernel();
        return kernel.Probe();
    }

    private static ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents)
    {
        using var kernel = new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled);
        return kernel.FindObstacles(parents);
    }

    private static ObservedKernel ObserveKernel()
    {
        using var kernel = new LinuxKernel();
        return kernel.Observe([]);
    }
}

internal static class Finding
{
    public const string Ok = "ok";
    private const string WarningLevel = "warning";
    public const string ErrorLevel = "error";

    public static DoctorFinding FromCondition(HealthCondition c) =>
        new(c.Check, c.Level, c.Text, c.Advice) { Code = c.Code };

    public static HealthCondition ToCondition(DoctorFinding f) =>
        new(f.Code, f.Level == ErrorLevel ? HealthSeverity.Error : HealthSeverity.Warning, f.Text, f.Advice)
        {
            Check = f.Check,
        };

    public static DoctorFinding Passed(string check, string text) => new(check, Ok, text, "") { Code = check };

    /// <summary>Creates a finding for a potential problem.</summary>
    public static DoctorFinding Warning(string check, string text, string advice) =>
        new(check, WarningLevel, text, advice) { Code = check };

    public static DoctorFinding Error(string check, string text, string advice) =>
        new(check, ErrorLevel, text, advice) { Code = check };
}
