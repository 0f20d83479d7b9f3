using System.Net;
using System.Text.Json;

namespace IpvlanActors.Cni;

/// <summary>
/// The <c>ipam</c> section for cluster-allocated addresses. It accepts the host-local keys that make sense across
/// hosts, so migrating only requires changing the types, and a list shorthand for multiple subnets.
/// </summary>
internal sealed record OwnIpam(
    IReadOnlyList<string> Subnets,
    IReadOnlyList<string> Gateways,
    IReadOnlyList<string> Ranges,
    IReadOnlyList<GivenRoute>? Routes
)
{
    /// <summary>
    /// One prefix per range set, each supplying one address. Empty unless a family has multiple sets.
    /// </summary>
    public IReadOnlyList<string> Sets { get; private init; } = [];

    private static readonly string[] KnownInRange = ["subnet", "gateway", "rangeStart", "rangeEnd", "ipRange"];
    private static readonly string[] Known =
    [
        "type",
        "subnets",
        .. KnownInRange,
        "ranges",
        "routes",
        "dataDir",
        "resolvConf",
    ];

    public static OwnIpam Read(JsonElement ipam)
    {
        if (ipam.ValueKind == JsonValueKind.Undefined)
            return new([], [], [], null);
        CheckKeys("ipam", ipam, Known);
        foreach (var range in RangeSets.In(ipam).Skip(1).SelectMany(set => set))
            CheckRange(range);
        var sets = RangeSets
            .In(ipam)
            .Select(set => set.Select(Part).Where(p => p.Subnet.Length > 0).ToList())
            .Where(set => set.Count > 0)
            .ToList();
        var parts = sets.SelectMany(s => s).ToList();
        var subnets = ipam.Texts("subnets").ToList();
        return new(
            [.. subnets, .. parts.Select(p => p.Subnet)],
            [.. parts.Select(p => p.Gateway).Where(g => g.Length > 0)],
            [.. parts.Select(p => p.Range).Where(r => r.Length > 0)],
            ipam.Get("routes") is null ? null : GivenAddresses.RoutesOf(ipam)
        )
        {
            Sets = SetsOf([.. sets.Select(set => set.ConvertAll(p => p.Subnet))], subnets),
        };
    }

    private static void CheckRange(JsonElement range)
    {
        if (range.ValueKind == JsonValueKind.Object)
            CheckKeys("ipam.ranges", range, KnownInRange);
        if (range.Text("subnet").Length == 0)
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $$"""ipam.ranges: {{range.GetRawText()}} has no subnet. Use a range such as {"subnet":"10.1.0.0/16"}"""
            );
        }
    }

    private static void CheckKeys(string where, JsonElement part, string[] known)
    {
        if (part.EnumerateObject().Select(p => p.Name).FirstOrDefault(n => !known.Contains(n)) is { } unknown)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"{where}: unknown key '{unknown}'. Valid keys: {string.Join(", ", known)}"
            );
        }
    }

    private static IReadOnlyList<string> SetsOf(List<List<string>> sets, List<string> beside)
    {
        var ofOneFamily = sets.SelectMany(set => set.GroupBy(IsV6).Select(family => family.ToList())).ToList();
        if (!ofOneFamily.GroupBy(set => IsV6(set[0])).Any(family => family.Skip(1).Any()))
            return [];
        if (beside.Count > 0)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"ipam: subnets ({string.Join(", ", beside)}) cannot be combined with multiple range sets of one "
                    + "address family. Move them from \"subnets\" to a set in \"ranges\""
            );
        }

        return RangeSets.Prefixes(ofOneFamily);
    }

    private static bool IsV6(string subnet) => subnet.Contains(':', StringComparison.Ordinal);

    private static (string Subnet, string Gateway, string Range) Part(JsonElement part)
    {
        var (start, end, range) = (part.Text("rangeStart"), part.Text("rangeEnd"), part.Text("ipRange"));
        if (start.Length + end.Length > 0)
            range = RangeOf(start, end);
        var (subnet, gateway) = (part.Text("subnet"), part.Text("gateway"));
        return subnet.Length > 0 || gateway.Length + range.Length == 0
            ? (subnet, gateway, range)
            : throw new CniException(
                CniCode.InvalidConfiguration,
                $"ipam: no subnet specified for {gateway}{(gateway.Length * range.Length > 0 ? ", " : "")}{range}. Set "
                    + "\"subnet\""
            );
    }

    /// <summary>
    /// Converts a range to a prefix, which is required because addresses are divided among hosts by prefix.
    /// </summary>
    private static string RangeOf(string start, string end)
    {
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

        return PrefixOf(first, last)
            ?? throw new CniException(
                CniCode.Unsupported,
                $"ipam: range {start} to {end} is not a CIDR prefix. The cluster divides addresses among hosts by "
                    + "prefix, so use \"ipRange\" with a prefix instead, or omit the range"
            );
    }

    /// <summary>Returns the prefix that covers exactly this range, or null if there is none.</summary>
    public static string? PrefixOf(IPAddress first, IPAddress last)
    {
        var (from, to) = (Bits(first), Bits(last));
        var hosts = to - from; // all ones, if it is a prefix
        return to >= from && (hosts & (hosts + 1)) == 0 && (from & hosts) == 0
            ? $"{first}/{first.GetAddressBytes().Length * 8 - (int)UInt128.PopCount(hosts)}"
            : null;
    }

    private static UInt128 Bits(IPAddress address) =>
        address.GetAddressBytes().Aggregate(UInt128.Zero, (bits, b) => (bits << 8) | b);
}
