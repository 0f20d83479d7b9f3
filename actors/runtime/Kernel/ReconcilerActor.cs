namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Reconciles the kernel with the journal. A <see cref="ReconcileRun"/> reads the kernel and applies the difference
/// from the desired state: at startup, when either side changes, and every minute including all containers. Between
/// runs, individual links, networks and routes are updated without a full scan.
/// </summary>
/// <remarks>
/// Runs and individual requests never overlap, because a run that read the kernel before a link was created would
/// consider it missing. Requests wait for the current run, and a run waits for active requests.
/// </remarks>
public sealed class ReconcilerActor : ReplyOnFailureActor, IWithTimers, IWithStash
{
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromSeconds(60);

    private readonly NodeContext _node;
    private readonly NetlinkWorkerPool _netlink;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly LinkRequests _links;
    private readonly PeerRouteTable _peerRoutes;
    private NetworkRequests _networks = null!;
    private KernelEchoFilter _echo = null!;
    private ReconcileRetries _retries = null!;

    /// <summary>The number of route and network requests in progress.</summary>
    private int _activeRequests;

    private List<(IActorRef Asker, bool WithSandboxes)> _nextRunCallers = [];
    private List<(IActorRef Asker, bool WithSandboxes)> _currentRunCallers = [];
    private bool _isRunning;

    /// <summary>
    /// Whether queued requests go before the next reconciliation, so that frequent link changes cannot starve them.
    /// </summary>
    private bool _requestsFirst;

    public ReconcilerActor(NodeContext node, NetlinkWorkerPool netlink)
    {
        (_node, _netlink) = (node, netlink);
        _links = new(node, netlink, Self);
        _peerRoutes = new(node);
    }

    internal static Supervised Supervised(NodeContext node, NetlinkWorkerPool netlink) =>
        new(Props.Create<ReconcilerActor>(node, netlink))
        {
            ShouldRedeliver = static message =>
                message is Reconcile or (IKernelRequest and not (PeerRoutes or OwnRoute)),
        };

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    private bool UsesForeignRoutes => !_node.ReadModels.Kernel.Current.Observed.ForeignRoutes.IsEmpty;

    protected override void PreStart()
    {
        (_echo, _retries) = (new(Timers), new(Timers, Context.System.Scheduler));
        _networks = new(_node, _netlink, _echo);
        Timers.StartPeriodicTimer("period", new RunRequested(WithSandboxes: true), ResyncInterval);
        Context.System.EventStream.Subscribe(Self, typeof(PeersChanged));
        Context.System.EventStream.Subscribe(Self, typeof(FenceChanged));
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
        foreach (var replyTo in _links.Callers.Concat(_currentRunCallers.Concat(_nextRunCallers).Select(w => w.Asker)))
            FailureReplies.Tell(replyTo, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IKernelRequest when _isRunning || (_nextRunCallers.Count > 0 && !_requestsFirst):
                Stash.Stash();
                break;

            case PlugEndpoint plug:
                _links.Create(plug, Sender);
                break;
            case PrepareRuntimeLink create:
                _links.Create(create, Sender);
                break;
            case UnplugEndpoint unplug:
                _links.Delete(unplug, Sender);
                break;
            case ReaddressLink readdress:
                _links.Readdress(readdress, Sender);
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
                _links.State.RequestRepairs(reconcile.Repairs);
                _nextRunCallers.Add((Sender, reconcile.WithSandboxes));
                RunIfRequested();
                break;
            case RunRequested request:
                _nextRunCallers.Add((ActorRefs.Nobody, request.WithSandboxes));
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
        if (_networks.Sync(sync) is not { } done)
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

    private void OnPeerRoutes(PeerRoutes routes, IActorRef replyTo)
    {
        var needTunnel = _peerRoutes.RequiresNewTunnel(routes);
        if (_peerRoutes.Apply(routes) is not { } ops)
            replyTo.Tell(new ResendPeerRoutes());
        else if (routes.IsFullTable || needTunnel)
            ScheduleRun(withSandboxes: false); // only a scan finds what a previous instance left behind
        else if (!ops.IsEmpty)
            Apply(ops);
    }

    private void Apply(ImmutableArray<KernelOp> ops)
    {
        _activeRequests++;
        _echo.RecordRouteChange();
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

    private void RunIfRequested()
    {
        if (_isRunning || _nextRunCallers.Count == 0 || _links.HasPending || _activeRequests > 0)
            return;
        _isRunning = true;
        _networks.OnRunStarted();
        (_currentRunCallers, _nextRunCallers) = (_nextRunCallers, []);
        _retries.OnRunStarted(_node.View.Current, _peerRoutes, _currentRunCallers.Exists(c => !c.Asker.IsNobody()));
        var run = new ReconcileRun(_netlink, _node, _log, _peerRoutes, _links.GetLeavingEndpoints(), _links.State);
        run.Run(_currentRunCallers.Any(s => s.WithSandboxes), _retries).PipeTo(Self);
    }

    private void EndRun(KernelReport report, bool hasFailed)
    {
        _isRunning = false;
        _echo.RecordRun();
        _retries.OnRunEnded(hasFailed);
        _node.ReadModels.Kernel.Current = report;
        Context.System.EventStream.Publish(report);
        foreach (var (replyTo, _) in _currentRunCallers) // reply only after updating the read model
            replyTo.Tell(report);
        _currentRunCallers = [];
        _requestsFirst = true;
        Stash.UnstashAll(); // prepends to the mailbox, so these precede StashDrained
        Self.Tell(new StashDrained());
    }

    private sealed record StashDrained;
}
