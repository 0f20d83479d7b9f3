namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Selects the next hops to probe on each tick. In a small cluster it monitors all of them. In a large one it monitors
/// the ring neighbours, and runs a <i>check</i>, a short series of probes, on any other next hop that may have failed
/// or recovered. The cost of a tick then does not depend on the number of hosts.
/// </summary>
public sealed class ProbeSchedule(HostId self)
{
    /// <summary>The limit on concurrent checks. Only reported failures may use the second half.</summary>
    public const int MaxChecks = 32;

    public const int SweepIntervalTicks = 300;

    /// <summary>The number of sweeps in which every tunnelled next hop is checked.</summary>
    public const int TunnelSweeps = 3;

    /// <summary>Shorter than the interval at which the kernel deletes failed neighbour entries.</summary>
    private const int NeighbourScanIntervalTicks = 50;

    private const int RingIntervalTicks = 2;
    private const int SlowIntervalTicks = PeerLivenessTracker.MaxProbeIntervalTicks;

    /// <summary>The pause between checks of absent hosts grows by this much for each such host.</summary>
    private const int PauseTicksPerAbsentHop = 5;

    private const int MaxPauseTicks = 150;

    /// <summary>
    /// Ticks between pings to monitored hosts behind routers. Healthy hosts are pinged too, because a lost ping
    /// indicates failure only if the host has responded to one before.
    /// </summary>
    private const int RoutedPingIntervalTicks = 150;

    private readonly Dictionary<Hop, Check> _checks = [];
    private readonly HashSet<Hop> _reported = [];
    private readonly HashSet<Hop> _queued = [];
    private readonly HashSet<HostId> _toReport = [];
    private readonly HopBackoff _dead = new(initialDelay: 5, maxDelay: 150);
    private readonly HopBackoff _absent = new(initialDelay: 25, maxDelay: 1500);
    private ProbeTargets _targets = ProbeTargets.Empty;
    private HashSet<Hop> _ring = [];
    private Hop[] _sweep = [];
    private long _lastAbsentCheck;
    private bool _hopsChanged;

    public bool IsBounded { get; private set; }

    /// <summary>The current time in ticks.</summary>
    public long Now { get; private set; }

    /// <summary>The number of ticks after which to call <see cref="Advance"/> again.</summary>
    public int Delay { get; private set; } = 1;

    /// <summary>Whether to read the neighbour table now, for <see cref="OnUnresolved"/>.</summary>
    public bool IsNeighbourScanDue => IsBounded && Now % NeighbourScanIntervalTicks == 0;

    /// <summary>Recomputes the schedule if the targets have changed.</summary>
    public void Update(ProbeTargets targets)
    {
        if (targets == _targets)
            return;
        var previous = _targets;
        (_targets, IsBounded) = (targets, targets.RequiresBoundedProbing());
        _hopsChanged |= previous.Hops != targets.Hops;
        if (!IsBounded)
        {
            _ring.Clear();
            _checks.Clear();
            return;
        }

        Report(previous.Dead.SymmetricExcept(targets.Dead).Where(_ring.Contains).Where(targets.Hops.Contains));
        // Hosts often fail or recover together, so one such change brings the other checks forward.
        if (!targets.Dead.IsSubsetOf(previous.Dead))
            _lastAbsentCheck = Now - MaxPauseTicks;
        if (!previous.Dead.IsSubsetOf(targets.Dead))
            _dead.Clear();

        _ring = targets.GetRingNeighbours(self);
        _sweep = [.. targets.Hops.Where(hop => !_ring.Contains(hop) && !targets.Dead.Contains(hop))];
        _dead.SetHops(targets.Dead, Now + SlowIntervalTicks);
        _absent.SetHops(_sweep.Where(hop => !targets.IsOwnerLive(hop)), Now);
        _queued.UnionWith(targets.Dead.Where(hop => targets.IsOwnerLive(hop) && !previous.IsOwnerLive(hop)));
        _queued.UnionWith(_sweep.Where(hop => NeedsInitialCheck(hop) && !previous.Hops.Contains(hop)));
    }

