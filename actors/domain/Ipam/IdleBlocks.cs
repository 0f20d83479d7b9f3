namespace IpvlanActors.Domain.Ipam;

/// <summary>Decides when a host releases surplus address blocks or requests another in advance.</summary>
public static class IdleBlocks
{
    /// <summary>
    /// The minimum block size, in host bits, for requesting a spare address block in advance. Keeping smaller blocks as
    /// spares could starve other hosts.
    /// </summary>
    private const int MinPreallocationBits = 4;

    private const int MinFreeAddresses = 8;

    /// <summary>
    /// Returns the blocks that can be released. A block qualifies if no address is allocated, lent or in cooldown, it
    /// is not the host's last in the subnet, and enough addresses remain to avoid requesting another immediately.
    /// Unused addresses borrowed from other hosts always qualify.
    /// </summary>
    /// <param name="exhaustedSubnets">
    /// Subnets without a free block. No spare is kept in these, because other hosts need it.
    /// </param>
    public static IEnumerable<Prefix> FindReleasable(
        HostNetworkState state,
        DateTimeOffset now,
        TimeSpan cooldown,
        ImmutableArray<Prefix> exhaustedSubnets
    )
    {
        foreach (var subnet in state.Spec?.Subnets ?? [])
        {
            var (blockCount, free) = (
                state.Blocks.Keys.Count(b => subnet.Prefix.Contains(b) && !BlockPlan.IsLoan(b, state.Spec!)),
                CountFree(subnet, state)
            );
            var unused = state.Blocks.Backwards.Where(b =>
                subnet.Prefix.Contains(b.Key) && IsUnused(b.Value, now, cooldown)
            );
            foreach (var (prefix, block) in unused)
            {
                if (BlockPlan.IsLoan(prefix, state.Spec!) || exhaustedSubnets.Contains(subnet.Prefix))
                {
                    yield return prefix;
                }
                else if (
                    blockCount > 1
                    && free - block.CountFree(prefix, subnet) is var remaining
                    && remaining >= GetLowWaterMark(subnet, state)
                )
                {
                    (blockCount, free) = (blockCount - 1, remaining);
                    yield return prefix;
                }
            }
        }
    }

    /// <summary>
    /// Returns the subnets in which a host can request its first block before it has an endpoint. Only routed networks
    /// qualify. In L2, containers often have fixed addresses, which would become loans from a host that uses none.
    /// </summary>
    public static IEnumerable<SubnetSpec> FindWithoutFirstBlock(HostNetworkState state) =>
        state.Spec is { IsRouted: true } spec
            ? spec.Subnets.Where(s => GetLowWaterMark(s, state) > 0 && !state.HasBlockIn(s))
            : [];

    /// <summary>
    /// Whether this host should request another address block in advance. False if it has none in the subnet yet.
    /// </summary>
    public static bool IsLowOnAddresses(SubnetSpec subnet, HostNetworkState state)
    {
        var (lowWaterMark, free) = (GetLowWaterMark(subnet, state), 0.0);
        if (lowWaterMark == 0)
            return false;
        foreach (var (prefix, block) in state.GetAvailableBlocks(subnet))
        {
            free += block.CountFree(prefix, subnet);
            if (free >= lowWaterMark)
                return false;
        }

        return state.HasBlockIn(subnet);
    }

    /// <summary>
    /// Returns the free address count below which the host requests a spare block, or 0 if blocks are too small.
    /// </summary>
    private static double GetLowWaterMark(SubnetSpec subnet, HostNetworkState state)
    {
        var bits = subnet.Prefix.Family.BitWidth() - BlockPlan.GetPrefixLength(subnet, state.Spec!.Settings);
        // A quarter of a block.
        return bits < MinPreallocationBits ? 0 : Math.Max(1UL << Math.Min(bits - 2, 62), MinFreeAddresses);
    }

    /// <summary>
    /// Counts a subnet's free addresses in local blocks, including those in cooldown. Approximate above 2^53.
    /// </summary>
    public static double CountFree(SubnetSpec subnet, HostNetworkState state) =>
        state.GetAvailableBlocks(subnet).Sum(b => b.Value.CountFree(b.Key, subnet));

    /// <summary>Ignores a release that is dated far in the future. The registry's cooldown still applies.</summary>
    private static bool IsUnused(OwnBlock block, DateTimeOffset now, TimeSpan cooldown) =>
        block.Used.IsEmpty
        && block.Lent.IsEmpty
        && block.CoolingDown.Values.All(since => (now - since).Duration() >= cooldown);
}
