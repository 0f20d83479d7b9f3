using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Rebuilds the registry's network list during recovery. Drops networks that are recorded as removed, imports the rest,
/// and combines identical ones.
/// </summary>
internal static class NetworkMerge
{
    public static void Run(MergeDraft draft)
    {
        var evidence = NetworkEvidence.Collect(draft).ToList();
        var missed = MissedRemovals.Find(draft, evidence);
        ApplyTombstones(draft);
        foreach (var id in missed.Where(id => Exists(draft, id))) // Last, so that 'network recover' can undo it.
            Retire(draft, id, draft.Now.At);
        CreateRecovered(draft);
        RevisionMerge.Run(draft, evidence); // An update may have freed the subnet of a network that is imported next.

        // Import networks that are in use first: if two conflict, only the one imported first is published to hosts.
        var unlisted = evidence
            .Where(e => e.Spec is not null)
            .GroupBy(e => draft.Resolve(e.Network))
            .Where(n => !draft.State.Networks.ContainsKey(n.Key) || !Exists(draft, n.Key))
            .Where(n => Exists(draft, n.Key) || !draft.State.RemovedNetworks.Contains(n.Key))
            .OrderByDescending(n => n.Any(e => e.InUse.Any()))
            .ThenBy(n => n.Key)
            .ToList();
        foreach (var network in unlisted)
            Import(draft, network.Key, [.. network.OrderByDescending(e => (e.Spec!.Term, e.Spec.Revision))], evidence);
        RevisionMerge.Run(draft, evidence);

        foreach (var network in evidence.GroupBy(e => draft.Resolve(e.Network)).OrderBy(n => n.Key))
        {
            if (!Exists(draft, network.Key))
                continue;
            new OwnershipMerge(draft, network.Key, [.. network]).Run();
            CooldownMerge.Run(draft, network.Key, [.. network]);
        }

        ReportOrphans(draft, evidence);
    }

    private static bool Exists(MergeDraft draft, NetworkId network) => draft.Registry.Journal(network).State.Exists;

    private static void ApplyTombstones(MergeDraft draft)
    {
        var tombstones = draft.Catalogues.SelectMany(c => c.Tombstones.All).Distinct().ToList();
        foreach (var replaced in tombstones.OfType<ReplacedNetwork>().OrderBy(t => (t.Network, t.By)))
            draft.Record(replaced);

        var removals = tombstones.OfType<RemovedNetwork>().OrderBy(t => (t.At, t.Network)).ToList();
        var removed = removals.ToLookup(t => t.Network);
        foreach (var (id, journal) in draft.Registry.Networks.Where(n => n.Value.State.Spec is not null))
        {
            if (removed.Contains(id) || journal.State.Removed || draft.Resolve(id) != id)
                Retire(draft, id, removed[id].FirstOrDefault()?.At ?? draft.Now.At);
        }

        foreach (var removal in removals.Where(t => !draft.State.RemovedNetworks.Contains(t.Network)))
        {
            if (draft.State.Networks.ContainsKey(removal.Network))
                draft.Emit(new NetworkNameFreed(draft.Now, removal.Network, 0));
            draft.Record(removal);
        }
    }

    private static void Retire(MergeDraft draft, NetworkId id, DateTimeOffset removedAt)
    {
        var state = draft.Registry.Journal(id).State;
        foreach (var loan in state.Loans.Values)
            draft.Emit(id, new AddressReturned(draft.Now, loan.Address, loan.Epoch));
        foreach (var (block, owner) in state.Blocks)
            draft.Emit(id, new BlockReleased(draft.Now, block, owner.Epoch));
        if (state.Exists)
            draft.Emit(id, new NetworkRemoved(draft.Now));

        var events = draft.Registry.Journal(id).Events;
        if (draft.State.Networks.ContainsKey(id))
        {
            draft.Emit(new NetworkNameFreed(new(removedAt, draft.Now.Host) { Asker = draft.Now.Asker }, id, events));
            return;
        }

        draft.Emit(new VersionsSkipped(draft.Now, events));
        draft.Emit(new TombstoneRecorded(draft.Now, RemovedNetwork.Create(id, state.Spec!, removedAt)));
    }

    /// <summary>
    /// Emits the creation event of each removed network that <see cref="RecoverNetwork"/> is restoring.
    /// </summary>
    private static void CreateRecovered(MergeDraft draft)
    {
        foreach (var id in draft.State.Tombstones.Aliases.Values.Order())
        {
            if (draft.State.Networks.TryGetValue(id, out var spec) && !Exists(draft, id))
                draft.Emit(id, new NetworkCreated(draft.Now, id, spec));
        }
    }

    private static void Import(MergeDraft draft, NetworkId id, List<NetworkEvidence> sources, List<NetworkEvidence> all)
    {
        var spec = draft.Registry.Journal(id).State.Spec ?? sources[0].Spec!;
        if (
            FindCounterpart(draft.State, spec) is { } existingId
            && existingId != id
            && CanUnify(draft, sources, existingId, all)
        )
        {
            draft.Record(new ReplacedNetwork(id, existingId));
            if (Exists(draft, id))
                Retire(draft, id, draft.Now.At);
            return;
        }

        if (!Exists(draft, id))
        {
            draft.Emit(
                id,
                new NetworkCreated(new(sources[0].Created, draft.Now.Host) { Asker = draft.Now.Asker }, id, spec)
            );
        }

        if (draft.State.Networks.ContainsKey(id))
            return;
        if (ConflictTexts.FindNetworkConflict(draft.State, id, spec) is { } conflict)
            draft.Conflicts.Add(conflict);
        else
            draft.Emit(new NetworkNameReserved(draft.Now, id, spec));
    }

