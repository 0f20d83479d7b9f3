using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Restores the network updates that the registry's journal has lost. The highest revision wins. If the registry and a
/// host have made different updates, the result also keeps every subnet that containers use.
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
            .OrderByDescending(n => n.Newest.Revision == n.Own.Revision)
            .ToList();
        foreach (var network in networks)
            planned = AddFreeSubnets(planned, network, network.Newest.Subnets);
        foreach (var network in networks)
            planned = AddFreeSubnets(planned, network, network.InUse);

        foreach (var network in networks)
        {
            var spec = planned.Networks[network.Id];
            if (!spec.Equals(network.Newest))
                spec = spec with { Revision = spec.Revision + 1 };
            Record(draft, network.Id, spec.Subnets.IsEmpty ? network.Own with { Revision = spec.Revision } : spec);
        }
    }

    private static RegistryState AddFreeSubnets(RegistryState state, Candidate network, IEnumerable<SubnetSpec> subnets)
    {
        var spec = state.Networks.GetValueOrDefault(network.Id) ?? network.Newest with { Subnets = [] };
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

    /// <param name="Own">The definition in the registry's journal.</param>
    private sealed record Candidate(NetworkId Id, NetworkSpec Own, List<NetworkEvidence> Sources)
    {
        public NetworkSpec Newest { get; } = Sources.Select(e => e.Spec!).Prepend(Own).MaxBy(spec => spec.Revision)!;

        /// <summary>The subnets that have containers, except on hosts that have missed an update.</summary>
        public IEnumerable<SubnetSpec> InUse =>
            Sources
                .Where(e => e.Holding?.Spec?.Revision >= Own.Revision)
                .SelectMany(e => e.Holding!.Spec!.Subnets.Where(s => e.InUse.Any(s.Prefix.Contains)));
    }
}
