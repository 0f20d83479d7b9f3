using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Routes;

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
public sealed class ReconcilerActor : AskedActor, IWithTimers, IWithStash
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan FirstRetry = TimeSpan.FromSeconds(1);

    private readonly NodeContext _node;
    private readonly KernelLanes _lanes;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly LinkRequests _links;
    private readonly PeerRouteTable _peerRoutes;
    private NetworkRequests _networks = null!;
    private KernelEcho _echo = null!;

    /// <summary>The number of route and network requests in progress.</summary>
    private int _underWay;

    private List<(IActorRef Asker, bool WithSandboxes)> _wanted = [];
    private List<(IActorRef Asker, bool WithSandboxes)> _served = [];
    private TimeSpan _retry = FirstRetry;
    private bool _isRunning;

    /// <summary>
    /// Gives stashed requests priority over the next run, so that frequent external link changes cannot starve them.
    /// </summary>
    private bool _requestsFirst;

    public ReconcilerActor(NodeContext node, KernelLanes lanes)
    {
        (_node, _lanes) = (node, lanes);
        _links = new(node, lanes, Self);
        _peerRoutes = new(node);
    }

    internal static Supervised Supervised(NodeContext node, KernelLanes lanes) =>
        new(Props.Create<ReconcilerActor>(node, lanes))
        {
            IsForAnyInstance = static message =>
                message is Reconcile or (IKernelRequest and not (PeerRoutes or OwnRoute)),
        };

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    protected override void PreStart()
    {
        _echo = new(Timers);
        _networks = new(_node, _lanes, _echo);
        Timers.StartPeriodicTimer("period", new WantRun(WithSandboxes: true), Period);
        Context.System.EventStream.Subscribe(Self, typeof(PeersChanged));
        Context.System.EventStream.Subscribe(Self, typeof(FenceChanged));
        // Read after subscribing, so that no update is missed.
        _peerRoutes.Follow(_node.ReadModels.Peers.Current.Dead);
        if (_node.ReadModels.Kernel.Current == KernelReport.Empty)
            return;

        // A previous instance failed, possibly in the middle of an operation.
        Context.System.EventStream.Publish(AllPeerRoutes.Instance);
        RunSoon(withSandboxes: true);
    }

    /// <summary>
    /// Fails pending requests. Started kernel operations continue, and the next instance's first run sees the result.
    /// </summary>
    protected override void PostStop()
    {
        foreach (var asker in _links.Askers.Concat(_served.Concat(_wanted).Select(w => w.Asker)))
            Unanswered.Tell(asker, Unanswered.InHost(Unanswered.Interrupted));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IKernelRequest when _isRunning || (_wanted.Count > 0 && !_requestsFirst):
                Stash.Stash();
                break;

            case PlugEndpoint plug:
                _links.Make(plug, Sender);
                break;
            case MakeRuntimeLink make:
                _links.Make(make, Sender);
                break;
            case UnplugEndpoint unplug:
                _links.Delete(unplug, Sender);
                break;
            case KeepEndpoint keep:
                if (_links.Keep(keep.Endpoint))
                    RunSoon(withSandboxes: true); // the run waits for any deletion in progress
                break;
            case SlaveHandled handled:
                _node.CrashPoint("kernel-link.handled");
                _echo.OfLink();
                _links.Handled(handled);
                RunIfWanted();
                break;

            case FollowNetwork follow:
                Follow(follow, Sender);
                break;
            case PeerRoutes routes:
                Change(routes, Sender);
                break;
            case OwnRoute own:
                Apply(_node.Announcements.Of([own.Stands ? new AddRoute(own.Route) : new DeleteRoute(own.Route)]));
                break;
            case Followed followed:
                _underWay--;
                followed.Asker.Tell(new NetworkFollowed(followed.IsDone));
                RunIfWanted();
                break;
            case Applied applied:
                _underWay--;
                if (applied.HasFailed)
                    RunSoon(withSandboxes: false); // the run retries and reports persistent errors
                RunIfWanted();
                break;

            case PeersChanged changed:
                if (_peerRoutes.Follow(changed.Peers.Dead))
                    RunSoon(withSandboxes: false);
                break;
            case FenceChanged:
                RunSoon(withSandboxes: false);
                break;
            case KernelChanged changed:
                var others = _echo.Unexplained(changed.Changes, _links.AreUnderWay);
                if (others != 0)
                    RunSoon(withSandboxes: (others & (KernelChanges.Links | KernelChanges.Slaves)) != 0);
                break;
            case KernelEcho.Ends:
                break;

            case Reconcile reconcile:
                _wanted.Add((Sender, reconcile.WithSandboxes));
                RunIfWanted();
                break;
            case WantRun want:
                _wanted.Add((ActorRefs.Nobody, want.WithSandboxes));
                RunIfWanted();
                break;
            case RequestsTaken:
                _requestsFirst = false;
                RunIfWanted();
                break;
            case KernelReport report:
                EndRun(report);
                break;
            case Status.Failure failure:
                _log.Error(failure.Cause, "reconcile failed");
                EndRun(_node.ReadModels.Kernel.Current.Aborted(failure.Cause));
                RunAgain();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Follow(FollowNetwork follow, IActorRef asker)
    {
        if (_networks.Follow(follow) is not { } done)
        {
            asker.Tell(new NetworkFollowed(IsDone: false));
            return;
        }

        _underWay++;
        done.PipeTo(
            Self,
            success: isDone => new Followed(asker, isDone),
            failure: _ => new Followed(asker, IsDone: false)
        );
    }

    private void Change(PeerRoutes routes, IActorRef asker)
    {
        var needTunnel = _peerRoutes.NeedTunnel(routes);
        if (_peerRoutes.Change(routes) is not { } ops)
            asker.Tell(AllPeerRoutes.Instance);
        else if (routes.IsWhole || needTunnel)
            RunSoon(withSandboxes: false); // only a scan finds what a previous instance left behind
        else if (!ops.IsEmpty)
            Apply(ops);
    }

    private void Apply(ImmutableArray<KernelOp> ops)
    {
        _underWay++;
        _echo.OfRoutes();
        _lanes
            .Apply(ops)
            .PipeTo(
                Self,
                success: a => new Applied(HasFailed: a.Faults.Any(f => f is { Class: not FaultClass.NotFound })),
                failure: _ => new Applied(HasFailed: true)
            );
    }

    private void RunSoon(bool withSandboxes)
    {
        if (!Timers.IsTimerActive(withSandboxes))
            Timers.StartSingleTimer(withSandboxes, new WantRun(withSandboxes), _echo.RunDelay);
    }

    private void RunAgain()
    {
        Timers.StartSingleTimer("retry", new WantRun(WithSandboxes: true), _retry);
        _retry = _retry * 2 < Period ? _retry * 2 : Period;
    }

    private void RunIfWanted()
    {
        if (_isRunning || _wanted.Count == 0 || _links.AreUnderWay || _underWay > 0)
            return;
        _isRunning = true;
        _networks.RunBegins();
        (_served, _wanted) = (_wanted, []);
        var run = new ReconcileRun(_lanes, _node, _log, _peerRoutes, _links.Leaving());
        run.Run(_served.Any(s => s.WithSandboxes)).PipeTo(Self);
    }

    private void EndRun(KernelReport report)
    {
        _isRunning = false;
        _echo.OfRun();
        if (report.Failed.IsEmpty)
            _retry = FirstRetry;
        else
            RunAgain();
        _node.ReadModels.Kernel.Current = report;
        Context.System.EventStream.Publish(report);
        foreach (var (asker, _) in _served) // reply only after updating the read model
            asker.Tell(report);
        _served = [];
        _requestsFirst = true;
        Stash.UnstashAll(); // prepends to the mailbox, so these precede RequestsTaken
        Self.Tell(RequestsTaken.Instance);
    }

    private sealed record Followed(IActorRef Asker, bool IsDone) : INoSerializationVerificationNeeded;

    private sealed record Applied(bool HasFailed) : INoSerializationVerificationNeeded;

    private sealed class RequestsTaken
    {
        public static readonly RequestsTaken Instance = new();
    }
}
