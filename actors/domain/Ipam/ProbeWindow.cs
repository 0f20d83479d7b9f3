using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// Predicts the addresses that a host will allocate next, so that they can be probed in advance. A wrong prediction
/// only makes a join wait for a probe.
/// </summary>
public static class ProbeWindow
{
    public const int MinSize = 16;

    /// <summary>Lasts for more than two probes at a thousand joins per second.</summary>
    public const int MaxSize = 256;

    /// <summary>Returns how many addresses to probe ahead, given the number of recent allocations.</summary>
    public static int GetSize(int demand) => MinSize + 2 * Math.Min(demand, (MaxSize - MinSize) / 2);

    /// <summary>
    /// Lists the free addresses of this host's blocks in allocation order. The unowned addresses after its last block
    /// follow, because a burst of joins uses a new block before a probe of that block could finish. A host without a
    /// block expects to get the lowest free one.
    /// </summary>
    /// <param name="releasedBefore">Addresses released after this time are still in cooldown.</param>
    public static IEnumerable<Ip> GetNextFree(
        SubnetSpec subnet,
        HostNetworkState state,
        CatalogueEntry? entry,
        DateTimeOffset releasedBefore
    )
    {
        var free = GetOwnFree(subnet, state, releasedBefore);
        var compared = free.Take(AddressPreferences.MaxCompared).ToList();
        var next = compared.TrueForAll(ip => state.Remembered.Find(ip) is not null)
            ? compared.OrderBy(ip => state.Remembered.Find(ip)!.Since)
            : free.Where(ip => state.Remembered.Find(ip) is null);

        return next.Concat(GetUnowned(subnet, state, entry?.Blocks ?? PrefixMap<BlockOwner>.Empty));
    }

    /// <summary>Lists the subnet's assignable addresses after the given one.</summary>
    public static IEnumerable<Ip> GetFollowing(Ip address, SubnetSpec subnet) =>
        GetAssignable(address, subnet).Where(ip => ip != address);

    private static IEnumerable<Ip> GetUnowned(SubnetSpec subnet, HostNetworkState state, PrefixMap<BlockOwner> owners)
    {
        var (from, to) = BlockPlan.GetDynamicRange(subnet);
        var following = state
            .Blocks.Backwards.Where(b => subnet.Prefix.Contains(b.Key) && !BlockPlan.IsLoan(b.Key, state.Spec!))
            .Select(last => GetFollowing(last.Key.Last, subnet))
            .FirstOrDefault();
        if (
            following is null
            && BlockPlan.FindFirstFree(subnet, state.Spec!.Settings, IsTaken, owners.FindEndOfRun) is { } block
        )
        {
            following = GetAssignable(block.First > from ? block.First : from, subnet);
        }

        return (following ?? []).TakeWhile(ip =>
            ip >= from && ip <= to && owners.FindLongestMatch(Prefix.Single(ip)) is null
        );

        bool IsTaken(Prefix candidate) => owners.ContainsKey(candidate) || owners.GetContained(candidate).Any();
    }

    private static IEnumerable<Ip> GetAssignable(Ip first, SubnetSpec subnet) =>
        Range(first, subnet.LastUsable).Where(ip => subnet.DescribeReservation(ip) is null);

    private static IEnumerable<Ip> GetOwnFree(SubnetSpec subnet, HostNetworkState state, DateTimeOffset releasedBefore)
    {
        var (first, last) = BlockPlan.GetDynamicRange(subnet);
        return from owned in state.GetAvailableBlocks(subnet)
            let block = owned.Value
            where block.FreeSince <= releasedBefore.UtcTicks
            from ip in Range(
                owned.Key.First > first ? owned.Key.First : first,
                owned.Key.Last < last ? owned.Key.Last : last
            )
            where !block.Used.ContainsKey(ip) && !block.Lent.ContainsKey(ip) && subnet.DescribeReservation(ip) is null
            where block.CoolingDown.GetValueOrDefault(ip) <= releasedBefore
            select ip;
    }

    private static IEnumerable<Ip> Range(Ip first, Ip last)
    {
        for (var ip = first; ip <= last; ip = ip.Offset(1))
        {
            yield return ip;
            if (ip == last)
                break; // Avoids overflow at the highest address.
        }
    }
}
