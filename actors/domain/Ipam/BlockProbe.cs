using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// Selects addresses to probe and evaluates the replies. A host probes for addresses still in use before it allocates
/// from a block that another host owned.
/// </summary>
public static class BlockProbe
{
    /// <summary>
    /// The probe limit. The lowest addresses are probed because they are allocated first. This covers a whole block of
    /// the default size.
    /// </summary>
    public const int MostAddresses = 256;

    /// <summary>
    /// The minimum number of replies needed to conclude that a proxy ARP router answers for every address.
    /// </summary>
    private const int FewestOfProxy = 3;

    /// <param name="wanted">The specific address that the block was claimed for, if any.</param>
    public static IEnumerable<Ip> Addresses(Prefix block, Ip? wanted, NetworkSpec spec)
    {
        var first = LowestUsable(block, spec);
        return (wanted is { } ip ? first.Append(ip) : first).Distinct();
    }

    /// <param name="answers">The addresses that responded, with their MAC addresses.</param>
    /// <param name="asked">The number of addresses probed.</param>
    /// <returns>The addresses in use. Empty if a single router replied for all of them.</returns>
    public static ImmutableDictionary<Ip, string> InUse(ImmutableDictionary<Ip, string> answers, int asked) =>
        asked >= FewestOfProxy && answers.Count == asked && answers.Values.Distinct().Count() == 1 ? [] : answers;

    private static IEnumerable<Ip> LowestUsable(Prefix block, NetworkSpec spec)
    {
        if (spec.SubnetOf(block.First) is not { } subnet)
            yield break;
        var ip = block.First > subnet.FirstUsable ? block.First : subnet.FirstUsable;
        var last = block.Last < subnet.LastUsable ? block.Last : subnet.LastUsable;
        for (var n = 0; n < MostAddresses && ip <= last; n++, ip = ip.Offset(1))
            yield return ip;
    }
}
