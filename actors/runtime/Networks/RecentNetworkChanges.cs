using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Records network creations and removals that the cluster's network list (catalogue) may not show yet, so that a stale
/// list cannot undo them. Survives restarts of <see cref="NetworksActor"/>, which would otherwise treat a newly created
/// network as removed.
/// </summary>
internal sealed class RecentNetworkChanges
{
    private readonly HashSet<NetworkId> _removed = [];

    /// <summary>Networks that were removed, and that the newest catalogue still has.</summary>
    private readonly HashSet<NetworkId> _stillListed = [];

    /// <summary>Newly created networks, each with the first catalogue version that will list it.</summary>
    public Dictionary<NetworkId, long> Granted { get; } = [];

    /// <summary>Whether this host is leaving or has left the cluster.</summary>
    public bool IsLeaving { get; set; }

    public bool IsRemoved(NetworkId network) => _removed.Contains(network);

    /// <summary>Hides a removed network immediately, so that the caller who removed it no longer sees it.</summary>
    public void Remove(NetworkId network, Latest<Catalogue> published)
    {
        _removed.Add(network);
        _stillListed.Add(network);
        published.Current = ExcludeRemoved(published.Current);
    }

    /// <summary>Filters removed networks out of a catalogue that may have been sent before their removal.</summary>
    public Catalogue Filter(Catalogue catalogue)
    {
        _stillListed.RemoveWhere(n => !catalogue.Networks.ContainsKey(n));
        return ExcludeRemoved(catalogue);
    }

    /// <summary>
    /// Returns the networks to recheck: all on the first update, then only changed ones, since every block assignment
    /// causes an update. Newly created networks are included because they may already have been removed again.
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

    private Catalogue ExcludeRemoved(Catalogue catalogue) =>
        _stillListed.Any(catalogue.Networks.ContainsKey)
            ? catalogue with
            {
                Networks = _stillListed.Aggregate(catalogue.Networks, (networks, removed) => networks.Remove(removed)),
            }
            : catalogue;
}
