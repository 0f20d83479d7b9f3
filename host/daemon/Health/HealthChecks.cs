using IpvlanActors.Daemon.Features;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Daemon.Runtimes.Podman;

namespace IpvlanActors.Daemon.Health;

/// <summary>Runs the checks of the machine and records their warnings and errors as health conditions.</summary>
internal static class HealthChecks
{
    private static readonly MachineFiles Files = new("/");

    /// <returns>All results, including the checks that passed.</returns>
    public static IReadOnlyList<HealthCondition> RefreshDisk(DaemonContext daemon) =>
        Record(daemon.Node.Context.ReadModels, HealthCodes.Disk, () => CheckDisk(daemon.Settings.Data));

    /// <inheritdoc cref="RefreshDisk"/>
    public static IReadOnlyList<HealthCondition> RefreshMachine(DaemonContext daemon)
    {
        var models = daemon.Node.Context.ReadModels;
        return
        [
            .. Record(models, "machine", () =>
                CheckMachine(daemon.Settings, models.View.Current, models.Catalogue.Current.Policy)
            ),
            .. Record(models, "links", () => CheckWorkingParents(models)),
            .. Record(models, "members", () =>
                [.. ClusterChecks.CheckHostNames(models), .. ClusterChecks.CheckClockSkew(models)]
            ),
        ];
    }

    /// <inheritdoc cref="RefreshDisk"/>
    public static Task<IReadOnlyList<HealthCondition>> RefreshDatabase(DaemonContext daemon) =>
        RecordAsync(daemon.Node.Context.ReadModels, HealthCodes.Database, async () =>
        {
            var results = await ClusterChecks.CheckDatabase(daemon.Settings);
            daemon.DatabaseUnreachableSince = results.Any(r => r.IsError)
                ? daemon.DatabaseUnreachableSince ?? DateTimeOffset.UtcNow
                : null;
            return results;
        });

    public static Task RefreshFirewall(IRouteModels models) =>
        RecordAsync(models, FirewallChecks.Check, () =>
            FirewallChecks.RunForForwardedNat(models.View.Current, FirewallChecks.ListRuleset, Files)
        );

    /// <summary>Probes the kernel's features. Returns true if none is missing.</summary>
    public static async Task<bool> RefreshKernel(DaemonContext daemon, Func<KernelFeatures> probe)
    {
        var models = daemon.Node.Context.ReadModels;
        await RecordAsync(models, HealthCodes.Kernel, async () =>
        {
            var features = daemon.Node.Context.Writers.Features.Current = await Task.Run(probe);
            return [.. CheckPacketSocket(features)];
        });
        return HasKernelSupport(models);
    }

    public static bool HasKernelSupport(ReadModels models) =>
        models.Reported.Get(HealthCodes.Kernel).IsEmpty && !NodeHealth.CheckKernel(models).Any();

    public static IEnumerable<HealthCondition> CheckPacketSocket(KernelFeatures features)
    {
        if (features.PacketSocketFailure is not { } cause)
            yield break;
        yield return HealthCondition.Error(
            HealthCodes.AddressProbeFailed,
            $"the address probe cannot run ({cause}), so this host cannot take over blocks from other hosts "
                + "or check addresses on the LAN",
            "Grant ipvland CAP_NET_RAW, add AF_PACKET to RestrictAddressFamilies in its systemd unit, and restart it."
        );
    }

    public static IEnumerable<HealthCondition> CheckDisk(string data)
    {
        var drive = new DriveInfo(data);
        return MachineChecks
            .CheckDisk(data, drive.AvailableFreeSpace, Inodes.CountFree(data))
            .Concat(DiskChecks.CheckFull(data, drive.AvailableFreeSpace, drive.TotalFreeSpace));
    }

    /// <summary>On a full disk, SQLite may report only an I/O error or a file that it cannot open.</summary>
    /// <returns>Sentences to add to such an error, or null if the disk has space.</returns>
    public static string? DescribeFullDisk(string? data) =>
        Directory.Exists(data) && CheckDisk(data).FirstOrDefault(c => c.IsError) is { } full
            ? $"{full.Text}. {full.Advice}"
            : null;

