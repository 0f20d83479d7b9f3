using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Finds the networks in an outdated registry journal whose tombstones have aged out of the hosts' catalogues.
/// </summary>
/// <remarks>
/// A catalogue lists the latest removals without a gap. If the journal knows the oldest of them, it has missed none
/// that the catalogue omits, and absence proves nothing. This protects the recent networks of a nearly complete
/// journal, such as a voter's. Otherwise the hosts are the evidence: a host drops a network only after seeing its
/// removal.
/// </remarks>
internal static class MissedRemovals
{
    /// <summary>Call before the hosts' tombstones are applied to the draft.</summary>
    public static List<NetworkId> Find(MergeDraft draft, List<NetworkEvidence> evidence)
    {
        if (!draft.State.IsInRecovery) // Only a full recovery has every host's report.
            return [];
        var newest = draft
            .Reports.Values.Where(r => !draft.IsForeign(r))
            .Select(r => r.Catalogue)
            .MaxBy(c => (c.Term, c.Version));
        if (newest is null || newest.Tombstones.Networks.Count < RegistryState.MaxPublishedRemovals)
            return [];
        var removals = newest.Tombstones.Networks.Values.ToList();
        var oldest = removals.Min(t => t.At);
        if (removals.Exists(t => t.At == oldest && draft.State.RemovedNetworks.Contains(t.Network)))
            return [];

        var reported = evidence.Where(e => e.Report is not null).ToLookup(e => Resolve(e.Network));
        var unlisted = draft.Catalogues.SelectMany(c => c.Conflicts).Select(c => Resolve(c.Network)).ToHashSet();
        return
        [
            .. evidence
                .Where(own => own.Report is null && !unlisted.Contains(Resolve(own.Network)))
                .Where(own => reported[Resolve(own.Network)].All(e => IsSuperseded(e, newest, oldest)))
                .Select(own => own.Network),
        ];

        NetworkId Resolve(NetworkId network) => newest.Tombstones.Resolve(draft.Resolve(network));
    }

    /// <summary>
    /// Returns whether a host that has been away since an earlier term lists an idle network whose name or subnet a
    /// later registry has given to another network.
    /// </summary>
    private static bool IsSuperseded(NetworkEvidence source, Catalogue newest, DateTimeOffset oldestRemoval) =>
        source.Report!.Catalogue.Cluster == newest.Cluster
        && source.Report.Catalogue.Term is > 0 and var term
        && term < newest.Term
        && !source.InUse.Any()
        && source.Spec is { } spec
        && source.Created <= oldestRemoval
        && newest.Networks.Values.Any(live =>
            live.Spec.Name == spec.Name
            || live.Spec.Subnets.Any(s => spec.Subnets.Any(old => old.Prefix.Overlaps(s.Prefix)))
        );
}