    /// <summary>Queues a check of a host that another host has reported.</summary>
    /// <returns>Whether to advance immediately, because the schedule was idle.</returns>
    public bool OnReport(HostId host)
    {
        if (!IsBounded)
            return false;
        _reported.UnionWith(_targets.Hops.Where(hop => _targets.GetOwner(hop) == host));
        return _reported.Count > 0 && _checks.Count == 0 && Delay > 1;
    }

    /// <summary>Queues a check of the next hops that the kernel has failed to resolve for other traffic.</summary>
    public void OnUnresolved(IEnumerable<Ip> addresses)
    {
        var unresolved = addresses.ToHashSet();
        if (unresolved.Count > 0)
            _queued.UnionWith(_sweep.Where(hop => unresolved.Contains(hop.Address)));
    }

    /// <summary>Removes and returns the hosts that all other hosts should check.</summary>
    public ImmutableArray<HostId> TakeReports()
    {
        ImmutableArray<HostId> hosts = [.. _toReport];
        _toReport.Clear();
        return hosts;
    }

    /// <summary>Advances the time by <see cref="Delay"/>.</summary>
    /// <param name="tracker">The health of the next hops that were passed to <see cref="Update"/>.</param>
    public ProbeRound Advance(PeerLivenessTracker tracker)
    {
        (Now, Delay) = (Now + Delay, 1);
        var round = IsBounded ? AdvanceBounded(tracker) : tracker.Tick(Now);
        if (!_hopsChanged && Now % RoutedPingIntervalTicks != 0)
            return round;
        _hopsChanged = false;
        return round.WithPings(IsBounded ? _ring : tracker.Hops.Keys);
    }

    /// <summary>
    /// Returns whether a new next hop must be checked once. A link-local one may be on another segment and need a
    /// tunnel. A tunnelled one must reply to a ping before a later failure can be detected.
    /// </summary>
    private static bool NeedsInitialCheck(Hop hop) =>
        hop.IsTunnelled || hop.Address is { IsV6: true, IsLinkLocal: true };

    private ProbeRound AdvanceBounded(PeerLivenessTracker tracker)
    {
        if (Now % SweepIntervalTicks == 0)
            Sweep();
        RemoveFinishedChecks(tracker);
        tracker = StartChecks(tracker);
        var checking = _checks.Where(c => (Now - c.Value.Start) % c.Value.Interval == 0).Select(c => c.Key).ToList();
        var round = tracker.Probe(_ring.Where(hop => IsRingProbeDue(tracker, hop)).Union(checking));
        if (_checks.Count == 0 && !_ring.Any(hop => round.Next.Hops[hop].IsUndecided(tracker.LossThreshold)))
            Delay = RingIntervalTicks - (int)(Now % RingIntervalTicks);
        return checking.Count == 0 ? round : round.WithPings(checking);
    }

    private bool IsRingProbeDue(PeerLivenessTracker tracker, Hop hop)
    {
        var health = tracker.Hops[hop];
        var interval = health.LostProbes == 0 ? RingIntervalTicks : SlowIntervalTicks;
        return Now % interval == 0 || health.IsUndecided(tracker.LossThreshold);
    }

    /// <summary>
    /// Checks one next hop, which may be unused, and a share of the tunnelled ones, which have no neighbour entry. Also
    /// repeats the reports of failures that cluster membership does not reveal, for hosts that missed them.
    /// </summary>
    private void Sweep()
    {
        if (_sweep.Length > 0)
            _queued.Add(_sweep[((uint)self.GetHashCode() + (Now / SweepIntervalTicks)) % _sweep.Length]);
        var share = (ulong)(Now / SweepIntervalTicks % TunnelSweeps);
        _queued.UnionWith(_sweep.Where(hop => hop.IsTunnelled && hop.Address.Low % TunnelSweeps == share));
        Report(_ring.Where(hop => _targets.Dead.Contains(hop) && _targets.IsOwnerLive(hop)));
    }

