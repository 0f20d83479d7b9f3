using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>Checks a subnet's supply of unclaimed blocks against the latest catalogue.</summary>
public static class FreeBlocks
{
    /// <summary>With single-address blocks, a subnet's first and last blocks cannot be claimed.</summary>
    private const int Ends = 2;

    /// <summary>Whether no block is left to claim. Hosts then release their unused blocks.</summary>
    public static bool AreGone(SubnetSpec subnet, CatalogueEntry entry) =>
        // Compare the counts first to avoid a scan.
        All(subnet, entry) - subnet.ReservedFrom(subnet.Prefix.First, subnet.Prefix.Last) - Ends
            <= entry.Blocks.Count
        && BlockPlan.FirstFree(subnet, entry.Spec.Settings, entry.Blocks.ContainsKey) is null;

    /// <summary>
    /// Whether a host may claim a block in advance. One block must remain for each host that has none, and at least one
    /// overall, or the new block would be released immediately.
    /// </summary>
    /// <param name="hosts">The number of hosts in the cluster.</param>
    public static bool AreToSpare(SubnetSpec subnet, CatalogueEntry entry, int hosts)
    {
        var all = All(subnet, entry);
        if (all - entry.Blocks.Count > hosts + 1)
            return true; // Enough remain regardless of who owns the others.
        var length = BlockPlan.Length(subnet, entry.Spec.Settings);
        var owners = entry
            .Blocks.Inside(subnet.Prefix)
            .Where(b => b.Key.Length == length && Room(subnet).Overlaps(b.Key))
            .Select(b => b.Value.Host)
            .ToList();
        return all - owners.Count > Math.Max(1, hosts - owners.Distinct().Count());
    }

    private static double All(SubnetSpec subnet, CatalogueEntry entry)
    {
        var length = BlockPlan.Length(subnet, entry.Spec.Settings);
        return Room(subnet).Length < length ? Room(subnet).CountOf(length) : 1;
    }

    /// <summary>Returns the prefix used for automatic allocation.</summary>
    private static Prefix Room(SubnetSpec subnet) => subnet.Range ?? subnet.Prefix;
}
