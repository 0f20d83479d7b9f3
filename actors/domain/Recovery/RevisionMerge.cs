using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Restores the network updates that the registry's journal has lost. The update from the highest registry term wins,
/// then the highest revision. If two registries have made different updates, the result also keeps every subnet that
/// containers use.
/// </summary>
internal static class RevisionMerge
{
    public static void Run(MergeDraft draft, List<NetworkEvidence> evidence)
    {
        var updated = evidence
            .Where(e => e.Spec is not null)
            .GroupBy(e => draft.Resolve(e.Network))
            .Where(n => n.Any(e => e.Spec!.Revision > 0))
            .Where(n => draft.State.Networks.ContainsKey(n.Key) && draft.Registry.Journal(n.Key).State.Exists)
            .OrderBy(n => n.Key)
            .ToList();

        // A subnet may have moved between two networks, so free all of them first. It then goes to the network that
        // the registry records, to one whose newest revision has it, or to one that still uses it, in that order.
        var planned = updated.Aggregate(draft.State, (state, n) => state.Without(n.Key));
        var networks = updated
            .Select(n => new Candidate(n.Key, draft.Registry.Journal(n.Key).State.Spec!, [.. n]))
            .OrderByDescending(n => n.Newest.Equals(n.Own))
            .ToList();
        foreach (var network in networks)
            planned = AddFreeSubnets(planned, network, network.Newest.Subnets);
        foreach (var network in networks)
            planned = AddFreeSubnets(planned, network, network.InUse);

        foreach (var network in networks)
        {
            var spec = planned.Networks[network.Id];
            if (spec.Subnets.IsEmpty && !network.Newest.Subnets.IsEmpty)
                spec = network.Own with { Revision = spec.Revision, Term = spec.Term };

            // Hosts apply only higher revisions, so the result must outnumber every definition that it replaces.
            var replaced = network.Specs.Where(s => !s.Equals(spec)).Select(s => s.Revision + 1);
            Record(draft, network.Id, spec with { Revision = replaced.Append(spec.Revision).Max() });
        }
    }

    private static RegistryState AddFreeSubnets(RegistryState state, Candidate network, IEnumerable<SubnetSpec> subnets)
    {
        var spec = state.Networks.GetValueOrDefault(network.Id)
            ?? network.Newest with
            {
                Name = network.Own.Name,
                Subnets = [],
            };
        state = state.With(network.Id, spec);
        foreach (var subnet in subnets.Where(s => state.FindOverlappingSubnet(s.Prefix) is null))
        {
            spec = spec with { Subnets = spec.Subnets.Add(subnet) };
            state = state.With(network.Id, spec);
        }

        return state;
    }

    private static void Record(MergeDraft draft, NetworkId id, NetworkSpec spec)
    {
        var state = draft.Registry.Journal(id).State;
        if (spec.Revision > state.Spec!.Revision)
        {
            foreach (var loan in state.Loans.Values.Where(l => spec.FindSubnet(l.Address) is null))
                draft.Emit(id, new AddressReturned(draft.Now, loan.Address, loan.Epoch));
            foreach (var (block, owner) in state.Blocks.Where(b => spec.FindSubnet(b.Key.First) is null))
                draft.Emit(id, new BlockReleased(draft.Now, block, owner.Epoch));
            draft.Emit(id, new NetworkUpdated(draft.Now, spec));
        }

        if (spec.Revision > draft.State.Networks[id].Revision)
            draft.Emit(new NetworkRedefined(draft.Now, id, spec));
    }

    private static IEnumerable<NetworkSpec> GetSpecs(NetworkSpec own, List<NetworkEvidence> sources) =>
        sources.SelectMany(e => new[] { e.Entry?.Spec, e.Holding?.Spec }).OfType<NetworkSpec>().Prepend(own);

    /// <summary>
    /// Returns the first of the newest definitions. One without a term competes by its revision, unless it is a copy of
    /// one that has a term.
    /// </summary>
    private static NetworkSpec FindNewest(List<NetworkSpec> specs)
    {
        var withTerm = specs.FindAll(s => s.Term > 0);
        var newest = withTerm.MaxBy(s => (s.Term, s.Revision));
        return
            specs.Where(s => s.Equals(newest) || !withTerm.Contains(s)).MaxBy(s => s.Revision) is var first
            && first!.Equals(newest)
            ? newest!
            : first;
    }

    /// <param name="Own">The definition in the registry's journal.</param>
    private sealed record Candidate(NetworkId Id, NetworkSpec Own, List<NetworkEvidence> Sources)
    {
        public IEnumerable<NetworkSpec> Specs => GetSpecs(Own, Sources);

        public NetworkSpec Newest { get; } = FindNewest([.. GetSpecs(Own, Sources)]);

        /// <summary>The subnets that have containers, except on hosts that have missed an update.</summary>
        public IEnumerable<SubnetSpec> InUse =>
            Sources
                .Where(e => e.Holding?.Spec?.Revision >= Own.Revision)
                .SelectMany(e => e.Holding!.Spec!.Subnets.Where(s => e.InUse.Any(s.Prefix.Contains)));
    }
}
