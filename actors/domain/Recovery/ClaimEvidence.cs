using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Determines which address block assignments in a network are still valid when the registry is recovered.
/// </summary>
/// <param name="registered">The network as the registry recorded it before the recovery.</param>
internal sealed class ClaimEvidence(MergeDraft draft, CatalogueEntry registered, List<NetworkEvidence> sources)
{
    private readonly ILookup<HostId, Holding> _holdings = sources
        .Where(s => s.Holding is not null)
        .ToLookup(s => s.Report!.Host, s => s.Holding!);

    /// <summary>False while the registry may have lost events and is being rebuilt from all hosts' state.</summary>
    private bool IsRegistryTrusted => !draft.State.IsInRecovery;

    public IEnumerable<HostClaim> GetValidClaims()
    {
        var held =
            from source in sources
            from claim in source.Holding?.Claims ?? PrefixMap<long>.Empty
            let hostClaim = new HostClaim(claim.Key, source.Report!.Host, claim.Value)
            where !IsRegistryTrusted || draft.IsForeign(source.Report!) || !HasEnded(registered, hostClaim)
            select hostClaim;
        var listed = sources
            .SelectMany(s => GetListedClaims(s.Entry).Select(c => (Claim: c, Cluster: GetCluster(s))))
            .Distinct();
        return held.Concat(listed.Where(l => IsValid(l.Claim, l.Cluster)).Select(l => l.Claim));
    }

    /// <summary>
    /// Returns, for each host, the sequence number (epoch) of its latest known address block assignment.
    /// </summary>
    public IEnumerable<(HostId Host, long Epoch)> GetHighestEpochs() =>
        sources.SelectMany(GetEpochs).GroupBy(e => e.Host, e => e.Epoch).Select(g => (g.Key, g.Max())).Order();

    public long GetLastEpoch() =>
        sources
            .SelectMany(s => (s.Holding?.Lent.Values ?? []).Append(s.Entry?.LastEpoch ?? 0))
            .Concat(GetHighestEpochs().Select(e => e.Epoch))
            .Max();

    /// <summary>
    /// Returns whether a block's owner knows that one of its addresses is lent to another host, and so will not use it.
    /// </summary>
    public bool OwnerKnowsLoan(HostClaim owner, HostClaim loan)
    {
        if (IsRegistryTrusted && Lists(registered, owner) && Lists(registered, loan))
            return true;
        if (!draft.Reports.ContainsKey(owner.Host))
        {
            return sources.Exists(s =>
                s.Report is not null
                && s.Entry is { } entry
                && (!IsRegistryTrusted || !Lists(registered, owner))
                && Lists(entry, owner)
                && Lists(entry, loan)
            );
        }

        // If the owner has yet to restore the block from the registry, it will learn of the lent addresses then.
        return Holds(owner)
            ? _holdings[owner.Host].Any(h => h.Lent.ContainsKey(loan.Block))
            : !IsRegistryTrusted || !Lists(registered, owner);
    }

    /// <summary>
    /// Returns whether the host has learned of an ownership conflict over the block and stopped allocating from it.
    /// </summary>
    public bool HasAcknowledged(HostId host, Prefix block, Contest contest) =>
        sources.Exists(s =>
            s.Report?.Host == host
            && !draft.IsForeign(s.Report)
            && contest.Equals(s.Entry?.Contested.GetValueOrDefault(block))
        );

    private bool IsValid(HostClaim claim, Guid cluster)
    {
        if (
            registered.Blocks.GetValueOrDefault(claim.Block) == new BlockOwner(claim.Host, claim.Epoch, IsOffered: true)
        )
        {
            return false; // The block's owner has not yet agreed to lend this address.
        }

        if (IsRegistryTrusted && registered.CoversEpoch(claim.Host, claim.Epoch))
            return Lists(registered, claim);

        // A catalogue of journal format 1 or 2 lacks each host's epoch. A block missing from it therefore counts as
        // released only once its owner has reported too.
        return !sources.Exists(s =>
            s.Entry is { } entry
            && GetCluster(s) == cluster
            && (entry.Granted is not null || draft.Reports.ContainsKey(claim.Host))
            && HasEnded(entry, claim)
        );
    }

    private bool Holds(HostClaim claim) => _holdings[claim.Host].Any(h => h.Claims.ContainsKey(claim.Block));

    private Guid GetCluster(NetworkEvidence source) =>
        source.Report is { } report && draft.IsForeign(report) ? report.Catalogue.Cluster : draft.State.Cluster;

    private static IEnumerable<(HostId Host, long Epoch)> GetEpochs(NetworkEvidence source)
    {
        var epochs = source.Entry?.Granted?.Select(g => (g.Key, g.Value))
            ?? GetListedClaims(source.Entry).Select(c => (c.Host, c.Epoch));
        return source is { Report: { } report, Holding: { } holding }
            ? epochs.Append((report.Host, holding.LastEpoch))
            : epochs;
    }

    private static IEnumerable<HostClaim> GetListedClaims(CatalogueEntry? entry) =>
        entry is null
            ? []
            : entry
                .Blocks.Select(b => new HostClaim(b.Key, b.Value.Host, b.Value.Epoch))
                .Concat(entry.Contested.Values.SelectMany(c => c.Claims));

    private static bool HasEnded(CatalogueEntry entry, HostClaim claim) =>
        entry.CoversEpoch(claim.Host, claim.Epoch) && !Lists(entry, claim);

    private static bool Lists(CatalogueEntry entry, HostClaim claim) =>
        entry.Blocks.GetValueOrDefault(claim.Block).Host == claim.Host
        || entry
            .Contested.FindLongestMatch(claim.Block)
            ?.Value.Claims.Any(c => c.Block == claim.Block && c.Host == claim.Host) == true;
}
