using System.Net;
using System.Text.Json;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni;

/// <summary>
/// Implements host-local range sets: an interface gets one address per set, from the first range that is not full.
/// </summary>
internal static class RangeSets
{
    /// <summary>
    /// Reads <c>ranges</c>, a list of sets of ranges. A range directly in <c>ipam</c> forms the first set.
    /// </summary>
    public static IEnumerable<List<JsonElement>> Read(JsonElement ipam)
    {
        var sets = ipam.ReadArray("ranges")
            .Select(s => s.ValueKind == JsonValueKind.Array ? s.EnumerateArray().ToList() : [s]);
        sets.SelectMany(set => set).LimitTo(InputLimits.MaxNetworkListItems, "ipam.ranges");
        return sets.Prepend([ipam]);
    }

    /// <summary>
    /// Returns the smallest prefix that encloses each set. The node allocates one address per requested prefix, from
    /// any subnet within it.
    /// </summary>
    /// <param name="sets">The subnets of each set, all of the same family.</param>
    /// <exception cref="CniException">A prefix also contains a subnet of another set.</exception>
    public static IReadOnlyList<string> GetPrefixes(IEnumerable<List<string>> sets)
    {
        var parsedSets = sets.Select(set => set.ConvertAll(Parse)).ToList();
        return
        [
            .. parsedSets.Select(set =>
                GetEnclosingPrefix(set, parsedSets.Where(other => other != set).SelectMany(other => other)).ToString()
            ),
        ];
    }

    private static IPNetwork GetEnclosingPrefix(List<IPNetwork> set, IEnumerable<IPNetwork> others)
    {
        var prefix = set.MinBy(s => s.PrefixLength);
        while (!set.TrueForAll(s => prefix.Contains(s.BaseAddress)))
            prefix = Parse($"{prefix.BaseAddress}/{prefix.PrefixLength - 1}");
        return others.Where(o => prefix.Contains(o.BaseAddress)).ToList() is [var other, ..]
            ? throw new CniException(
                CniCode.Unsupported,
                $"ipam: {string.Join(", ", set)} cannot form one range set, because their smallest enclosing prefix, "
                    + $"{prefix}, also contains {other} from another set. Use one set per subnet, or a single set for "
                    + "all subnets"
            )
            : prefix;
    }

    private static IPNetwork Parse(string subnet) =>
        IPNetwork.TryParse(new CniIpamAddress(subnet, "").Subnet, out var network)
            ? network
            : throw new CniException(
                CniCode.InvalidConfiguration,
                $"ipam: invalid subnet '{subnet}'. Use CIDR notation, such as 10.1.0.0/16 or 2001:db8::/64"
            );
}