    private void Report(IEnumerable<Hop> hops) => _toReport.UnionWith(hops.Select(_targets.GetOwner).OfType<HostId>());

    private void RemoveFinishedChecks(PeerLivenessTracker tracker)
    {
        foreach (var (hop, check) in _checks)
        {
            var isOpen =
                tracker.Hops.TryGetValue(hop, out var health)
                && health.IsProbePending
                && health.IsDead == check.WasDead;
            if (!isOpen || Now > check.End)
                _checks.Remove(hop);
        }
    }

    private PeerLivenessTracker StartChecks(PeerLivenessTracker tracker)
    {
        while (_checks.Count < MaxChecks && TakeAny(_reported) is { } hop)
            tracker = StartCheck(tracker, hop, isReported: true);
        while (_checks.Count < MaxChecks / 2 && (TakeAbsent() ?? TakeAny(_queued) ?? _dead.TakeDue(Now)) is { } hop)
            tracker = StartCheck(tracker, hop, isReported: false);
        return tracker;
    }

    /// <summary>
    /// Returns the next hop of an absent host if one is due, or null. The more hosts are absent, the longer the pause
    /// between checks, because the likely cause is then a mass restart or this host's own cluster connection.
    /// </summary>
    private Hop? TakeAbsent()
    {
        var pause = Math.Min(_absent.Count * PauseTicksPerAbsentHop, MaxPauseTicks);
        if (Now - _lastAbsentCheck < pause || _absent.TakeDue(Now) is not { } hop)
            return null;
        _lastAbsentCheck = Now;
        return hop;
    }

    private static Hop? TakeAny(HashSet<Hop> hops)
    {
        if (hops.Count == 0)
            return null;
        var hop = hops.First();
        hops.Remove(hop);
        return hop;
    }

    /// <remarks>
    /// An unmonitored next hop may have no neighbour entry, so one lost ARP request can delay all probes by a second.
    /// Unless another host has seen the failure too, the check is therefore slow enough for the kernel to retry.
    /// </remarks>
    private PeerLivenessTracker StartCheck(PeerLivenessTracker tracker, Hop hop, bool isReported)
    {
        if (!tracker.Hops.TryGetValue(hop, out var health))
            return tracker;
        var interval = isReported || health.IsDead ? 1 : SlowIntervalTicks;
        if (!health.IsDead && _checks.TryGetValue(hop, out var running) && running.Interval <= interval)
            return tracker;
        var retries = health.IsDead ? 1 : tracker.LossThreshold + HopHealth.NeighbourFailureThreshold;
        _checks[hop] = new(Now, Now + (retries * interval), interval, health.IsDead);
        return tracker.OnCheckStarted(hop, isReported);
    }

    private readonly record struct Check(long Start, long End, int Interval, bool WasDead);
}

/// <summary>Schedules repeated checks of next hops with exponential backoff. Times are in probe ticks.</summary>
internal sealed class HopBackoff(int initialDelay, int maxDelay)
{
    private readonly PriorityQueue<(Hop Hop, int Delay), long> _queue = new();

    public int Count => _queue.Count;

    /// <summary>Replaces the set of next hops, keeping the schedule of those that remain.</summary>
    public void SetHops(IEnumerable<Hop> hops, long firstDue)
    {
        var added = hops.ToHashSet();
        var kept = _queue.UnorderedItems.Where(item => added.Remove(item.Element.Hop)).ToList();
        _queue.Clear();
        _queue.EnqueueRange(kept);
        _queue.EnqueueRange(added.Select(hop => (hop, initialDelay)), firstDue);
    }

    public void Clear() => _queue.Clear();

    /// <summary>Returns the most overdue next hop and reschedules it, or returns null if none is due.</summary>
    public Hop? TakeDue(long tick)
    {
        if (!_queue.TryPeek(out var next, out var due) || due > tick)
            return null;
        _queue.DequeueEnqueue((next.Hop, Math.Min(next.Delay * 2, maxDelay)), tick + next.Delay);
        return next.Hop;
    }
}
