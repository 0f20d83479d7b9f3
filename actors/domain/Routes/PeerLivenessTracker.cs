using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;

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

    public ImmutableHashSet<Hop> DeadHops => [.. Hops.Where(h => h.Value.IsDead).Select(h => h.Key)];

    /// <summary>Replaces the set of monitored hops, keeping the state of those that remain.</summary>
    public PeerLivenessTracker WithHops(IReadOnlySet<Hop> hops) =>
        this with
        {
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

    /// <summary>Advances the probe schedule by one tick.</summary>
    /// <returns>
    /// The new state, the hops to probe (Ask), and those whose neighbour state to check as well (Look).
    /// </returns>
    public (PeerLivenessTracker Next, ImmutableArray<Hop> Ask, ImmutableArray<Hop> Look) Tick(long tick)
    {
        var hops = Hops.ToBuilder();
        var (toProbe, toCheck) = (ImmutableArray.CreateBuilder<Hop>(), ImmutableArray.CreateBuilder<Hop>());
        var healthyInterval = Math.Clamp(1 + (Hops.Count / HopsPerTick), 1, MaxProbeIntervalTicks);
        foreach (var (hop, health) in Hops)
        {
            // Stagger probes by address to avoid bursts.
            var interval = (ulong)(health.LostProbes == 0 ? healthyInterval : MaxProbeIntervalTicks);
            var isScheduled = (ulong)tick % interval == hop.Address.Low % interval;
            if (!health.IsDue(isScheduled, LossThreshold))
                continue;
            hops[hop] = health.OnProbeSent();
            toProbe.Add(hop);
            if (hops[hop].LostProbes > 0)
                toCheck.Add(hop);
        }

        return (this with { Hops = hops.ToImmutable() }, toProbe.ToImmutable(), toCheck.ToImmutable());
    }

    public PeerLivenessTracker OnProbeReply(Hop hop) => UpdateHop(hop, _ => HopHealth.Healthy);

    public PeerLivenessTracker OnNeighbourState(Hop hop, NeighbourState neighbour) =>
        UpdateHop(hop, h => h.OnNeighbourState(neighbour, LossThreshold));

    private PeerLivenessTracker UpdateHop(Hop hop, Func<HopHealth, HopHealth> change) =>
        Hops.TryGetValue(hop, out var health) ? this with { Hops = Hops.SetItem(hop, change(health)) } : this;
}
