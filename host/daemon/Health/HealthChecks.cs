using IpvlanActors.Daemon.Features;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Daemon.Runtimes.Podman;
using static IpvlanActors.Daemon.Health.Runs;

namespace IpvlanActors.Daemon.Health;

/// <summary>Declares the health checks of <c>status</c>, the monitor and both forms of <c>doctor</c>.</summary>
internal static class HealthChecks
{
    /// <summary>The group of the checks of the machine's settings.</summary>
    public const string Machine = "machine";

    private const string Firewall = FirewallChecks.Check;

    /// <summary>The checks, in the order in which <c>doctor</c> lists their findings.</summary>
    public static ImmutableArray<HealthCheck> All { get; } =
    [
        new("journal", Offline, c => c.JournalProblems.Concat(CheckJournalSize(c))),
        new("kernel", Both, CheckLinkTypes),
        new("kernel", Offline, async c => KernelChecks.CheckPacketSocket(await c.Features), HealthCodes.Kernel),
        new("disk", Both, CheckDiskSpace, HealthCodes.Disk),
        new("disk", InDoctor, c => DiskChecks.Test(c.Daemon)),
        new("journal", InDoctor, CheckJournalSize),
        new("podman", InDoctor, c => PodmanChecks.CheckIsolation(c.View, Environment.MachineName)),
        new("neighbours", Both, c => MachineChecks.CheckNeighbourTables(c.Files), Machine),
        new("kernel-version", Both, c => MachineChecks.CheckKernelVersion(c.Files), Machine),
        new("ipv6-routes", Both, c => MachineChecks.CheckIpv6RouteLimit(c.Files), Machine),
        new("journal", Both, c => MachineChecks.CheckFileSystem(c.Files, c.Settings.Data), Machine),
        new("systemd-networkd", Both, c => MachineChecks.CheckNetworkd(c.Files), Machine),
        new("NetworkManager", Both, c => MachineChecks.CheckNetworkManager(c.Files), Machine),
        new("clock", Both, c => MachineChecks.CheckClock(c.Files), Machine),
        new("cloud", Both, c => MachineChecks.CheckCloud(c.Files, c.View), Machine),
        new("rp_filter", Both, c => MachineChecks.CheckReversePathFilter(c.Files, c.View), Machine),
        new(Firewall, Both, c => SavedFirewallChecks.Check(c.Files), Machine),
        .. OfFeatures(c => c is { Group: Machine, After: null }),
        new("podman", Both, CheckPodman, Machine),
        new("docker", Both, c => DockerChecks.CheckPublishedPorts(c.View), Machine),
        new("docker", Both, c => DockerChecks.CheckMacAddresses(c.View), Machine),
        new("kubernetes", Both, CheckKubernetes, Machine),
        new("tls", Both, c => ClusterChecks.CheckListeners(c.Settings, DateTime.Now), Machine),
        new("parent", InDoctor, c => LinkChecks.CheckWorkingParents(c.Models, c.Files), "links"),
        new("names", InDoctor, c => ClusterChecks.CheckHostNames(c.Models), "members"),
        new("clock", InDoctor, c => ClusterChecks.CheckClockSkew(c.Models), "members"),
        new("parent", Both, c => LinkChecks.Check(c.View, c.Kernel, c.Files, KernelChecks.FindObstacles)),
        new("local-mtu", InDoctor, c => NeighbourMtuChecks.Run(c.View, c.Kernel)),
        new("docker", InDoctor, c => DockerChecks.CheckNamesakes(c.Models)),
        new(Firewall, Offline, async c => await FirewallChecks.Run(c.View, FirewallChecks.ListRuleset)),
        new("seeds", Both, async c => await ClusterChecks.CheckSeeds(c.Settings.Seeds)),
        new("database", Both, CheckDatabase, HealthCodes.Database),
        new("path-mtu", InDoctor, async c => await PathChecks.Run(PathChecks.GetTargets(c.Models))),
        new("tunnel", InDoctor, async c => await TunnelChecks.Run(c.Settings.Fabric, c.Models)),
        .. OfFeatures(c => c is { Group: not Machine, After: null }),
        new("return-route", InDoctor, async c => await ReturnRouteChecks.Run(c.Daemon.Node.Context, c.Files)),
        new("gateway", InDoctor, c => KernelChecks.CheckGateways(c.View)),
        new(Firewall, InDoctor, CheckFirewall),
        new(Firewall, None, MonitorFirewall, Firewall),
        // nft 1.0.6 can print invalid JSON for the table of a probe through NAT, so these follow the listings.
        new("source-check", InDoctor, async c => await SourceAddressChecks.Run(c.Daemon.Node.Context))
        {
            After = Firewall,
        },
        .. OfFeatures(c => c.After is not null),
        new("container-rules", InDoctor, async c => await ContainerRuleChecks.Run(c.View)),
        new("conntrack", InDoctor, async c => await TrackingChecks.Run(c.View)),
    ];

