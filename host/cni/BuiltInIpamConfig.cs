using System.Net;
using System.Text.Json;

namespace IpvlanActors.Cni;

/// <summary>
/// The <c>ipam</c> section used when ipvland allocates the addresses. It accepts those keys of the host-local IPAM
/// plugin that make sense across hosts, so migrating only requires changing the <c>type</c> fields. It also accepts a
/// <c>subnets</c> list as a shorthand.
/// </summary>
internal sealed record BuiltInIpamConfig(
    IReadOnlyList<string> Subnets,
    IReadOnlyList<string> Gateways,
    IReadOnlyList<string> Ranges,
    IReadOnlyList<CniIpamRoute>? Routes
)
{
    /// <summary>
    /// The enclosing prefix of each range set (an entry of <c>ipam.ranges</c>). The container gets one address from
    /// each. Empty unless an address family has multiple sets.
    /// </summary>
    public IReadOnlyList<string> Sets { get; private init; } = [];

    private static readonly string[] RangeKeys = ["subnet", "gateway", "rangeStart", "rangeEnd", "ipRange"];
    private static readonly string[] IpamKeys =
    [
        "type",
        "subnets",
        .. RangeKeys,
        "ranges",
        "routes",
        "dataDir",
        "resolvConf",
    ];

    public static BuiltInIpamConfig Read(JsonElement ipam)
    {
        if (ipam.ValueKind == JsonValueKind.Undefined)
            return new([], [], [], null);
        CheckKeys("ipam", ipam, IpamKeys);
        foreach (var range in RangeSets.Read(ipam).Skip(1).SelectMany(set => set))
            CheckRange(range);
        var sets = RangeSets
            .Read(ipam)
            .Select(set => set.Select(ReadRange).Where(p => p.Subnet.Length > 0).ToList())
            .Where(set => set.Count > 0)
            .ToList();
        var parts = sets.SelectMany(s => s).ToList();
        var subnets = ipam.ReadStrings("subnets").ToList();
        return new(
            [.. subnets, .. parts.Select(p => p.Subnet)],
            [.. parts.Select(p => p.Gateway).Where(g => g.Length > 0)],
            [.. parts.Select(p => p.Range).Where(r => r.Length > 0)],
            ipam.Get("routes") is null ? null : CniIpamResult.ReadRoutes(ipam)
        )
        {
            Sets = GetSetPrefixes([.. sets.Select(set => set.ConvertAll(p => p.Subnet))], subnets),
        };
    }

    private static void CheckRange(JsonElement range)
    {
        if (range.ValueKind == JsonValueKind.Object)
            CheckKeys("ipam.ranges", range, RangeKeys);
        if (range.ReadString("subnet").Length == 0)
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $$"""ipam.ranges: {{range.GetRawText()}} has no subnet. Use a range such as {"subnet":"10.1.0.0/16"}"""
            );
        }
    }

    private static void CheckKeys(string section, JsonElement part, string[] validKeys)
    {
        var names = part.EnumerateObject().Select(p => p.Name);
        if (names.FirstOrDefault(n => !validKeys.Contains(n, StringComparer.OrdinalIgnoreCase)) is { } unknown)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"{section}: unknown key '{unknown}'. Valid keys: {string.Join(", ", validKeys)}"
            );
        }
    }

    private static IReadOnlyList<string> GetSetPrefixes(List<List<string>> sets, List<string> extraSubnets)
    {
        var setsByFamily = sets.SelectMany(set => set.GroupBy(IsV6).Select(family => family.ToList())).ToList();
        if (!setsByFamily.GroupBy(set => IsV6(set[0])).Any(family => family.Skip(1).Any()))
            return [];
        if (extraSubnets.Count > 0)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"ipam: subnets ({string.Join(", ", extraSubnets)}) cannot be combined with multiple range sets of one "
                    + "address family. Move them from \"subnets\" to a set in \"ranges\""
            );
        }

        return RangeSets.GetPrefixes(setsByFamily);
    }

    private static bool IsV6(string subnet) => subnet.Contains(':', StringComparison.Ordinal);

    private static (string Subnet, string Gateway, string Range) ReadRange(JsonElement part)
    {
        var (start, end, range) = (
            part.ReadString("rangeStart"),
            part.ReadString("rangeEnd"),
            part.ReadString("ipRange")
        );
        var (subnet, gateway) = (part.ReadString("subnet"), part.ReadString("gateway"));
        if (start.Length + end.Length > 0)
            range = FormatRange(start, end, subnet);
        return subnet.Length > 0 || gateway.Length + range.Length == 0
            ? (subnet, gateway, range)
            : throw new CniException(
                CniCode.InvalidConfiguration,
                $"ipam: no subnet specified for {gateway}{(gateway.Length * range.Length > 0 ? ", " : "")}{range}. Set "
                    + "\"subnet\""
            );
    }

    /// <summary>Formats a range, as a prefix if possible. A missing bound is that of the subnet.</summary>
    private static string FormatRange(string start, string end, string subnet)
    {
        if (IPNetwork.TryParse(new CniIpamAddress(subnet, "").Subnet, out var network))
        {
            start = start.Length > 0 ? start : network.BaseAddress.ToString();
            end = end.Length > 0 ? end : GetLastAddress(network).ToString();
        }

        if (
            !IPAddress.TryParse(start, out var first)
            || !IPAddress.TryParse(end, out var last)
            || first.AddressFamily != last.AddressFamily
        )
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $"ipam: rangeStart '{start}' and rangeEnd '{end}' must be IP addresses of the same family"
            );
        }

        return ToUInt128(first) <= ToUInt128(last)
            ? FindExactPrefix(first, last) ?? $"{first}-{last}"
            : throw new CniException(
                CniCode.InvalidConfiguration,
                $"ipam: rangeStart {start} is after rangeEnd {end}. Swap the two values"
            );
    }

    private static IPAddress GetLastAddress(IPNetwork network)
    {
        var bytes = network.BaseAddress.GetAddressBytes();
        for (var bit = network.PrefixLength; bit < bytes.Length * 8; bit++)
            bytes[bit / 8] |= (byte)(0x80 >> (bit % 8));
        return new(bytes);
    }

    /// <summary>Returns the prefix that covers exactly this range, or null if there is none.</summary>
    public static string? FindExactPrefix(IPAddress first, IPAddress last)
    {
        var (from, to) = (ToUInt128(first), ToUInt128(last));
        var hostMask = to - from; // all ones, if it is a prefix
        return to >= from && (hostMask & (hostMask + 1)) == 0 && (from & hostMask) == 0
            ? $"{first}/{first.GetAddressBytes().Length * 8 - (int)UInt128.PopCount(hostMask)}"
            : null;
    }

    private static UInt128 ToUInt128(IPAddress address) =>
        address.GetAddressBytes().Aggregate(UInt128.Zero, (bits, b) => (bits << 8) | b);
}
