using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks peer membership and next-hop liveness. Membership is informational; only a dead hop withdraws routes.
/// </summary>
/// <param name="Count">The number of consecutive lost probes before a hop can be declared dead.</param>
public sealed record PeerWatch(
    ImmutableDictionary<HostId, PeerHealth> Peers,
    ImmutableDictionary<Hop, HopHealth> Hops,
    int Count
)
{
    /// <summary>
    /// The longest probe interval in ticks. It applies to persistently unresponsive hops, and to healthy ones if there
    /// are many.
    /// </summary>
    public const int TicksPerTurn = 4;

    /// <summary>The probe interval starts at one tick and grows by one for each multiple of this many hops.</summary>
    private const int HopsPerTick = 16;

    public static PeerWatch Of(int count) => new([], [], count);

    public ImmutableHashSet<Hop> Dead => [.. Hops.Where(h => h.Value.IsDead).Select(h => h.Key)];

    /// <summary>Replaces the set of monitored hops, keeping the state of those that remain.</summary>
    public PeerWatch Watch(IReadOnlySet<Hop> hops) =>
        this with
        {
            Hops = Hops.RemoveRange(Hops.Keys.Where(h => !hops.Contains(h)))
                .AddRange(hops.Where(h => !Hops.ContainsKey(h)).Select(h => KeyValuePair.Create(h, HopHealth.Fresh))),
        };

    /// <param name="members">The reachability of each current member. Unlisted peers are former members.</param>
    /// <param name="isHost">
    /// Whether a host is still registered. Peers that are neither registered nor members are dropped.
    /// </param>
    public PeerWatch Members(IReadOnlyDictionary<HostId, bool> members, Func<HostId, bool> isHost, DateTimeOffset now)
    {
        var kept = Peers.RemoveRange(Peers.Keys.Where(h => !members.ContainsKey(h) && !isHost(h)));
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
    public (PeerWatch Next, ImmutableArray<Hop> Ask, ImmutableArray<Hop> Look) Tick(long tick)
    {
        var hops = Hops.ToBuilder();
        var (ask, look) = (ImmutableArray.CreateBuilder<Hop>(), ImmutableArray.CreateBuilder<Hop>());
        var few = Math.Clamp(1 + (Hops.Count / HopsPerTick), 1, TicksPerTurn);
        foreach (var (hop, health) in Hops)
        {
            // Stagger probes by address to avoid bursts.
            var turns = (ulong)(health.Lost == 0 ? few : TicksPerTurn);
            var turn = (ulong)tick % turns == hop.Address.Low % turns;
            if (!health.IsDue(turn, Count))
                continue;
            hops[hop] = health.Asked();
            ask.Add(hop);
            if (hops[hop].Lost > 0)
                look.Add(hop);
        }

        return (this with { Hops = hops.ToImmutable() }, ask.ToImmutable(), look.ToImmutable());
    }

    public PeerWatch Answered(Hop hop) => With(hop, _ => HopHealth.Fresh);

    public PeerWatch Seen(Hop hop, NeighbourState neighbour) => With(hop, h => h.Seen(neighbour, Count));

    private PeerWatch With(Hop hop, Func<HopHealth, HopHealth> change) =>
        Hops.TryGetValue(hop, out var health) ? this with { Hops = Hops.SetItem(hop, change(health)) } : this;
}
