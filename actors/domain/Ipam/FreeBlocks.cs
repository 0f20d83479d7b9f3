using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>Checks how many address blocks of a subnet are unassigned, using the registry's latest state.</summary>
public static class FreeBlocks
{
    /// <summary>With single-address blocks, a subnet's first and last blocks cannot be claimed.</summary>
    private const int UnusableEndBlocks = 2;

    /// <summary>
    /// Whether the subnet has no free address block. Hosts then release their unused blocks. A block that contains a
    /// loan is not free, even if it has no owner.
    /// </summary>
    public static bool AreExhausted(SubnetSpec subnet, CatalogueEntry entry) =>
        // Compare the counts first to avoid a scan.
        CountBlocks(subnet, entry) - subnet.CountReserved(subnet.Prefix.First, subnet.Prefix.Last) - UnusableEndBlocks
            <= entry.Blocks.Count
        && BlockPlan.FindFirstFree(subnet, entry.Spec.Settings, b =>
            entry.Blocks.ContainsKey(b) || entry.Blocks.GetContained(b).Any()
        )
            is null;

    /// <summary>
    /// Whether a host may request a spare address block. That must leave one free block for each host without one. It
    /// must also not take the last free block, because hosts release their spares when none is free.
    /// </summary>
    /// <param name="hosts">The number of hosts in the cluster.</param>
    public static bool CanPreallocate(SubnetSpec subnet, CatalogueEntry entry, int hosts)
    {
        var total = CountBlocks(subnet, entry);
        if (total - entry.Blocks.Count > hosts + 1)
            return true; // Enough remain regardless of who owns the others.
        var length = BlockPlan.GetPrefixLength(subnet, entry.Spec.Settings);
        var owners = entry
            .Blocks.GetContained(subnet.Prefix)
            .Where(b => b.Key.Length == length && GetAllocationRange(subnet).Overlaps(b.Key))
            .Select(b => b.Value.Host)
            .ToList();
        return total - owners.Count > Math.Max(1, hosts - owners.Distinct().Count());
    }

    private static double CountBlocks(SubnetSpec subnet, CatalogueEntry entry)
    {
        var length = BlockPlan.GetPrefixLength(subnet, entry.Spec.Settings);
        return GetAllocationRange(subnet).CountPrefixes(length);
    }

    private static AddressRange GetAllocationRange(SubnetSpec subnet) => subnet.Range ?? subnet.Prefix;
}
