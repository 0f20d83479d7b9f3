using IpvlanActors.Daemon.Features;
using IpvlanActors.Daemon.Features.Nat;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Journal;
using IpvlanActors.Netlink;
using IpvlanActors.Runtime.Networks.Lan;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Diagnoses common operational problems and suggests fixes. Each check is a function of its inputs, so tests can
/// reproduce the problem.
/// </summary>
internal static class Doctor
{
    private const long LargeJournalBytes = 256 * 1024 * 1024;

    private static readonly HealthCondition KernelWorks = CheckResult.Passed(
        "kernel",
        "ipvlan, 802.1q and dummy links are supported"
    );

    /// <summary>Refreshes and lists the health conditions, and tests the paths to other hosts and to routers.</summary>
    public static async Task<DoctorReport> RunChecks(DaemonContext daemon)
    {
        var models = daemon.Node.Context.ReadModels;
        var disk = DiskChecks.Test(daemon);
        var paths = PathChecks.Run(PathChecks.GetTargets(models));
        var tunnels = TunnelChecks.Run(daemon.Settings.Fabric, models);
        var routers = ReturnRouteChecks.Run(daemon.Node.Context, new("/"));
        var gateways = CheckGateways(models.View.Current);
        var sources = SourceAddressChecks.Run(daemon.Node.Context);
        var containerRules = ContainerRuleChecks.Run(models.View.Current);
        var tracking = TrackingChecks.Run(models.View.Current);
        var firewall = FirewallChecks.Run(
            models.View.Current,
            FirewallChecks.ListRuleset,
            kernel: !DesiredNat.GetParents(models.View.Current).IsEmpty ? ObserveKernel() : null,
            hasPeers: models.Catalogue.Current.Hosts.Count > 1
        );
        var (seeds, database) = (ClusterChecks.CheckSeeds(daemon.Settings.Seeds), HealthChecks.RefreshDatabase(daemon));
        var view = models.View.Current;
        var observed = LinkChecks.RefreshIfParentIsMissing(view, models.Kernel.Current.Observed, ObserveKernel);
        await Task.WhenAll(HealthChecks.RefreshFirewall(models), firewall);

        // nft 1.0.6 can print invalid JSON for the probes' table, so they follow the listings of the ruleset.
        var translation = new NatTrafficChecks(view, observed, new("/")).Run();
        List<HealthCondition> findings =
        [
            .. await HealthChecks.RefreshKernel(daemon, ProbeKernel) ? CheckKernel(models.Features.Current, view) : [],
            .. HealthChecks.RefreshDisk(daemon),
            .. CheckJournalSize(daemon.Settings.JournalPath, daemon.Settings.JournalKeep),
            .. PodmanChecks.CheckIsolation(models.View.Current, Environment.MachineName),
            .. HealthChecks.RefreshMachine(daemon),
            .. LinkChecks.Check(view, observed, new("/"), FindObstacles),
            .. NeighbourMtuChecks.Run(view, observed),
            .. DockerChecks.CheckNamesakes(models),
            .. await seeds,
            .. await database,
            .. await paths,
            .. await tunnels,
            .. Feature.All.SelectMany(f => f.Diagnose(models, observed)),
            .. await routers,
            .. await gateways,
            .. await sources,
            .. await firewall,
            .. await translation,
            .. await containerRules,
            .. await tracking,
        ];
        await disk;
        return CreateReport([
            .. findings.Select(f => NodeHealth.WithDockerNames(f, models)).Union(NodeHealth.Evaluate(models)),
        ]);
    }

