using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Ipam;

/// <summary>Decides when a host releases surplus blocks or claims another in advance.</summary>
public static class IdleBlocks
{
    /// <summary>
    /// Blocks with fewer host bits are claimed only on demand, because keeping spares could starve other hosts.
    /// </summary>
    private const int FewestBits = 4;

    private const int FewestFree = 8;

    /// <summary>
    /// Returns the blocks that can be released. A block qualifies if no address is allocated, lent or in cooldown, it
    /// is not the host's last in the subnet, and enough addresses remain to avoid an immediate new claim. Unused loans
    /// always qualify.
    /// </summary>
    /// <param name="gone">Subnets without a free block. No spare is kept in these, because other hosts need it.</param>
    public static IEnumerable<Prefix> Of(
        HostNetworkState state,
        DateTimeOffset now,
        TimeSpan cooldown,
        ImmutableArray<Prefix> gone
    )
    {
        foreach (var subnet in state.Spec?.Subnets ?? [])
        {
            var (left, free) = (
                state.Blocks.Keys.Count(b => subnet.Prefix.Contains(b) && !BlockPlan.IsLoan(b, state.Spec!)),
                Free(subnet, state)
            );
            var unused = state.Blocks.Backwards.Where(b =>
                subnet.Prefix.Contains(b.Key) && IsUnused(b.Value, now, cooldown)
            );
            foreach (var (prefix, block) in unused)
            {
                if (BlockPlan.IsLoan(prefix, state.Spec!) || gone.Contains(subnet.Prefix))
                {
                    yield return prefix;
                }
                else if (
                    left > 1
                    && free - block.Free(prefix, subnet) is var remaining
                    && remaining >= Few(subnet, state)
                )
                {
                    (left, free) = (left - 1, remaining);
                    yield return prefix;
                }
            }
        }
    }

    /// <summary>
    /// Whether to claim another block in advance. Applies only if the host already has one in the subnet.
    /// </summary>
    public static bool IsShort(SubnetSpec subnet, HostNetworkState state)
    {
        var (few, free) = (Few(subnet, state), 0.0);
        if (few == 0)
            return false;
        foreach (var (prefix, block) in state.OpenIn(subnet))
        {
            free += block.Free(prefix, subnet);
            if (free >= few)
                return false;
        }

        return state.HasBlockOf(subnet);
    }

    /// <summary>
    /// Returns the low-water mark for free addresses, or 0 if blocks are too small to claim in advance.
    /// </summary>
    private static double Few(SubnetSpec subnet, HostNetworkState state)
    {
        var bits = subnet.Prefix.Family.BitWidth() - BlockPlan.Length(subnet, state.Spec!.Settings);
        return bits < FewestBits ? 0 : Math.Max(1UL << Math.Min(bits - 2, 62), FewestFree); // a quarter of a block
    }

    /// <summary>
    /// Counts a subnet's free addresses in local blocks, including those in cooldown. Approximate above 2^53.
    /// </summary>
    public static double Free(SubnetSpec subnet, HostNetworkState state) =>
        state.OpenIn(subnet).Sum(b => b.Value.Free(b.Key, subnet));

    private static bool IsUnused(OwnBlock block, DateTimeOffset now, TimeSpan cooldown) =>
        block.Used.IsEmpty && block.Lent.IsEmpty && block.CoolingDown.Values.All(since => since + cooldown <= now);
}
