namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// Selects the addresses to probe. A host probes for addresses still in use before it allocates from a
/// block that another host owned.
/// </summary>
public static class BlockProbe
{
    /// <summary>
    /// The probe limit. The lowest addresses are probed because they are allocated first. This covers a whole block of
    /// the default size.
    /// </summary>
    public const int MaxAddresses = 256;

    /// <param name="requested">The specific address that the block was claimed for, if any.</param>
    public static IEnumerable<Ip> SelectAddresses(Prefix block, Ip? requested, NetworkSpec spec)
    {
        var first = GetLowestUsable(block, spec);

        // Every host of a NAT network has its gateway address, and would reply.
        return (requested is { } ip ? first.Append(ip) : first)
            .Distinct()
            .Where(address => !spec.HasNat || address != spec.FindSubnet(address)?.Gateway);
    }

    private static IEnumerable<Ip> GetLowestUsable(Prefix block, NetworkSpec spec)
    {
        if (spec.FindSubnet(block.First) is not { } subnet)
            yield break;
        var ip = block.First > subnet.FirstUsable ? block.First : subnet.FirstUsable;
        var last = block.Last < subnet.LastUsable ? block.Last : subnet.LastUsable;
        for (var n = 0; n < MaxAddresses && ip <= last; n++, ip = ip.Offset(1))
            yield return ip;
    }
}
