namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Reconciles the kernel with the journal. A <see cref="ReconcileRun"/> reads the kernel and applies the difference
/// from the desired state: at startup, when either side changes, and every minute including all containers. Between
/// runs, individual links, networks and routes are updated without a full scan.
/// </summary>
/// <remarks>
/// Runs and individual requests never overlap, because a run that read the kernel before a link was created would
/// consider it missing. Requests wait for the current run, and a run waits for active requests. Reading many
/// containers takes seconds, so a <see cref="ContainerScan"/>, which delays no request, first selects those to read.
/// </remarks>
public sealed class ReconcilerActor : ReplyOnFailureActor, IWithTimers, IWithStash
{
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan InitialRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(60);

    private readonly NodeContext _node;
    private readonly NetlinkWorkerPool _netlink;
    private readonly ReconcilerSteps _steps;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly LinkRequests _links;
    private readonly PeerRouteTable _peerRoutes;
    private readonly ChangeBackoff _backoff = new();

    /// <summary>
    /// The kernel setup task of each network added since the last full reconciliation. Setup must run only once,
    /// although it is requested twice: by the create command and by the registry's broadcast.
    /// </summary>
    private readonly Dictionary<NetworkId, Task<bool>> _attached = [];

    private KernelEchoFilter _echo = null!;
    private TimeSpan _retryDelay = InitialRetryDelay;

    /// <summary>The desired state when the last run started.</summary>
    private (HostView? View, long PeerRoutes) _desired;

    /// <summary>The number of route and network requests in progress.</summary>
    private int _activeRequests;

    private List<Caller> _nextScanCallers = [];
    private List<Caller> _currentScanCallers = [];
    private List<Caller> _nextRunCallers = [];
    private List<Caller> _currentRunCallers = [];
    private bool _isRunning;

    /// <summary>
    /// Whether queued requests go before the next reconciliation, so that frequent link changes cannot starve them.
    /// </summary>
    private bool _requestsFirst;

    public ReconcilerActor(NodeContext node, NetlinkWorkerPool netlink, ReconcilerSteps steps)
    {
        (_node, _netlink, _steps) = (node, netlink, steps);
        _links = new(node, netlink, steps, Self);
        _peerRoutes = new(node);
    }

    internal static Supervised Supervised(NodeContext node, NetlinkWorkerPool netlink, ReconcilerSteps steps) =>
        new(Props.Create<ReconcilerActor>(node, netlink, steps))
        {
            ShouldRedeliver = static message =>
                message is Reconcile or PlugSlave or (IKernelRequest and not (PeerRoutes or OwnRoute)),
        };

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    private int HostCount => _node.ReadModels.Catalogue.Current.Hosts.Count;

    private bool HasLostJournal =>
        _node.ReadModels.Kernel.Current.Orphans.OutliveJournal(_node.View.Current, _node.ReadModels.Catalogue.Current);

    private bool UsesForeignRoutes => !_node.ReadModels.Kernel.Current.Observed.ForeignRoutes.IsEmpty;

    protected override void PreStart()
    {
        _echo = new(Timers);
        Timers.StartPeriodicTimer("period", new RunRequested(WithSandboxes: true), ResyncInterval);
        Context.System.EventStream.Subscribe(Self, typeof(PeersChanged));
        Context.System.EventStream.Subscribe(Self, typeof(FenceChanged));
        Context.System.EventStream.Subscribe(Self, typeof(NamespaceDeleted));
        Context.System.EventStream.Subscribe(Self, typeof(KernelChanged));
        // Read after subscribing, so that no update is missed.
        _peerRoutes.UpdateDeadHops(_node.ReadModels.Peers.Current.Dead);
        if (_node.ReadModels.Kernel.Current == KernelReport.Empty)
            return;

        // This actor was restarted, possibly in the middle of a kernel change, so resynchronize everything.
        Context.System.EventStream.Publish(new ResendPeerRoutes());
        ScheduleRun(withSandboxes: true);
    }

