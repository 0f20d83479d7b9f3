using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>
/// Runs a sequence of operations and faults against real daemons on one switch, observed by a <see cref="Recorder"/>.
/// The first host is the seed and runs the registry. A rejected step does not fail the test; only a violated invariant
/// does.
/// </summary>
internal sealed partial class ClusterLab : IAsyncDisposable
{
    /// <summary>The minimum duration of a fault, long enough for peers to miss three probes and react.</summary>
    private static readonly TimeSpan StepInterval = TimeSpan.FromSeconds(1);

    /// <summary>Long enough to include writes that follow the reconciler's one-second timers.</summary>
    private static readonly TimeSpan MinQuietPeriod = TimeSpan.FromSeconds(2);

    private readonly Schedule _schedule;
    private readonly Underlay _underlay;
    private readonly List<ClusterMachine> _sites;
    private readonly Recorder _recorder;
    private readonly List<string> _stepLog = [];

    private ClusterLab(Schedule schedule, Underlay underlay, List<ClusterMachine> sites)
    {
        _schedule = schedule;
        _underlay = underlay;
        _sites = sites;
        _recorder = new(sites);
    }

    /// <summary>The executed steps and their outcomes, one line each.</summary>
    public IReadOnlyList<string> StepLog => _stepLog;

    /// <param name="injectedBugs">
    /// The bugs to inject (IPVLAND_BREAK), by host name. See tests/faults/FaultInjection.cs.
    /// </param>
    public static async Task<ClusterLab> CreateAsync(
        Schedule schedule,
        IReadOnlyDictionary<string, string>? injectedBugs = null
    )
    {
        var names = Enumerable.Range(1, schedule.Hosts).Select(n => $"h{n}").ToList();
        var underlay = await Underlay.Create([.. names.Select((name, i) => (name, Uplink(i)))]);
        var sites = names
            .Select(
                (name, i) =>
                    new ClusterMachine(name, LabHost.On(underlay.Hosts[i], BuildConfig(name, Uplink(i), schedule)))
            )
            .ToList();
        var lab = new ClusterLab(schedule, underlay, sites);
        foreach (var site in sites)
            site.Host.Daemon.InjectedBugs = injectedBugs?.GetValueOrDefault(site.Name);
        try
        {
            await lab.Initialize();
            return lab;
        }
        catch
        {
            await lab.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs the test steps, clears all faults, waits for convergence and returns what was recorded.</summary>
    /// <param name="timeoutSeconds">The convergence timeout in seconds, before scaling for slow machines.</param>
    public async Task<Evidence> Run(double timeoutSeconds)
    {
        foreach (var step in _schedule.Steps)
        {
            await Execute(step);
            await Task.Delay(StepInterval);
            await _recorder.TakeSnapshot();
        }

        await ClearFaults();
        await WaitForConvergence(timeoutSeconds);
        await RecordQuietPeriod();
        return _recorder.GetEvidence();
    }

    public string Logs() => string.Join("\n", _sites.Select(s => s.Host.Daemon.LogTail()));

    public async ValueTask DisposeAsync()
    {
        await _recorder.DisposeAsync();
        foreach (var site in _sites)
            await site.Host.DisposeAsync();
        await _underlay.DisposeAsync();
    }

    private static string[] Uplink(int host, int addressSet = 0) =>
        [$"10.0.0.{host + 1 + (10 * addressSet)}/24", $"fd00::{host + 1 + (10 * addressSet)}/64"];

    /// <summary>
    /// Builds a host's configuration. The seed list keeps the original addresses even after renumbering.
    /// </summary>
    private static DaemonConfig BuildConfig(string name, string[] uplink, Schedule schedule) =>
        DaemonConfig.InCluster(
            name,
            GetAddress(uplink),
            [.. Enumerable.Range(0, schedule.Hosts).Select(i => GetAddress(Uplink(i)))]
        ) with
        {
            ExtraSettings = schedule.HasOneVoter ? "registry.voters = 1" : "",
        };

    private static string GetAddress(string[] uplink) => uplink[0].Split('/')[0];

    private async Task Initialize()
    {
        foreach (var site in _sites)
        {
            site.Host.Daemon.BootId = Guid.NewGuid();
            site.Host.Daemon.ClockSkew = TimeSpan.Zero;
            await site.Host.Daemon.MountDataDisk(DiskSize);
            await AddForeignState(site);
            await site.Host.CaptureBaseline();
        }

        _recorder.StartMonitors();
        await Task.WhenAll(_sites.Select(s => s.Host.Daemon.Start()));
        await WaitForAllMembers();
        await _recorder.TakeSnapshot();
    }

    /// <summary>Adds a link and routes that the daemon does not own and must never modify. Idempotent.</summary>
    private static async Task AddForeignState(ClusterMachine site)
    {
        if ((await site.Host.Namespace.Snapshot()).Find("others") is null)
        {
            await site.Host.Namespace.Ip(
                "link add others type dummy",
                "link set others alias ipvlan:not-yours",
                "link set others up",
                "addr add 192.0.2.1/24 dev others"
            );
        }

        await site.Host.Namespace.Ip(
            "route replace 198.51.100.0/24 via 10.0.0.254 dev eth0 proto static metric 4213 onlink",
            "route replace 2001:db8:ffff::/48 via fd00::fe dev eth0 proto static metric 4213"
        );
    }

    private Task WaitForAllMembers() =>
        Eventually.Holds(
            async () =>
            {
                foreach (var site in _sites)
                {
                    Assert.Equal(
                        _sites.Count,
                        (await site.Host.Ctl.Cluster()).Members.Count(m => m is { Status: "Up", Reachable: true })
                    );
                }
            },
            seconds: 30,
            [.. _sites.Select(s => s.Host)]
        );

    /// <summary>Clears all faults and starts any stopped daemons.</summary>
    private async Task ClearFaults()
    {
        foreach (var site in _sites)
            await FreeDisk(site);
        await SetPartitions();
        foreach (var site in _sites)
        {
            await RestoreParent(site);
            await Unclone(site);
            await RestoreConfig(site);
            if (!site.Host.Daemon.Running)
                await Start(site);
        }

        Write("faults cleared");
        try
        {
            await WaitForAllMembers();
        }
        catch (LabException split)
        {
            _recorder.Disagreements.Add($"the cluster did not re-form: {split.Message.Split('\n')[0]}");
        }
    }

    /// <summary>
    /// Waits until all journals and kernels agree, and records any differences left after the timeout.
    /// </summary>
    private async Task WaitForConvergence(double timeoutSeconds)
    {
        var until = DateTimeOffset.UtcNow + Machine.ScaleTimeout(timeoutSeconds);
        while (await IsUnsettled() && DateTimeOffset.UtcNow < until)
            await Task.Delay(500);
        foreach (var site in _sites)
        {
            try
            {
                await KernelConsistency.AssertEventually(site.Host, timeoutSeconds / 2);
            }
            catch (LabException disagreement)
            {
                _recorder.Disagreements.Add($"{site.Name}: {disagreement.Message}");
            }
        }

        await _recorder.TakeSnapshot(settled: true);
        Write("settled");
    }

    private async Task<bool> IsUnsettled() =>
        SteadyStateInvariants.Check(await _recorder.TakeSnapshot(keep: false), _recorder.GetHistories()).Any();

    /// <summary>
    /// Records a period in which the daemons must not write to the kernel, even though an address change on an
    /// unrelated link triggers a reconciliation.
    /// </summary>
    private async Task RecordQuietPeriod()
    {
        await Task.WhenAll(_sites.Select(Reconcile)); // Lets pending kernel writes finish before the period starts.
        var from = DateTimeOffset.UtcNow;
        while (DateTimeOffset.UtcNow - from < MinQuietPeriod)
            await Task.WhenAll(_sites.Select(Reconcile));
        await Task.WhenAll(_sites.Select(Reconcile)); // Ensures that one run starts after MinQuietPeriod has elapsed.
        _recorder.QuietTimes.Add(new(from, DateTimeOffset.UtcNow));
        await _recorder.TakeSnapshot();
    }

    /// <summary>Triggers a reconciliation and waits until its kernel changes, if any, have been recorded.</summary>
    private async Task Reconcile(ClusterMachine site)
    {
        const string Marker = "203.0.113.1/24";
        var before = 0L;
        // The metrics port opens after the daemon reports that it is ready.
        await Eventually.Holds(async () => before = await site.Host.CountReconciliations(), seconds: 10, site.Host);
        await site.Host.Namespace.Ip($"addr add {Marker} dev others");
        await Eventually.Holds(
            async () => Assert.True(await site.Host.CountReconciliations() > before, "No reconciliation ran."),
            seconds: 10,
            site.Host
        );
        var since = DateTimeOffset.UtcNow;
        await site.Host.Namespace.Ip($"addr del {Marker} dev others");
        await Eventually.IsTrue(
            () => _recorder.HasSeenDeletion(site, Marker, since),
            $"'ip monitor' on {site.Name} stopped reporting changes.",
            seconds: 10
        );
    }

    /// <summary>
    /// Appends a line to the run log and saves it to the results folder, so that progress can be followed.
    /// </summary>
    private void Write(string message)
    {
        _stepLog.Add($"{DateTimeOffset.UtcNow:HH:mm:ss.f} {message}");
        if (Machine.ResultsDirectory is { } folder)
            File.WriteAllLines(Path.Combine(folder, "cluster, progress.txt"), _stepLog);
    }
}
