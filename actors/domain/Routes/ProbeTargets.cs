namespace IpvlanActors.Domain.Routes;

/// <summary>The state from which a host selects next hops to probe. Collections are compared by reference.</summary>
/// <param name="Owners">The host of each address. After a restart, a next hop may have no known owner yet.</param>
/// <param name="HasAgents">Whether the cluster has agents, which implies that its hosts report failures.</param>
public readonly record struct ProbeTargets(
    ImmutableHashSet<Hop> Hops,
    ImmutableHashSet<Hop> Dead,
    ImmutableDictionary<Ip, HostId> Owners,
    ImmutableDictionary<HostId, PeerHealth> Peers,
    bool HasAgents
)
{
    /// <summary>The number of peers in the smallest cluster that has an agent.</summary>
    private const int MinPeersWithAgents = 7;

    /// <summary>The limit on ring neighbours in one direction. Dead next hops have a separate, equal limit.</summary>
    private const int MaxHostsPerSide = 3;

    public static ProbeTargets Empty { get; } = new([], [], [], [], false);

    public HostId? GetOwner(Hop hop) => Owners.TryGetValue(hop.Address, out var host) ? host : null;

    public bool IsOwnerLive(Hop hop) => GetOwnerState(hop) == PeerState.Live;

    /// <summary>
    /// Returns whether to probe only some next hops. A host that is starting or disconnected sees no agents, so this
    /// also applies if most of its many peers are absent from the cluster.
    /// </summary>
    public bool RequiresBoundedProbing()
    {
        if (HasAgents)
            return true;
        var states = Hops.DistinctBy(GetPeerKey).Select(GetOwnerState).ToList();
        var absent = states.Count(state => state == PeerState.Stale);
        return absent >= MinPeersWithAgents && absent * 2 > states.Count;
    }

    /// <summary>
    /// Returns the next hops to monitor continuously. The hosts on each link and address family form a ring, ordered by
    /// ID. In both directions, the selection ends at the first working host, which monitors those beyond it.
    /// </summary>
    public HashSet<Hop> GetRingNeighbours(HostId self)
    {
        var neighbours = new HashSet<Hop>();
        foreach (var segment in Hops.GroupBy(hop => (hop.Link, hop.Address.Family)))
        {
            var ring = segment
                .GroupBy(GetOwner)
                .Where(host => host.Key is not null)
                .OrderBy(host => (host.Key!.Value.CompareTo(self) < 0, host.Key.Value))
                .ToList();
            AddNearest(ring, neighbours);
            ring.Reverse();
            AddNearest(ring, neighbours);
        }

        return neighbours;
    }

    private void AddNearest(List<IGrouping<HostId?, Hop>> hosts, HashSet<Hop> neighbours)
    {
        var (dead, absent) = (0, 0);
        foreach (var hops in hosts)
        {
            var isDead = hops.All(Dead.Contains);
            if (!isDead || ++dead <= MaxHostsPerSide)
                neighbours.UnionWith(hops);
            if (!isDead && (hops.Any(IsOwnerLive) || ++absent == MaxHostsPerSide))
                return;
        }
    }

    private PeerState GetOwnerState(Hop hop) =>
        GetOwner(hop) is { } host && Peers.TryGetValue(host, out var health) ? health.State : PeerState.Stale;

    private (HostId? Host, Ip? Address) GetPeerKey(Hop hop) =>
        GetOwner(hop) is { } host ? (host, null) : (null, hop.Address);
}