    /// <summary>
    /// Finds the network of the same name. A generated name identifies nothing, so its subnet counts, or without one
    /// the parent on which it leases addresses.
    /// </summary>
    private static NetworkId? FindCounterpart(RegistryState state, NetworkSpec spec)
    {
        var namesake = state.FindByName(spec.Name);
        if (namesake is not null || !DockerOrigin.IsGenerated(spec.Name))
            return namesake;
        if (spec.Subnets is [var first, ..] && state.FindOverlappingSubnet(first.Prefix) is { } overlap)
            return state.FindByName(overlap.Network.Name);
        return state
            .Networks.Where(n => NetworkEquivalence.IsIdentifiedByParent(n.Value))
            .Where(n => !NetworkDifferences.Between(spec, n.Value).Any())
            .Select(n => (NetworkId?)n.Key)
            .Min();
    }

    /// <summary>
    /// Returns whether two networks can be combined into one that has both IDs. Each host keeps the
    /// ID it knows, so no host may know both. The networks must therefore come from different clusters and must not
    /// already be recorded as conflicting.
    /// </summary>
    private static bool CanUnify(
        MergeDraft draft,
        List<NetworkEvidence> sources,
        NetworkId existingId,
        List<NetworkEvidence> all
    )
    {
        var reports = sources
            .Concat(all.Where(e => draft.Resolve(e.Network) == existingId))
            .Select(e => e.Report)
            .OfType<HostReport>()
            .ToList();
        var conflicts = draft.Catalogues.SelectMany(c => c.Conflicts).Concat(draft.State.Conflicts);
        return Exists(draft, existingId)
            && !conflicts.Any(c => c.Kind == ConflictKind.Network && c.Network == draft.Resolve(sources[0].Network))
            && !NetworkDifferences.Between(sources[0].Spec!, draft.State.Networks[existingId]).Any()
            && reports.Exists(draft.IsForeign)
            && reports.DistinctBy(r => r.Host).Count() == reports.Count;
    }

    /// <summary>
    /// Records a conflict for each host that still has containers in a removed network, to protect their addresses.
    /// </summary>
    private static void ReportOrphans(MergeDraft draft, List<NetworkEvidence> evidence)
    {
        var orphans = draft
            .State.Conflicts.Where(c =>
                c is { Kind: ConflictKind.Orphan, Hosts: [var host] }
                && draft.State.Hosts.ContainsKey(host)
                && !draft.Successors.ContainsKey(host)
                && !draft.Reports.ContainsKey(host)
            )
            .ToList();
        foreach (var source in evidence.Where(e => e.Report is not null && !Exists(draft, draft.Resolve(e.Network))))
        {
            var (id, host) = (draft.Resolve(source.Network), source.Report!.Host);
            if (source.Spec is { } spec) // Publish the network's removal again, in case its record has expired.
                draft.Record(RemovedNetwork.Create(id, spec, draft.Now.At));
            if (source.InUse.Any() && !draft.Successors.ContainsKey(host))
                orphans.Add(ConflictTexts.Orphan(draft, source.Network, host, [.. source.InUse.Order()]));
        }

        draft.Conflicts.AddRange(orphans);
    }
}

/// <summary>A network's state as known to one source during recovery: a host or the registry's journal.</summary>
/// <param name="Report">Null if the source is the registry's own journal.</param>
/// <param name="Entry">The network's entry in the source's copy of the registry state, or null.</param>
/// <param name="Holding">The reporting host's own blocks and addresses, or null.</param>
internal sealed record NetworkEvidence(NetworkId Network, HostReport? Report, CatalogueEntry? Entry, Holding? Holding)
{
    /// <summary>The source's newest definition. A host's cached catalogue can lag behind its journal.</summary>
    public NetworkSpec? Spec =>
        Entry is null || Holding?.Spec?.IsNewerThan(Entry.Spec) == true ? Holding?.Spec : Entry.Spec;

    public DateTimeOffset Created => Entry?.Created ?? Holding!.Created;

    public IEnumerable<Ip> InUse => Holding is null ? [] : Holding.Used.Concat(Holding.Unjournaled);

    public static IEnumerable<NetworkEvidence> Collect(MergeDraft draft)
    {
        foreach (var (id, journal) in draft.Registry.Networks.Where(n => n.Value.State.Exists))
            yield return new(id, null, journal.State.ToEntry(), null);
        foreach (var report in draft.Reports.Values)
        {
            var listed = report.Catalogue.Networks;
            foreach (var id in listed.Keys.Union(report.Holdings.Keys))
                yield return new(id, report, listed.GetValueOrDefault(id), report.Holdings.GetValueOrDefault(id));
        }
    }
}
