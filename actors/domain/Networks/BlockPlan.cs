namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Divides subnets into blocks. Each block has one owner at a time, which allocates from it without coordination.
/// </summary>
public static class BlockPlan
{
    /// <summary>
    /// A small subnet is split into 16 blocks, so that 16 hosts can share a /24; the smallest block is one address.
    /// </summary>
    private const int SmallSubnetSplitBits = 4;

    /// <summary>The prefix length of the blocks of a subnet.</summary>
    public static int GetPrefixLength(SubnetSpec subnet, NetworkSettings settings)
    {
        var v4 = subnet.Prefix.Family == IpFamily.V4;
        var defaultLength = Math.Max(
            v4 ? NetworkOptions.BlockLength4 : NetworkOptions.BlockLength6,
            subnet.Prefix.Length + SmallSubnetSplitBits
        );
        var configured = v4 ? settings.BlockLength4 : settings.BlockLength6;
        return Math.Clamp(configured ?? defaultLength, subnet.Prefix.Length, subnet.Prefix.Family.BitWidth());
    }

    public static Prefix GetBlock(Ip address, SubnetSpec subnet, NetworkSettings settings) =>
        Prefix.Create(address, GetPrefixLength(subnet, settings));

    /// <summary>Whether a prefix is a single borrowed address rather than a block.</summary>
    public static bool IsLoan(Prefix prefix, NetworkSpec spec) =>
        prefix.IsSingle
        && spec.FindSubnet(prefix.First) is { } subnet
        && GetPrefixLength(subnet, spec.Settings) < prefix.Length;

    /// <summary>Returns the lowest unowned block with an address available for automatic allocation, or null.</summary>
    /// <param name="findEndOfRun">
    /// Optionally speeds up the search by skipping consecutive owned blocks. Given an owned block, it returns the last
    /// of them. Given an unowned block, it returns that block.
    /// </param>
    public static Prefix? FindFirstFree(
        SubnetSpec subnet,
        NetworkSettings settings,
        Func<Prefix, bool> isOwned,
        Func<Prefix, Prefix>? findEndOfRun = null
    )
    {
        var (from, to) = GetDynamicRange(subnet);
        if (from > to)
            return null;
        var candidate = Prefix.Create(from, GetPrefixLength(subnet, settings));
        while (isOwned(candidate) || !HasDynamicAddress(candidate, subnet))
        {
            var last = (findEndOfRun?.Invoke(candidate) ?? candidate).Last;
            if (last >= to)
                return null;
            candidate = Prefix.Create(last.Offset(1), candidate.Length);
        }

        return candidate;
    }

    /// <summary>Returns the inclusive range for automatic allocation. First exceeds Last if it is empty.</summary>
    public static (Ip First, Ip Last) GetDynamicRange(SubnetSpec subnet)
    {
        if (subnet.Range is not { } range)
            return (subnet.FirstUsable, subnet.LastUsable);
        return (Max(range.First, subnet.FirstUsable), Min(range.Last, subnet.LastUsable));
    }

    /// <summary>Returns whether a block overlaps the subnet's --ip-range. True if the subnet has no range.</summary>
    public static bool OverlapsDynamicRange(Prefix block, SubnetSpec subnet) => subnet.Range?.Overlaps(block) ?? true;

    private static bool HasDynamicAddress(Prefix block, SubnetSpec subnet)
    {
        var (from, to) = GetDynamicRange(subnet);
        var last = Min(block.Last, to);
        for (var ip = Max(block.First, from); ip <= last; ip = ip.Offset(1))
        {
            if (subnet.DescribeReservation(ip) is null)
                return true;
            if (ip == last)
                break;
        }

        return false;
    }

    private static Ip Max(Ip a, Ip b) => a > b ? a : b;

    private static Ip Min(Ip a, Ip b) => a < b ? a : b;
}
