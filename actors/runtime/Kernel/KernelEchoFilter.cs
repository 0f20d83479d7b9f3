using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>A message that the reconciler sends itself to start a reconciliation.</summary>
internal sealed record RunRequested(bool WithSandboxes);

/// <summary>
/// Suppresses kernel notifications caused by our own changes, each of which would otherwise trigger a scan of all
/// links, containers or routes. Notifications within one second of our change are attributed to it. The next periodic
/// run detects any external change made in that window.
/// </summary>
internal sealed class KernelEchoFilter(ITimerScheduler timers)
{
    private static readonly TimeSpan SuppressionWindow = TimeSpan.FromSeconds(1);

    /// <summary>The debounce delay. A single change raises several notifications.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(20);

    private const string Links = "links";
    private const string Routes = "routes";
    private const string Verify = "verify";
    private const string Parent = "parent";
    private const string Run = "run";
    private const string ForeignRoutes = "foreign-routes";

    /// <summary>
    /// The delay before the next reconciliation. It rises to one second while we create parent links in quick
    /// succession, because each new link triggers a reconciliation.
    /// </summary>
    public TimeSpan RunDelay =>
        timers.IsTimerActive(Parent) && timers.IsTimerActive(Run) ? SuppressionWindow : DebounceDelay;

    /// <summary>Records a change to a container link, which also raises a notification for its parent.</summary>
    public void RecordLinkChange() => StartWindow(Links);

    public void RecordParentChange() => StartWindow(Parent);

    public void RecordRun() => StartWindow(Run);

    /// <summary>
    /// Schedules a reconciliation after the last route change, to verify routes and undo external changes.
    /// </summary>
    /// <param name="hosts">The number of hosts in the cluster.</param>
    public void RecordRouteChange(int hosts)
    {
        StartWindow(Routes);
        timers.StartSingleTimer(Verify, new RunRequested(WithSandboxes: false), RelayPacing.GetQuietPeriod(hosts));
    }

    /// <summary>
    /// Schedules a reconciliation after another program changed an IPv6 route. A routing daemon may do so constantly,
    /// so these runs are a second apart.
    /// </summary>
    public void OnForeignRouteChange()
    {
        var delay = timers.IsTimerActive(Run) ? SuppressionWindow : DebounceDelay;
        if (!timers.IsTimerActive(ForeignRoutes))
            timers.StartSingleTimer(ForeignRoutes, new RunRequested(WithSandboxes: false), delay);
    }

    /// <summary>
    /// Filters out kernel notifications caused by our own link and route changes, which often arrive together. After a
    /// netlink buffer overrun, nothing is filtered out.
    /// </summary>
    /// <param name="hasPendingLinks">Whether links are currently being created or deleted.</param>
    public KernelChanges GetExternalChanges(KernelChanges changes, bool hasPendingLinks)
    {
        if (changes == KernelChanges.All)
            return changes;
        var routes = timers.IsTimerActive(Routes) ? KernelChanges.Routes : 0;
        var links = hasPendingLinks || timers.IsTimerActive(Links) ? KernelChanges.Slaves : 0;
        return changes & ~(routes | links | KernelChanges.ForeignRoutes);
    }

    private void StartWindow(string timerKey) =>
        timers.StartSingleTimer(timerKey, new WindowElapsed(), SuppressionWindow);

    internal sealed record WindowElapsed;
}
