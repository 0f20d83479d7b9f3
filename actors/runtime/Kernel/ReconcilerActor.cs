using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Makes the kernel agree with the journal. A run (<see cref="ReconcileRun"/>) reads the kernel, compares it with what
/// should be there and applies the difference: at start, when something changed on either side, and every minute with a
/// look into every container. Links of single endpoints, single networks and single routes are made and deleted between
/// runs, without a look at anything else.
/// </summary>
/// <remarks>
/// A run and single requests never overlap: a run that read the kernel before a link was made, and compares after it,
/// would see the link as missing. Requests wait for the run; a run waits for the requests under way.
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

    /// <summary>Requests for routes and networks that the kernel has not answered yet.</summary>
    private int _underWay;

    private List<(IActorRef Asker, bool WithSandboxes)> _wanted = [];
    private List<(IActorRef Asker, bool WithSandboxes)> _served = [];
    private TimeSpan _retry = FirstRetry;
    private bool _isRunning;

    /// <summary>
    /// What waited for a run comes before the next one, for others may change links so often that there always is a
    /// next one.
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
        // after the subscription, so that nothing between the two is missed
        _peerRoutes.Follow(_node.ReadModels.Peers.Current.Dead);
        if (_node.ReadModels.Kernel.Current == KernelReport.Empty)
            return;

        // an earlier instance has failed, perhaps at half of something
        Context.System.EventStream.Publish(AllPeerRoutes.Instance);
        RunSoon(withSandboxes: true);
    }

    /// <summary>
    /// What is under way goes on in the kernel, and the next instance's first run finds what came of it.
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
                    RunSoon(withSandboxes: true); // a run waits for the link's deletion, should that be under way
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
                    RunSoon(withSandboxes: false); // it tries again, and reports what cannot be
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
            RunSoon(withSandboxes: false); // only a look at the kernel says what an earlier instance has left there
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
        foreach (var (asker, _) in _served) // who is answered finds the report in the read model
            asker.Tell(report);
        _served = [];
        _requestsFirst = true;
        Stash.UnstashAll(); // before all that is in the mailbox, and so before this:
        Self.Tell(RequestsTaken.Instance);
    }

    private sealed record Followed(IActorRef Asker, bool IsDone) : INoSerializationVerificationNeeded;

    private sealed record Applied(bool HasFailed) : INoSerializationVerificationNeeded;

    private sealed class RequestsTaken
    {
        public static readonly RequestsTaken Instance = new();
    }
}
