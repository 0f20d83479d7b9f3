using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// Selects addresses to borrow from other hosts when a subnet has no free block. Only the owners know which are unused.
/// They allocate from the bottom, so the highest addresses are tried first.
/// </summary>
public static class LoanCandidates
{
    /// <summary>
    /// The maximum number of addresses to try to borrow, since each attempt costs several messages. It is enough to try
    /// every block of a small subnet.
    /// </summary>
    private const int MaxCandidates = 16;

    /// <param name="isReachable">Whether a host is believed reachable. Reachable hosts are tried first.</param>
    /// <param name="rotation">A varying offset that spreads requests across blocks.</param>
    public static ImmutableArray<Ip> Find(
        SubnetSpec subnet,
        CatalogueEntry entry,
        HostId self,
        Func<HostId, bool> isReachable,
        int rotation
    )
    {
        var (from, to) = BlockPlan.GetDynamicRange(subnet);
        var length = BlockPlan.GetPrefixLength(subnet, entry.Spec.Settings);
        var blocks = entry
            .Blocks.Where(b =>
                b.Key.Length == length
                && !b.Key.IsSingle
                && b.Key.First <= to
                && b.Key.Last >= from
                && subnet.Prefix.Contains(b.Key)
                && b.Value.Host != self
            )
            .ToList();
        var first = blocks.Count == 0 ? 0 : rotation % blocks.Count;
        return
        [
            .. blocks
                .Skip(first)
                .Concat(blocks.Take(first))
                .OrderByDescending(b => isReachable(b.Value.Host))
                .Take(MaxCandidates)
                .SelectMany(b =>
                    EnumerateDescending(b.Key, subnet, entry)
                        .Take(MaxCandidates)
                        .Select((ip, depth) => (Ip: ip, Depth: depth))
                )
                .OrderBy(a => a.Depth)
                .Take(MaxCandidates)
                .Select(a => a.Ip),
        ];
    }

    private static IEnumerable<Ip> EnumerateDescending(Prefix block, SubnetSpec subnet, CatalogueEntry entry)
    {
        var (from, to) = BlockPlan.GetDynamicRange(subnet);
        for (var ip = block.Last < to ? block.Last : to; block.Contains(ip) && ip >= from; ip = ip.Previous())
        {
            if (subnet.DescribeReservation(ip) is null && !entry.Blocks.ContainsKey(Prefix.Single(ip)))
                yield return ip;
            if (ip == block.First)
                break; // Avoids underflow at the lowest address.
        }
    }
}