    /// <summary>Runs the checks of the selected groups, which updates their health conditions.</summary>
    public static Task Refresh(CheckContext context, Func<string, bool> isDue) =>
        CheckRunner.Run([.. All.Where(c => c.Group is { } group && isDue(group))], context);

    private static IEnumerable<HealthCheck> OfFeatures(Func<HealthCheck, bool> predicate) =>
        Feature.All.SelectMany(f => f.Checks).Where(predicate);

    /// <summary>A running daemon lists the missing features among its conditions.</summary>
    private static async Task<IEnumerable<HealthCondition>> CheckLinkTypes(CheckContext c) =>
        await c.Features is var features && (c.IsOffline || KernelChecks.IsSufficient(features, c.View))
            ? KernelChecks.CheckLinkTypes(features, c.View)
            : [];

    /// <summary>The data directory does not exist before the daemon's first start.</summary>
    private static IEnumerable<HealthCondition> CheckDiskSpace(CheckContext c) =>
        c.IsOffline && !Directory.Exists(c.Settings.Data) ? [] : DiskChecks.CheckSpace(c.Settings.Data);

    private static IEnumerable<HealthCondition> CheckJournalSize(CheckContext c) =>
        JournalChecks.CheckSize(c.Settings.JournalPath, c.Settings.JournalKeep);

    private static IEnumerable<HealthCondition> CheckPodman(CheckContext c) =>
        PodmanChecks.Check(
            c.Files,
            c.View,
            Environment.MachineName,
            c.IsOffline ? null : c.Models.Catalogue.Current.Policy
        );

    private static IEnumerable<HealthCondition> CheckKubernetes(CheckContext c) =>
        [
            .. KubernetesChecks.Check(c.Files, c.View, c.Settings.Kubernetes?.EnforcesPolicies == true),
            .. KubernetesChecks.CheckProxyMode(c.Files, c.View),
            .. c.Settings.Kubernetes is null ? [] : KubernetesChecks.CheckPlugin(c.Files, c.View),
        ];

    private static async Task<IEnumerable<HealthCondition>> CheckDatabase(CheckContext c)
    {
        var results = await ClusterChecks.CheckDatabase(c.Settings);
        if (!c.IsOffline)
        {
            var since = c.Daemon.DatabaseUnreachableSince ?? DateTimeOffset.UtcNow;
            c.Daemon.DatabaseUnreachableSince = results.Any(r => r.IsError) ? since : null;
        }

        return results;
    }

    private static async Task<IEnumerable<HealthCondition>> CheckFirewall(CheckContext c) =>
        await FirewallChecks.Run(c.View, FirewallChecks.ListRuleset, c.Files, c.Kernel, HasPeers(c));

    /// <summary>The daemon sets up firewalld before it creates the first gateway link.</summary>
    private static Task<IEnumerable<HealthCondition>> MonitorFirewall(CheckContext c) =>
        FirewallChecks.Monitor(
            c.View,
            HasPeers(c),
            includesFirewalld: c.Models.Kernel.Current.Observed.PrivateLinks.Any()
        );

    private static bool HasPeers(CheckContext c) => c.Models.Catalogue.Current.Hosts.Count > 1;
}
