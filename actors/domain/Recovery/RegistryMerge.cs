using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Merges the state that hosts report into the registry. Every kind of recovery uses this one pure function: a restored
/// backup, lost data, a database failover, a registry takeover and a cluster merge. See actors/design/recovery.md.
/// </summary>
public static class RegistryMerge
{
    /// <param name="reports">The current report of any number of hosts. Order and repetition do not matter.</param>
    public static MergeResult Run(
        Stamp now,
        RegistrySnapshot registry,
        IEnumerable<HostReport> reports,
        MergeContext context
    )
    {
        var draft = new MergeDraft(now, registry, reports);
        if (!draft.State.IsInRecovery && draft.Reports.Values.FirstOrDefault(r => IsAhead(r, draft)) is { } ahead)
        {
            // Host state collected while the registry was still assigning blocks is incomplete, so collect it again.
            draft.Emit(
                new RegistryDoubted(
                    now,
                    $"host {draft.GetHostName(ahead.Host)} knows of changes that its journal lacks",
                    registry.Version
                )
            );
            return draft.ToResult([.. draft.State.Hosts.Keys]);
        }

        HostMerge.MergeHosts(draft, context);
        if (draft.State.IsInRecovery && HostMerge.GetMissingHosts(draft, context) is { IsEmpty: false } missing)
            return draft.ToResult(missing);

        HostMerge.FindSuccessors(draft, context);
        MergeRevocations(draft);
        MergeCredentials(draft);
        PolicyMerge.Run(draft);
        NetworkMerge.Run(draft);
        foreach (var lost in draft.Successors.Keys)
            draft.Emit(new HostForgotten(now, lost));
        RecordMergedClusters(draft);
        ImmutableArray<Conflict> conflicts =
        [
            .. draft.Conflicts.OrderBy(c => (c.Kind, c.Network)).ThenBy(c => c.Text, StringComparer.Ordinal),
        ];
        if (!conflicts.SequenceEqual(draft.State.Conflicts))
            draft.Emit(new ConflictsChanged(now, conflicts));
        RaiseVersion(draft);
        return draft.ToResult([]);
    }

    /// <summary>Returns whether a host of this cluster knows of changes that the registry's journal has lost.</summary>
    private static bool IsAhead(HostReport report, MergeDraft draft)
    {
        var (catalogue, state) = (report.Catalogue, draft.State);
        return !draft.IsForeign(report)
            && (
                catalogue.Version > draft.Registry.Version
                || catalogue.Hosts.Keys.Any(h =>
                    !state.Hosts.ContainsKey(h) && !state.Tombstones.HostRemovals.ContainsKey(h)
                )
                || catalogue.Networks.Any(n => n.Value.Granted?.Any(g => IsUnknown(n.Key, g.Key, g.Value)) == true)
                || report.Holdings.Any(n =>
                    n.Value.Spec is not null && IsUnknown(n.Key, report.Host, n.Value.LastEpoch)
                )
            );

        bool IsUnknown(NetworkId network, HostId host, long epoch) =>
            draft.Registry.Networks.TryGetValue(draft.Resolve(network), out var journal)
                ? epoch > journal.State.Granted.GetValueOrDefault(host)
                : !state.RemovedNetworks.Contains(draft.Resolve(network));
    }

    private static void MergeRevocations(MergeDraft draft)
    {
        var lifted = draft.Catalogues.SelectMany(c => c.Tombstones.All).OfType<LiftedRevocation>().Distinct();
        foreach (var tombstone in lifted.OrderBy(t => t.Holder, StringComparer.Ordinal).ThenBy(t => t.RevokedAt))
        {
            if (draft.State.Revoked.TryGetValue(tombstone.Holder, out var since) && since.At == tombstone.RevokedAt)
                draft.Emit(new AccessAllowed(draft.Now, tombstone.Holder));
            draft.Record(tombstone);
        }

        var revoked = draft.Catalogues.SelectMany(c => c.Revoked);
        foreach (
            var (holder, since) in revoked.OrderBy(r => r.Key, StringComparer.Ordinal).ThenByDescending(r => r.Value.At)
        )
        {
            var isLifted = draft.State.Tombstones.All.Contains(new LiftedRevocation(holder, since.At));
            if (!isLifted && !draft.State.Revoked.ContainsKey(holder))
                draft.Emit(new AccessRevoked(since, holder));
        }
    }

    /// <summary>Skips the credentials of other clusters, whose CA may differ.</summary>
    private static void MergeCredentials(MergeDraft draft)
    {
        var lost = draft
            .Reports.Values.Where(r => !draft.IsForeign(r))
            .SelectMany(r => r.Catalogue.Credentials.Values)
            .Where(c =>
                !draft.State.Credentials.ContainsKey(c.Fingerprint) && !CredentialRules.IsObsolete(c, draft.Now.At)
            )
            .DistinctBy(c => c.Fingerprint);
        foreach (var credential in lost.OrderBy(c => c.Fingerprint, StringComparer.Ordinal))
            draft.Emit(credential);
    }

    private static void RecordMergedClusters(MergeDraft draft)
    {
        var clusters = draft.Catalogues.SelectMany(c =>
            c.Tombstones.All.OfType<MergedCluster>().Select(m => m.Cluster).Append(c.Cluster)
        );
        foreach (var cluster in clusters.Except([default, draft.State.Cluster]).Order())
            draft.Record(new MergedCluster(cluster));
    }

    /// <summary>
    /// Raises the registry's state version to the highest that any host has seen, because hosts ignore older versions.
    /// Hosts without a cluster ID count even if they come from another cluster, as they compare only versions.
    /// </summary>
    private static void RaiseVersion(MergeDraft draft)
    {
        var seen = draft
            .Reports.Values.Where(r => r.Catalogue.Cluster == default || !draft.IsForeign(r))
            .Select(r => r.Catalogue.Version);
        var gap = Math.Max(0, seen.Append(draft.State.Adopted ?? 0).Max() - draft.Registry.Version);
        if (draft.State.IsInRecovery)
            draft.Emit(new RegistryTrusted(draft.Now, gap));
        else if (gap > 0)
            draft.Emit(new VersionsSkipped(draft.Now, gap));
    }
}
