namespace IpvlanActors.Runtime.State;

/// <summary>
/// Tells in constant time whether a host is reachable or dead. Each set is rebuilt by the first query after its inputs
/// have changed. Thread-safe.
/// </summary>
internal sealed class HostLiveness
{
    private volatile ReachableHosts? _reachable;
    private volatile DeadHosts? _dead;

    public bool IsReachable(HostId host, ClusterReadModel cluster)
    {
        var cached = _reachable;
        if (cached is null || !ReferenceEquals(cached.Cluster, cluster))
            _reachable = cached = new(cluster, [.. cluster.Members.Where(m => m.Reachable).Select(m => m.Host)]);
        return cached.Hosts.Contains(host);
    }

    /// <summary>Returns whether the host has next hops, and all of them are dead.</summary>
    /// <param name="owners">The host of each next hop's address.</param>
    public bool IsDead(
        HostId host,
        ImmutableHashSet<Hop> hops,
        ImmutableHashSet<Hop> dead,
        ImmutableDictionary<Ip, HostId> owners
    )
    {
        if (dead.IsEmpty)
            return false;
        var cached = _dead;
        if (cached is null || cached.Hops != hops || cached.Dead != dead || cached.Owners != owners)
            _dead = cached = FindDeadHosts(hops, dead, owners);
        return cached.Hosts.Contains(host);
    }

    private static DeadHosts FindDeadHosts(
        ImmutableHashSet<Hop> hops,
        ImmutableHashSet<Hop> dead,
        ImmutableDictionary<Ip, HostId> owners
    )
    {
        return new(hops, dead, owners, [.. GetOwners(dead).Except(GetOwners(hops.Except(dead)))]);

        IEnumerable<HostId> GetOwners(IEnumerable<Hop> some) =>
            some.Where(hop => owners.ContainsKey(hop.Address)).Select(hop => owners[hop.Address]);
    }

    private sealed record ReachableHosts(ClusterReadModel Cluster, HashSet<HostId?> Hosts);

    private sealed record DeadHosts(
        ImmutableHashSet<Hop> Hops,
        ImmutableHashSet<Hop> Dead,
        ImmutableDictionary<Ip, HostId> Owners,
        HashSet<HostId> Hosts
    );
}
