namespace IpvlanActors.Domain.Ipam;

/// <summary>Estimates from local state whether this host can allocate another address.</summary>
public static class FreeAddresses
{
    /// <summary>
    /// Returns the first requested prefix (see <see cref="RequestedAddresses"/>) with no address available, or null. An
    /// address can come from this host's blocks, from an unassigned block, or be borrowed from another host.
    /// </summary>
    /// <param name="ownedBlocks">Blocks of the network that have owners.</param>
    public static Prefix? FindExhausted(
        IEnumerable<Prefix> requests,
        HostNetworkState state,
        IReadOnlyCollection<Prefix> ownedBlocks
    )
    {
        foreach (var request in requests)
        {
            var subnets = state.Spec?.Subnets.Where(s => request.Contains(s.Prefix)).ToList() ?? [];
            if (subnets.Count > 0 && !subnets.Exists(s => HasFreeAddress(s, state, ownedBlocks)))
                return request;
        }

        return null;
    }

    private static bool HasFreeAddress(
        SubnetSpec subnet,
        HostNetworkState state,
        IReadOnlyCollection<Prefix> ownedBlocks
    ) =>
        IdleBlocks.CountFree(subnet, state) > 0
        || ownedBlocks.Any(block =>
            !block.IsSingle && subnet.Prefix.Contains(block) && !state.Blocks.ContainsKey(block)
        )
        || BlockPlan.FindFirstFree(subnet, state.Spec!.Settings, block =>
            ownedBlocks.Contains(block) || state.Blocks.ContainsKey(block)
        )
            is not null;
}