    /// <summary>
    /// Fails pending requests. Kernel operations in progress continue, and the restarted actor sees their results.
    /// </summary>
    protected override void PostStop()
    {
        Caller[] runCallers = [.. _currentRunCallers, .. _nextRunCallers, .. _currentScanCallers, .. _nextScanCallers];
        foreach (var replyTo in _links.Callers.Concat(runCallers.Select(c => c.ReplyTo)))
            FailureReplies.Tell(replyTo, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IKernelRequest or PlugSlave when _isRunning || (_nextRunCallers.Count > 0 && !_requestsFirst):
                Stash.Stash();
                break;

            case PlugSlave plug:
                _links.Create(plug, isFresh: true, Sender);
                break;
            case RestoreLink restore:
                _links.Create(restore.Plug, isFresh: false, Sender);
                break;
            case PrepareRuntimeLink create:
                _links.Create(create, Sender);
                break;
            case UnplugEndpoint unplug:
                _links.Delete(unplug, Sender);
                break;
            case ChangeLink change:
                _links.Change(change, Sender);
                break;
            case CancelUnplug keep:
                if (_links.CancelDelete(keep.Endpoint))
                    ScheduleRun(withSandboxes: true); // the run waits for any deletion in progress
                break;
            case SlaveHandled handled:
                _node.CrashPoint("kernel-link.handled");
                _echo.RecordLinkChange();
                _links.OnCompleted(handled);
                RunIfRequested();
                break;

            case SyncNetwork sync:
                OnSyncNetwork(sync, Sender);
                break;
            case PeerRoutes routes:
                OnPeerRoutes(routes, Sender);
                break;
            case OwnRoute own:
                Apply(
                    _node.Announcements.Apply([own.IsDesired ? new AddRoute(own.Route) : new DeleteRoute(own.Route)])
                );
                break;
            case SyncCompleted completed:
                _activeRequests--;
                completed.ReplyTo.Tell(new NetworkSynced(completed.IsDone));
                RunIfRequested();
                break;
            case RoutesApplied applied:
                _activeRequests--;
                if (applied.HasFailed)
                    ScheduleRun(withSandboxes: false); // the run retries and reports persistent errors
                RunIfRequested();
                break;

            case PeersChanged changed:
                var (withdrawals, hasRecovered) = _peerRoutes.UpdateDeadHops(changed.Peers.Dead);
                if (hasRecovered || (_isRunning && !withdrawals.IsEmpty))
                    ScheduleRun(withSandboxes: false);
                else if (!withdrawals.IsEmpty)
                    Apply(withdrawals);
                break;
            case FenceChanged:
                ScheduleRun(withSandboxes: false);
                break;
            case NamespaceDeleted:
                ScheduleRun(withSandboxes: true);
                break;
            case KernelChanged changed:
                var external = _echo.GetExternalChanges(changed.Changes, _links.HasPending);
                if (changed.Changes.HasFlag(KernelChanges.ForeignRoutes) && UsesForeignRoutes && external == 0)
                    _echo.OnForeignRouteChange();
                if (external != 0)
                    ScheduleRun(withSandboxes: (external & (KernelChanges.Links | KernelChanges.Slaves)) != 0);
                break;
            case KernelEchoFilter.WindowElapsed:
                break;

            case Reconcile reconcile:
                RequestRun(new(Sender, reconcile));
                break;
            case RunRequested request:
                RequestRun(new(ActorRefs.Nobody, new(request.WithSandboxes)));
                break;
            case ScanEnded ended:
                _nextRunCallers.AddRange(_currentScanCallers.Select(c => c with { Scan = ended.Scan }));
                _currentScanCallers = [];
                ScanIfRequested();
                RunIfRequested();
                break;
            case StashDrained:
                _requestsFirst = false;
                RunIfRequested();
                break;
            case KernelReport report:
                EndRun(report, hasFailed: !report.Failed.IsEmpty);
                break;
            case Status.Failure failure:
                _log.Error(failure.Cause, "reconcile failed");
                EndRun(_node.ReadModels.Kernel.Current.WithFailure(failure.Cause), hasFailed: true);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnSyncNetwork(SyncNetwork sync, IActorRef replyTo)
    {
        if (TrySync(sync) is not { } done)
        {
            replyTo.Tell(new NetworkSynced(IsDone: false));
            return;
        }

        _activeRequests++;
        done.PipeTo(
            Self,
            success: isDone => new SyncCompleted(replyTo, isDone),
            failure: _ => new SyncCompleted(replyTo, IsDone: false)
        );
    }

    /// <summary>
    /// Sets up or removes one network in the host namespace. Reads only the parent link, so the cost does not depend on
    /// the number of networks. On failure, the caller falls back to a full reconciliation, which reports the problem.
    /// </summary>
    /// <returns>
    /// A task that reports whether the update succeeded, or null if a full reconciliation is required.
    /// </returns>
    private Task<bool>? TrySync(SyncNetwork request)
    {
        var network = request.DetachedState ?? _node.View.Current.Networks.GetValueOrDefault(request.Network);
        if (network?.Spec is not { } spec || (request.DetachedState is not null && HasManagedParent(network)))
            return null;
        if (_steps.All.Any(step => step.NeedsRun(spec)))
            return null;
        if (request.DetachedState is not null)
            _attached.Remove(request.Network);
        else if (_attached.TryGetValue(request.Network, out var existing))
            return existing;

        if (spec.IsRouted)
            _echo.RecordRouteChange(HostCount);
        if (network.OwnsParent)
            _echo.RecordParentChange();
        ImmutableArray<KernelOp> ofFeatures = [.. _steps.All.SelectMany(step => step.GetNetworkOps(spec))];
        return request.DetachedState is null ? _attached[request.Network] = Then(TryCreate) : Then(TryDelete);

        async Task<bool> Then(Func<HostNetworkState, Task<bool>> change)
        {
            var features = ofFeatures.IsEmpty ? Task.FromResult(true) : TryApply(ofFeatures);
            return await change(network) & await features;
        }
    }

    /// <summary>Whether ipvland created the parent link, for this network or to replace a deleted VLAN.</summary>
    private bool HasManagedParent(HostNetworkState network) =>
        network.OwnsParent
        || (
            network.Parent is { } parent
            && _node.ReadModels.Kernel.Current.Observed.Link(parent.Name) is { Alias: Ownership.VlanAlias }
        );

    private async Task<bool> TryCreate(HostNetworkState network) =>
        KernelDelta.ForNetwork(network, await _netlink.Find(network.Parent!.Name), _node.Fabric) is { } ops
        && await TryApply(ops);

    /// <summary>
    /// Deletes the routes of a network removed from this host. Not used if ipvland created the parent link, because
    /// other networks may share that link.
    /// </summary>
    private Task<bool> TryDelete(HostNetworkState network) =>
        TryApply(DesiredKernel.GetUnreachableRoutes(network, _node.Fabric).Select(KernelOp (r) => new DeleteRoute(r)));

    private async Task<bool> TryApply(IEnumerable<KernelOp> ops) =>
        (await _netlink.Apply(_node.Announcements.Apply(ops))).Faults.All(f => f is null);

    private void OnPeerRoutes(PeerRoutes routes, IActorRef replyTo)
    {
        var needTunnel = _peerRoutes.RequiresNewTunnel(routes);
        if (_peerRoutes.Apply(routes) is not { } ops)
            replyTo.Tell(new ResendPeerRoutes());
        else if (routes.IsFullTable || needTunnel || HasLostJournal)
            ScheduleRun(withSandboxes: false); // only a scan finds what a previous instance left behind
        else if (!ops.IsEmpty)
            Apply(ops);
    }

    private void Apply(ImmutableArray<KernelOp> ops)
    {
        _activeRequests++;
        _echo.RecordRouteChange(HostCount);
        _netlink
            .Apply(ops)
            .PipeTo(
                Self,
                success: a => new RoutesApplied(HasFailed: a.Faults.Any(f => f is { Class: not FaultClass.NotFound })),
                failure: _ => new RoutesApplied(HasFailed: true)
            );
    }

    private void ScheduleRun(bool withSandboxes)
    {
        if (!Timers.IsTimerActive(withSandboxes))
            Timers.StartSingleTimer(withSandboxes, new RunRequested(withSandboxes), _echo.RunDelay);
    }

    /// <summary>Schedules another run after failed or deferred kernel changes.</summary>
    private void ScheduleRetry()
    {
        var delay = _backoff.NextAttemptIn is { } next && next < _retryDelay ? next : _retryDelay;
        Timers.StartSingleTimer("retry", new RunRequested(WithSandboxes: true), delay);
        _retryDelay = _retryDelay * 2 < MaxRetryDelay ? _retryDelay * 2 : MaxRetryDelay;
    }

    /// <summary>The first run reads all containers itself, because it must find orphans before any join.</summary>
    private void RequestRun(Caller caller)
    {
        var needsScan =
            caller.Request.WithSandboxes
            && _node.View.Current.Endpoints.Count > ContainerScan.BatchSize
            && _node.ReadModels.Kernel.Current is { IsScanComplete: true, Stale: not null };
        if (!needsScan)
            _nextRunCallers.Add(caller);
        else if (caller.Request.Only is { } sandbox)
            _nextRunCallers.Add(caller with { Scan = ContainerScan.Select(sandbox) });
        else
            _nextScanCallers.Add(caller);
        ScanIfRequested();
        RunIfRequested();
    }

    /// <summary>After a failed scan, the run reads all containers and reports the error.</summary>
    private void ScanIfRequested()
    {
        if (_currentScanCallers.Count > 0 || _nextScanCallers.Count == 0)
            return;
        (_currentScanCallers, _nextScanCallers) = (_nextScanCallers, []);
        ContainerScan
            .Run(_node, _netlink, _steps, _links)
            .PipeTo(Self, success: scan => new ScanEnded(scan), failure: _ => new ScanEnded(null));
    }

    private void RunIfRequested()
    {
        if (_isRunning || _nextRunCallers.Count == 0 || _links.HasPending || _activeRequests > 0)
            return;
        _isRunning = true;
        _attached.Clear();
        (_currentRunCallers, _nextRunCallers) = (_nextRunCallers, []);

        // End the backoff if a caller is waiting for this run or the desired state has changed.
        var (view, hasCaller) = (_node.View.Current, _currentRunCallers.Exists(c => !c.ReplyTo.IsNobody()));
        if (hasCaller || !ReferenceEquals(view, _desired.View) || _peerRoutes.Version != _desired.PeerRoutes)
            _backoff.Reset();
        _desired = (view, _peerRoutes.Version);

        var repairs = _currentRunCallers.SelectMany(c => c.Request.Repairs).ToImmutableHashSet();
        var scans = _currentRunCallers.Where(c => c.Request.WithSandboxes).Select(c => c.Scan).ToList();
        var scan = scans.DefaultIfEmpty().Aggregate(ContainerScan.Merge);
        var run = new ReconcileRun(_netlink, _node, _log, _peerRoutes, _links, _steps, repairs, scan);
        run.Run(withSandboxes: scans.Count > 0, _backoff, Context.System.Scheduler).PipeTo(Self);
    }

    private void EndRun(KernelReport report, bool hasFailed)
    {
        _isRunning = false;
        _echo.RecordRun();
        if (hasFailed)
            ScheduleRetry();
        else
            _retryDelay = InitialRetryDelay;
        if (_links.RuntimeLinks.AwaitsRoutes && !Timers.IsTimerActive("routes"))
            Timers.StartSingleTimer("routes", new RunRequested(WithSandboxes: true), InitialRetryDelay);
        _node.Writers.Kernel.Current = report;
        Context.System.EventStream.Publish(report);
        foreach (var caller in _currentRunCallers) // reply only after updating the read model
            caller.ReplyTo.Tell(report);
        _currentRunCallers = [];
        _requestsFirst = true;
        Stash.UnstashAll(); // prepends to the mailbox, so these precede StashDrained
        Self.Tell(new StashDrained());
    }

    /// <param name="Scan">A scan that started after the request, or null.</param>
    private sealed record Caller(IActorRef ReplyTo, Reconcile Request, ContainerScan? Scan = null);

    private sealed record ScanEnded(ContainerScan? Scan);

    private sealed record SyncCompleted(IActorRef ReplyTo, bool IsDone);

    private sealed record RoutesApplied(bool HasFailed);

    private sealed record StashDrained;
}