    /// <summary>Runs the checks that do not need a running node.</summary>
    public static async Task<DoctorReport> RunOfflineChecks(DaemonSettings settings)
    {
        var (view, journal) = LoadJournal(settings.JournalPath);
        var (seeds, database) = (ClusterChecks.CheckSeeds(settings.Seeds), ClusterChecks.CheckDatabase(settings));
        var observed = ObserveKernel();
        var features = await Task.Run(ProbeKernel);
        return CreateReport([
            CheckResult.Warning(
                "node",
                "the daemon was not queried. Only the machine, configuration and journal were checked",
                "Start it with 'systemctl start ipvland', then run 'ipvlanctl doctor'. If it fails to start, see "
                    + "'journalctl -u ipvland'."
            ),
            .. journal,
            .. CheckJournalSize(settings.JournalPath, settings.JournalKeep),
            .. CheckKernel(features, view),
            .. HealthChecks.CheckPacketSocket(features),
            .. Directory.Exists(settings.Data) ? HealthChecks.CheckDisk(settings.Data) : [],
            .. HealthChecks.CheckMachine(settings, view),
            .. LinkChecks.Check(view, observed, new("/"), FindObstacles),
            .. await FirewallChecks.Run(view, FirewallChecks.ListRuleset),
            .. await seeds,
            .. await database,
            .. settings.Mistakes.Select(m => m.ToCondition()),
        ]);
    }

    private static (HostView View, IReadOnlyList<HealthCondition> Problems) LoadJournal(string path)
    {
        try
        {
            return (HostJournal.LoadView(path), []);
        }
        catch (Exception e)
            when (e is UnreadableEventException or SqliteException or IOException or UnauthorizedAccessException)
        {
            return (HostView.Empty, [DescribeUnreadableJournal(path, e)]);
        }
    }

    /// <summary>Even reading needs disk space, and a needless restore would lose the latest changes.</summary>
    internal static HealthCondition DescribeUnreadableJournal(string path, Exception e) =>
        CheckResult.Error(
            "journal",
            $"{path} cannot be read: {e.Message}",
            e is SqliteException { SqliteErrorCode: raw.SQLITE_IOERR or raw.SQLITE_FULL or raw.SQLITE_CANTOPEN }
                ? "The journal may be intact. Fix its disk or permissions first, then run 'ipvlanctl journal verify'."
                : "Run 'ipvlanctl journal verify' for details. Restore a backup if you have one."
        );

    /// <summary>Suggests retention. This is not a health condition, because keeping all history is valid.</summary>
    public static IEnumerable<HealthCondition> CheckJournalSize(string path, TimeSpan? keep)
    {
        if (keep is null && new FileInfo(path) is { Exists: true, Length: >= LargeJournalBytes and var bytes })
        {
            yield return CheckResult.Warning(
                "journal",
                $"{path} has grown to {bytes / (1024 * 1024)} MiB and keeps its history forever",
                "To limit it, set ipvland.journal.keep = 30d, or run 'ipvlanctl journal compact --keep 30d'."
            );
        }
    }

    internal static DoctorReport CreateReport(IReadOnlyList<HealthCondition> results) =>
        new(
            !results.Any(r => r.IsError),
            [.. results.Select(r => new DoctorFinding(r.Check, r.Level, r.Text, r.Advice) { Code = r.Code })]
        );

    public static IReadOnlyList<HealthCondition> CheckKernel(KernelFeatures features, HostView? view = null) =>
        [
            .. features
                .GetProblems(view?.Networks.Values.Select(n => n.Spec).OfType<NetworkSpec>() ?? [])
                .Select(p => CheckResult.Error("kernel", "a required kernel feature is missing", p))
                .DefaultIfEmpty(
                    features.Problems.IsEmpty
                        ? KernelWorks
                        : CheckResult.Passed("kernel", "macvlan links are supported")
                ),
        ];

    internal static KernelFeatures ProbeKernel()
    {
        using var kernel = new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled);
        return kernel.Probe();
    }

    private static ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents, LinkType type)
    {
        using var kernel = new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled);
        return kernel.FindObstacles(parents, type);
    }

    private static async Task<IEnumerable<HealthCondition>> CheckGateways(HostView view)
    {
        using var kernel = new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled);
        var routers = DefaultRouters.Read(new("/"));
        var routed = view.Networks.Values.Where(n => routers.ContainsKey((n.Parent?.Name.Value ?? "", IpFamily.V4)));
        var problems = await Task.WhenAll(routed.Select(network => LanFit.Check(network, kernel)));
        return problems.OfType<HealthCondition>().Select(p => CheckResult.Warning(p.Code, p.Text, p.Advice));
    }

    private static ObservedKernel ObserveKernel()
    {
        using var kernel = new LinuxKernel();
        return kernel.Observe([]);
    }
}