    public static IEnumerable<HealthCondition> CheckMachine(
        DaemonSettings settings,
        HostView view,
        Domain.Policy.RuleSet? rules = null
    ) =>
        [
            .. MachineChecks.CheckKernelLimits(Files),
            .. MachineChecks.CheckFileSystem(Files, settings.Data),
            .. MachineChecks.CheckNetworkManagers(Files),
            .. MachineChecks.CheckClock(Files),
            .. MachineChecks.CheckCloud(Files, view),
            .. MachineChecks.CheckReversePathFilter(Files, view),
            .. SavedFirewallChecks.Check(Files),
            .. Feature.All.SelectMany(f => f.CheckMachine(Files, view)),
            .. PodmanChecks.Check(Files, view, Environment.MachineName, rules),
            .. DockerChecks.CheckPublishedPorts(view),
            .. DockerChecks.CheckMacAddresses(view),
            .. KubernetesChecks.Check(Files, view, watchesPolicies: settings.Kubernetes?.EnforcesPolicies == true),
            .. KubernetesChecks.CheckProxyMode(Files, view),
            .. settings.Kubernetes is null ? [] : KubernetesChecks.CheckPlugin(Files, view),
            .. ClusterChecks.CheckListeners(settings, DateTime.Now),
        ];

    /// <summary>Runs a check, and replaces the conditions of its source with the warnings and errors.</summary>
    public static IReadOnlyList<HealthCondition> Record(
        IRouteModels models,
        string source,
        Func<IEnumerable<HealthCondition>> check
    )
    {
        try
        {
            return Report(models, source, [.. check()]);
        }
        catch (Exception e)
        {
            return ReportFailure(models, source, e);
        }
    }

    private static async Task<IReadOnlyList<HealthCondition>> RecordAsync(
        IRouteModels models,
        string source,
        Func<Task<IReadOnlyList<HealthCondition>>> check
    )
    {
        try
        {
            return Report(models, source, await check());
        }
        catch (Exception e)
        {
            return ReportFailure(models, source, e);
        }
    }

    private static IReadOnlyList<HealthCondition> Report(
        IRouteModels models,
        string source,
        IReadOnlyList<HealthCondition> results
    )
    {
        models.Reported.Set(source, [.. results.Where(r => r.Severity != HealthSeverity.Ok)]);
        return results;
    }

    /// <summary>Reports a check that threw an exception. It must not count as passed.</summary>
    private static IReadOnlyList<HealthCondition> ReportFailure(IRouteModels models, string check, Exception cause)
    {
        var failure = HealthCondition.Error(
            HealthCodes.CheckFailed,
            $"the {check} check cannot run: {cause.Message}",
            "Fix the cause, then run 'ipvlanctl doctor' to repeat the check."
        );
        models.Reported.Set(check, [failure]);
        return [];
    }

    /// <summary>
    /// Checks the networks' parent interfaces that were up in the last kernel scan. Skips networks that already have a
    /// reported problem.
    /// </summary>
    private static IEnumerable<HealthCondition> CheckWorkingParents(ReadModels models)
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

/// <summary>Creates the results of the daemon's checks, whose code is the name of the check.</summary>
internal static class CheckResult
{
    public static HealthCondition Passed(string check, string text) => Create(HealthSeverity.Ok, check, text, "");

    public static HealthCondition Warning(string check, string text, string advice) =>
        Create(HealthSeverity.Warning, check, text, advice);

    public static HealthCondition Error(string check, string text, string advice) =>
        Create(HealthSeverity.Error, check, text, advice);

    /// <summary>The advice identifies the problem, because the text often includes a measurement.</summary>
    private static HealthCondition Create(HealthSeverity severity, string check, string text, string advice) =>
        new(check, severity, text, advice) { Check = check, Identity = advice.Length > 0 ? advice : text };
}
