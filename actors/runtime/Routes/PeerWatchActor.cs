using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Routes;

/// <summary>Settings for probing next hops.</summary>
/// <param name="Interval">
/// The probe interval. With many hops, healthy ones are probed only every fourth interval.
/// </param>
/// <param name="Count">The number of consecutive lost probes before a hop can be considered dead.</param>
/// <param name="Open">
/// Opens the echo socket with a callback for each reply's number. If null, no hop is probed or considered dead.
/// </param>
public sealed record ProbeSettings(TimeSpan Interval, int Count, Func<Action<ulong>, IEcho>? Open)
{
    public static ProbeSettings Off { get; } = new(TimeSpan.FromMilliseconds(200), 3, null);

    /// <summary>Returns whether the socket may be open. It is closed while the host is standalone.</summary>
    public Func<bool> IsEnabled { get; init; } = static () => true;
}

/// <summary>Monitors peer liveness with probes and the kernel's neighbour table, and publishes changes.</summary>
internal sealed class PeerWatchActor(NodeContext node, NetlinkWorkerPool workers, ProbeSettings settings)
    : UntypedActor,
        IWithTimers
{
    private const int MaxLoggedHosts = 7;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _self = Context.Self;
    private readonly EchoProber _echo = new(node.ReadModels, settings, Context.GetLogger());
    private readonly ProbeSchedule _schedule = new(node.Host);
    private readonly MembershipChanges _membership = new();
    private PeerLivenessTracker _tracker = PeerLivenessTracker.Create(settings.Count);
    private ImmutableHashSet<Hop> _hops = [];
    private DateTimeOffset? _suspectSince;
    private bool _hasAgents;
    private bool _isQueryingNeighbours;

    /// <summary>Whether a reply may restore routes. Other replies wait for the next tick, to save a wakeup.</summary>
    private volatile bool _isProbingDeadHop;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(PeerFailureReported));
        ScheduleTick();
    }

    protected override void PostStop() => _echo.Close();

    protected override void OnReceive(object message)
    {
        _tracker = _echo.CollectReplies(_tracker, _schedule.Now);
        switch (message)
        {
            case Tick:
                OnTick();
                break;
            case PeerFailureReported report:
                if (_schedule.OnReport(report.Host))
                    OnTick();
                break;
            case ReplyQueued:
                break;
            case NeighboursObserved seen:
                _isQueryingNeighbours = false;
                _tracker = seen.Neighbours.Aggregate(_tracker, (next, n) => next.OnNeighbourState(n.Hop, n.State));
                break;
            case UnresolvedNeighbours unresolved:
                _schedule.OnUnresolved(unresolved.Addresses);
                break;
            case Status.Failure failure:
                _isQueryingNeighbours = false;
                _log.Warning(failure.Cause, "failed to read the kernel's neighbour table");
                break;
            default:
                Unhandled(message);
                break;
        }

        PublishChanges();
    }

    /// <summary>Uses a single timer, because periodic ticks queue up under load and leave no time to reply.</summary>
    private void ScheduleTick() =>
        Timers.StartSingleTimer("tick", new Tick(), WakeupGrid.Align(settings.Interval * _schedule.Delay));

    private void OnTick()
    {
        UpdateMembers();
        // A check lasts only a few ticks, so it must not run out while the netlink worker is busy.
        if (_echo.TryOpen(OnReplyQueued) && !(_schedule.IsBounded && _isQueryingNeighbours))
            Probe();
        ScheduleTick();
    }

    private void OnReplyQueued()
    {
        if (_isProbingDeadHop)
            _self.Tell(new ReplyQueued());
    }

    private void UpdateMembers()
    {
        var (cluster, catalogue) = (node.ReadModels.Cluster.Current, node.ReadModels.Catalogue.Current);
        var hasTimedOut =
            _suspectSince is { } since && (node.Clock.GetUtcNow() - since).Duration() >= PeerHealth.SuspectTimeout;
        if (!_membership.Update(cluster, catalogue) && !hasTimedOut)
            return;
        var members = cluster
            .Members.Where(m => m is { IsSelf: false, Host: not null, OlderDuplicate: null })
            .GroupBy(m => m.Host!.Value)
            .ToDictionary(g => g.Key, g => g.Any(m => m.Reachable));
        _tracker = _tracker.WithMembers(members, catalogue.Hosts.ContainsKey, node.Clock.GetUtcNow());
        _hasAgents = cluster.Members.Any(m => m.IsAgent);
        _suspectSince = _tracker
            .Peers.Values.Where(peer => peer.State == PeerState.Suspect)
            .Min(peer => (DateTimeOffset?)peer.Since);
    }

    private void Probe()
    {
        if (_hops != node.ReadModels.Hops.Current)
        {
            _hops = node.ReadModels.Hops.Current;
            _tracker = _tracker.WithHops(_hops);
        }

        UpdateSchedule();
        (_tracker, var toProbe, var toQuery) = _schedule.Advance(_tracker);
        _isProbingDeadHop = toProbe.Any(_tracker.DeadHops.Contains);
        foreach (var hop in toProbe)
        {
            // An unsent probe triggers no address resolution, so a failed neighbour entry may be outdated.
            if (!_echo.Send(hop, _schedule.Now) && _schedule.IsBounded && !_tracker.DeadHops.Contains(hop))
                toQuery = toQuery.Remove(hop);
        }

        if (_schedule.IsNeighbourScanDue)
            workers.Read(kernel => new UnresolvedNeighbours(kernel.FindUnresolvedNeighbours())).PipeTo(Self);
        if (!toQuery.IsEmpty && !_isQueryingNeighbours)
        {
            _isQueryingNeighbours = true;
            workers.GetNeighbours(toQuery).PipeTo(Self);
        }
    }

    private void UpdateSchedule()
    {
        _schedule.Update(new(_hops, _tracker.DeadHops, node.ReadModels.OtherHosts.Current, _tracker.Peers, _hasAgents));
        foreach (var host in _schedule.TakeReports())
            Context.System.EventStream.Publish(new PeerFailureDetected(host));
    }

    private void PublishChanges()
    {
        var previous = node.ReadModels.Peers.Current;
        var current = new PeerReadModel(_tracker.Peers, _tracker.DeadHops, _echo.Problem);
        if (current == previous)
            return;
        var routes = node.ReadModels.Routes.Current; // The event below changes them.
        node.Writers.Peers.Current = current;
        Context.System.EventStream.Publish(new PeersChanged(current));
        UpdateSchedule();
        LogChanges(previous, current, routes);
    }

    private void LogChanges(PeerReadModel previous, PeerReadModel current, RouteReadModel routes)
    {
        foreach (var hop in current.Dead.Except(previous.Dead))
        {
            if (
                hop.Address.IsLinkLocal
                && routes.Advertised.Any(r => r.Verdict.HasTunnelFallback && Hop.FromRoute(r.Verdict.Route) == hop)
            )
            {
                _log.Info("next hop {Hop} does not respond on this segment. Switching to a tunnel", hop);
                continue;
            }

            _log.Warning(
                "next hop {Hop} is dead: neither its daemon nor its kernel responds. Withdrawing its routes",
                hop
            );
        }

        foreach (var hop in previous.Dead.Except(current.Dead))
            _log.Info("next hop {Hop} is no longer considered dead", hop);

        // A restart is shorter than the time for which a host is suspect. A new host has no name until it registers.
        var changes =
            from peer in current.Peers
            let before = previous.GetState(peer.Key)
            where before != peer.Value.State && node.ReadModels.Catalogue.Current.Hosts.ContainsKey(peer.Key)
            let isLost = (before, peer.Value.State) is (PeerState.Suspect, PeerState.Stale)
                && peer.Value.Since - previous.Peers[peer.Key].Since >= PeerHealth.SuspectTimeout
            group peer.Key by (peer.Value.State, Level: isLost ? LogLevel.WarningLevel : LogLevel.InfoLevel);
        foreach (var hosts in changes)
        {
            var (state, level) = hosts.Key;
            foreach (var host in hosts.Take(MaxLoggedHosts))
                _log.Log(level, null, "host {Host} is {State}", KnownMembers.GetName(host, node.ReadModels), state);
            if (hosts.Count() - MaxLoggedHosts is > 0 and var more)
                _log.Log(level, null, "{Count} more hosts are {State}", more, state);
        }
    }

    private sealed record ReplyQueued;

    private sealed record Tick;

    private sealed record UnresolvedNeighbours(ImmutableArray<Ip> Addresses);
}

/// <summary>
/// Published on the event stream when a ring neighbour's next hop fails, and again when that failure ends, so that all
/// other hosts check the peer.
/// </summary>
public sealed record PeerFailureDetected(HostId Host);

/// <summary>
/// Published on the event stream when any host has published <see cref="PeerFailureDetected"/>. Reports may be lost or
/// duplicated. A report only triggers a check and never withdraws a route.
/// </summary>
public sealed record PeerFailureReported(HostId Host);
