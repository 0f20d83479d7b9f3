using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>The host's side of recovery: detects that the registry lacks something that this host knows.</summary>
public static class CatalogueCheck
{
    /// <summary>
    /// Returns whether a newly received copy of the registry's state can safely replace this host's copy. It must come
    /// from the same cluster and omit only what was explicitly removed. Otherwise the host must first send its own
    /// state to the registry.
    /// </summary>
    public static bool CanReplace(Catalogue current, Catalogue next, HostView view)
    {
        if (current.Version == 0)
            return view.Networks.Keys.All(n => next.Networks.ContainsKey(n) || next.HasRemoved(n));
        return current.Cluster == next.Cluster
            && current.Revoked.All(r =>
                next.Revoked.ContainsKey(r.Key) || next.Tombstones.All.Contains(new LiftedRevocation(r.Key, r.Value.At))
            )
            && next.Hosts.ChangedSince(current.Hosts)
                .All(h =>
                    next.Hosts.ContainsKey(h)
                        ? !IsSuccessor(h, current, next, view)
                        : next.Tombstones.HostRemovals.ContainsKey(h)
                )
            && next.Networks.ChangedSince(current.Networks).All(n => IsPreserved(n, current, next));
    }

    /// <summary>
    /// Re-keys each network that has several IDs (after a merge or recovery) to the ID that this host already uses in
    /// its journal and link aliases.
    /// </summary>
    public static Catalogue Localize(Catalogue catalogue, HostView view, ILookup<NetworkId, Ip> unjournaled)
    {
        var networks = catalogue.Networks;
        var local = catalogue.Tombstones.Aliases.Keys.Where(a =>
            view.Networks.ContainsKey(a) || unjournaled.Contains(a)
        );
        foreach (var alias in local.OrderByDescending(a => (view.Networks.ContainsKey(a), a)))
        {
            var id = catalogue.Tombstones.Resolve(alias);
            if (!view.Networks.ContainsKey(id) && networks.TryGetValue(id, out var entry))
                networks = networks.Remove(id).SetItem(alias, entry);
        }

        return ReferenceEquals(networks, catalogue.Networks) ? catalogue : catalogue with { Networks = networks };
    }

    /// <summary>
    /// Returns container addresses that the journal lacks. Checks every ID of the network, as a merged one has several.
    /// </summary>
    public static IEnumerable<Ip> GetUnjournaled(
        Catalogue catalogue,
        NetworkId network,
        ILookup<NetworkId, Ip> unjournaled
    ) => unjournaled.Count == 0 ? [] : catalogue.GetIds(network).SelectMany(id => unjournaled[id]);

    /// <summary>Returns the networks whose local state is missing from, or contradicts, the registry's state.</summary>
    public static IEnumerable<NetworkId> FindInconsistentNetworks(
        Catalogue catalogue,
        HostView view,
        ILookup<NetworkId, Ip> unjournaled
    )
    {
        if (!catalogue.RecordsRemovals || view.Host.Id is not { } self)
            return [];
        var journaled = view.Networks.Where(n => !IsConsistent(catalogue, self, n.Value)).Select(n => n.Key);
        return catalogue.Hosts.Count > 1
            ? journaled.Union(
                unjournaled.Where(n => n.Any(a => !IsProtected(n.Key, Prefix.Single(a)))).Select(n => n.Key)
            )
            : journaled;

        bool IsProtected(NetworkId network, Prefix address) =>
            catalogue.Networks.GetValueOrDefault(catalogue.GetKey(network))?.FindOwner(address)?.Host == self;
    }

    private static bool IsConsistent(Catalogue catalogue, HostId self, HostNetworkState network)
    {
        if (!catalogue.Networks.TryGetValue(network.Network, out var entry))
        {
            return IsInConflict(catalogue, network.Network)
                || (catalogue.HasRemoved(network.Network) && network.Blocks.Values.All(b => b.Used.IsEmpty));
        }

        return entry.CoversEpoch(self, network.LastEpoch)
            && !IsOutdated(entry, network.Spec!)
            && !network.Blocks.Any(b =>
                !b.Value.Used.IsEmpty
                && BlockCheck.GetLoans(entry, b.Key, self).Any(l => b.Value.Used.ContainsKey(l.Key.First))
            );
    }

    /// <summary>
    /// Returns whether the ID is another identity of this machine. A wiped machine gets a new host ID, and restoring a
    /// backup brings back the old one. The registry lists its blocks under the new ID until the next recovery.
    /// </summary>
    private static bool IsSuccessor(HostId host, Catalogue current, Catalogue next, HostView view) =>
        !current.Hosts.ContainsKey(host)
        && view.Host.Id is { } self
        && current.Hosts.GetValueOrDefault(self)?.Name == next.Hosts[host].Name;

    private static bool IsPreserved(NetworkId network, Catalogue current, Catalogue next)
    {
        if (!next.Networks.TryGetValue(next.GetKey(network), out var entry))
            return next.Tombstones.IsRemoved(network) || IsInConflict(next, network);
        if (current.Networks.GetValueOrDefault(network) is { } known && IsOutdated(entry, known.Spec))
            return false;
        return current.Networks.GetValueOrDefault(network)?.Granted is not { } before
            || entry.Granted?.ChangedSince(before).All(h => entry.CoversEpoch(h, before.GetValueOrDefault(h))) != false;
    }

    /// <summary>Returns whether the registry lacks a network update.</summary>
    private static bool IsOutdated(CatalogueEntry entry, NetworkSpec known) =>
        entry.Spec.Revision < known.Revision || known.IsNewerThan(entry.Spec);

    private static bool IsInConflict(Catalogue catalogue, NetworkId network) =>
        catalogue.Conflicts.Any(c =>
            c.Kind == ConflictKind.Network && c.Network == catalogue.Tombstones.Resolve(network)
        );
}
