using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>Merges the lists of hosts, and finds machines that returned under a new identity.</summary>
internal static class HostMerge
{
    /// <summary>
    /// Merges all copies of the cluster's host list. A removed host is kept only if it registered again afterwards.
    /// A retirement also applies to a host that is present, which was on the other side of a split.
    /// </summary>
    public static void MergeHosts(MergeDraft draft, MergeContext context)
    {
        var sources = draft
            .Catalogues.Select(c => (c.Hosts, Removals: c.Tombstones.HostRemovals))
            .Prepend((draft.State.Hosts, Removals: draft.State.Tombstones.HostRemovals))
            .ToList();
        var retired = new List<HostId>();
        var own = draft.Reports.Values.Where(r => !draft.IsForeign(r)).Select(r => r.Catalogue).ToList();
        foreach (var host in sources.SelectMany(s => s.Hosts.Keys.Concat(s.Removals.Keys)).Distinct().Order())
        {
            var removals = sources.Max(s => s.Removals.GetValueOrDefault(host));
            var listed = sources
                .Where(s => s.Removals.GetValueOrDefault(host) == removals)
                .Select(s => s.Hosts.GetValueOrDefault(host))
                .OfType<KnownHost>()
                .MaxBy(h => h.Incarnation);
            var known = draft.State.Hosts.GetValueOrDefault(host);
            var isPresent = draft.Reports.ContainsKey(host) || context.Reachable.Contains(host);
            var isRetired = listed is null && host != draft.Now.Host && own.Exists(c => c.HasRetired(host));
            if (listed is not null && (known is null || listed.Incarnation > known.Incarnation))
            {
                var identity = known ?? listed;
                draft.Emit(
                    new HostRegistered(draft.Now, host, identity.Name, listed.Incarnation)
                    {
                        Machine = identity.Machine,
                    }
                );
            }
            else if (listed is null && known is not null && (isRetired || !isPresent))
            {
                draft.Emit(new HostForgotten(draft.Now, host));
            }

            var retirement = new RemovedHost(host, removals) { IsRetired = true };
            draft.Record(
                retirement with
                {
                    IsRetired = draft.Catalogues.Any(c => c.Tombstones.All.Contains(retirement)),
                }
            );
            if (isRetired)
                retired.Add(host);
        }

        retired.ForEach(draft.DiscardReport);
    }

    /// <summary>
    /// Returns the hosts that have not sent their state to the registry. Omits the old host ID of a machine that has
    /// replied under a new ID.
    /// </summary>
    public static ImmutableArray<HostId> GetMissingHosts(MergeDraft draft, MergeContext context) =>
        [
            .. draft
                .State.Hosts.Keys.Union(context.Reachable.Where(h => !draft.State.Tombstones.IsRetired(h)))
                .Where(h => !draft.Reports.ContainsKey(h) && !GetSuccessorCandidates(draft, context, h).Any())
                .Order(),
        ];

    /// <summary>
    /// Finds machines that lost their data and returned with a new host ID, by matching name and machine ID. A match by
    /// name alone needs more evidence: either an operator declared the old host lost, or the new host runs containers
    /// in the old host's address blocks.
    /// </summary>
    public static void FindSuccessors(MergeDraft draft, MergeContext context)
    {
        foreach (var lost in draft.State.Hosts.Keys)
        {
            if (
                GetSuccessorCandidates(draft, context, lost).ToList() is [var successor]
                && (
                    draft.State.Machines.ContainsKey(lost)
                    || context.DeclaredLost.Contains(lost)
                    || RunsContainersOf(draft, successor, lost)
                )
            )
            {
                draft.Successors[lost] = successor;
            }
        }
    }

    private static IEnumerable<HostId> GetSuccessorCandidates(MergeDraft draft, MergeContext context, HostId lost) =>
        context.Reachable.Contains(lost)
            ? []
            : draft.State.GetSuccessors(lost).Where(h => draft.Reports.ContainsKey(h) && context.Reachable.Contains(h));

    private static bool RunsContainersOf(MergeDraft draft, HostId successor, HostId lost)
    {
        var owners =
            from network in draft.Reports[successor].Holdings
            from address in network.Value.Unjournaled
            from blocks in draft
                .Catalogues.Select(c => c.Networks.GetValueOrDefault(network.Key)?.Blocks)
                .Append(draft.Registry.Journal(network.Key).State.Owners)
            select blocks?.FindLongestMatch(Prefix.Single(address))?.Value.Host;
        return owners.Contains(lost);
    }
}
