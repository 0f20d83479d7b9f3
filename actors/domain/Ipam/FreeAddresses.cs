using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Ipam;

/// <summary>Estimates from local state whether this host can allocate another address.</summary>
public static class FreeAddresses
{
    /// <summary>
    /// Returns the first request (see <see cref="RequestedAddresses"/>) that cannot be met, or null. A request cannot
    /// be met if all local blocks are full and the catalogue shows no block to claim or borrow from.
    /// </summary>
    /// <param name="owners">Blocks of the network that have owners.</param>
    public static Prefix? Exhausted(
        IEnumerable<Prefix> wishes,
        HostNetworkState state,
        IReadOnlyCollection<Prefix> owners
    )
    {
        foreach (var wish in wishes)
        {
            var subnets = state.Spec?.Subnets.Where(s => wish.Contains(s.Prefix)).ToList() ?? [];
            if (subnets.Count > 0 && !subnets.Exists(s => HasOne(s, state, owners)))
                return wish;
        }

        return null;
    }

    private static bool HasOne(SubnetSpec subnet, HostNetworkState state, IReadOnlyCollection<Prefix> owners) =>
        IdleBlocks.Free(subnet, state) > 0
        || owners.Any(block => !block.IsSingle && subnet.Prefix.Contains(block) && !state.Blocks.ContainsKey(block))
        || BlockPlan.FirstFree(subnet, state.Spec!.Settings, block =>
            owners.Contains(block) || state.Blocks.ContainsKey(block)
        )
            is not null;
}
