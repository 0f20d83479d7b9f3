namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Records network creations and removals that the cluster's network list (catalogue) may not show yet, so that a stale
/// list cannot undo them. Survives restarts of <see cref="NetworksActor"/>, which would otherwise treat a newly created
/// network as removed.
/// </summary>
internal sealed class RecentNetworkChanges
{
    private readonly HashSet<NetworkId> _removed = [];

    /// <summary>Removed networks that still appear in the latest network list from the registry.</summary>
    private readonly HashSet<NetworkId> _stillListed = [];

    /// <summary>New networks, each with the first version of the cluster's network list to include it.</summary>
    public Dictionary<NetworkId, long> Granted { get; } = [];

    /// <summary>Whether this host is leaving or has left the cluster.</summary>
    public bool IsLeaving { get; set; }

    public bool IsRemoved(NetworkId network) => _removed.Contains(network);

    /// <summary>Hides a removed network immediately, so that the caller who removed it no longer sees it.</summary>
    public Catalogue Remove(NetworkId network, Catalogue published)
    {
        _removed.Add(network);
        _stillListed.Add(network);
        return published.Without(_stillListed);
    }

    /// <summary>Hides removed networks in the registry's network list, which may predate their removal.</summary>
    public Catalogue Filter(Catalogue catalogue)
    {
        _stillListed.RemoveWhere(n => !catalogue.Networks.ContainsKey(n));
        return catalogue.Without(_stillListed);
    }

    /// <summary>
    /// Returns the networks to recheck after an update from the registry. Updates are frequent, so normally these are
    /// only the changed networks and the new ones, which may already be removed. All local networks are added on the
    /// first update, and when the cluster ID or its conflicts change.
    /// </summary>
    public List<NetworkId> GetNetworksToCheck(Catalogue previous, Catalogue next, IEnumerable<NetworkId> local)
    {
        var changed = next.Networks.ChangedSince(previous.Networks).Union(Granted.Keys);
        var isFirst =
            ReferenceEquals(previous, Catalogue.Empty)
            || previous.Cluster != next.Cluster
            || !previous.Conflicts.SequenceEqual(next.Conflicts);
        return [.. isFirst ? changed.Union(local) : changed];
    }
}
