namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks peer membership and next-hop liveness. Membership is informational; only a dead hop withdraws routes.
/// </summary>
/// <param name="LossThreshold">The number of consecutive lost probes before a hop can be declared dead.</param>
public sealed record PeerLivenessTracker(
    ImmutableDictionary<HostId, PeerHealth> Peers,
    ImmutableDictionary<Hop, HopHealth> Hops,
    int LossThreshold
)
{
    /// <summary>
    /// The longest probe interval, in timer ticks. Used for next hops that stay unresponsive. Healthy next hops reach
    /// it only when there are many to probe.
    /// </summary>
    public const int MaxProbeIntervalTicks = 4;

    /// <summary>Each time the number of next hops grows by this amount, the probe interval grows by one tick.</summary>
    private const int HopsPerTick = 16;

    public static PeerLivenessTracker Create(int lossThreshold) => new([], [], lossThreshold);

    public ImmutableHashSet<Hop> DeadHops { get; private init; } = [];

    /// <summary>Replaces the set of monitored hops, keeping the state of those that remain.</summary>
    public PeerLivenessTracker WithHops(IReadOnlySet<Hop> hops) =>
        this with
        {
            DeadHops = DeadHops.Except(DeadHops.Where(h => !hops.Contains(h))),
            Hops = Hops.RemoveRange(Hops.Keys.Where(h => !hops.Contains(h)))
                .AddRange(hops.Where(h => !Hops.ContainsKey(h)).Select(h => KeyValuePair.Create(h, HopHealth.Healthy))),
        };

    /// <param name="members">The reachability of each current member. Unlisted peers are former members.</param>
    /// <param name="isRegistered">
    /// Whether a host is still registered. Peers that are neither registered nor members are dropped.
    /// </param>
    public PeerLivenessTracker WithMembers(
        IReadOnlyDictionary<HostId, bool> members,
        Func<HostId, bool> isRegistered,
        DateTimeOffset now
    )
    {
        var kept = Peers.RemoveRange(Peers.Keys.Where(h => !members.ContainsKey(h) && !isRegistered(h)));
        var peers = kept.ToBuilder();
        foreach (var host in kept.Keys.Concat(members.Keys).Distinct())
        {
            var known = Peers.TryGetValue(host, out var health) ? health : new(PeerState.Live, now);
            peers[host] = known.Next(members.TryGetValue(host, out var reachable) ? reachable : null, now);
        }

        return this with
        {
            Peers = peers.ToImmutable(),
        };
    }

    /// <summary>Runs one tick of the schedule that monitors every next hop.</summary>
    public ProbeRound Tick(long tick)
    {
        var healthyInterval = Math.Clamp(1 + (Hops.Count / HopsPerTick), 1, MaxProbeIntervalTicks);
        return Probe(Hops.Where(h => IsDue(h.Key, h.Value)).Select(h => h.Key));

        bool IsDue(Hop hop, HopHealth health)
        {
            // Stagger probes by address to avoid bursts.
            var interval = (ulong)(health.LostProbes == 0 ? healthyInterval : MaxProbeIntervalTicks);
            return health.IsDue((ulong)tick % interval == hop.Address.Low % interval, LossThreshold);
        }
    }

    /// <summary>Records a probe to each hop, and requests the neighbour state of those that lost one.</summary>
    public ProbeRound Probe(IEnumerable<Hop> hops)
    {
        ImmutableArray<Hop> toProbe = [.. hops];
        var next = Hops.SetItems(toProbe.Select(hop => KeyValuePair.Create(hop, Hops[hop].OnProbeSent())));
        return new(this with { Hops = next }, toProbe, [.. toProbe.Where(hop => next[hop].LostProbes > 0)]);
    }

    /// <summary>Discards the counts of earlier checks. Another host's report counts as one lost probe.</summary>
    public PeerLivenessTracker OnCheckStarted(Hop hop, bool isReported) =>
        UpdateHop(hop, h => new(0, 0, IsProbePending: isReported, h.IsDead));

    public PeerLivenessTracker OnProbeReply(Hop hop) => UpdateHop(hop, _ => HopHealth.Healthy);

    public PeerLivenessTracker OnNeighbourState(Hop hop, NeighbourState neighbour) =>
        UpdateHop(hop, h => h.OnNeighbourState(neighbour, LossThreshold));

    private PeerLivenessTracker UpdateHop(Hop hop, Func<HopHealth, HopHealth> change)
    {
        if (!Hops.TryGetValue(hop, out var health))
            return this;
        var next = change(health);
        return this with
        {
            Hops = Hops.SetItem(hop, next),
            DeadHops = next.IsDead ? DeadHops.Add(hop) : DeadHops.Remove(hop),
        };
    }
}
