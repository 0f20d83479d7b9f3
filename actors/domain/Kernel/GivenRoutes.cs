using System.Globalization;

namespace IpvlanActors.Domain.Kernel;

/// <summary>A user-specified route in a container.</summary>
/// <param name="Via">
/// The next hop, 0.0.0.0 or :: for an on-link route, or null to use the subnet's gateway if it has one.
/// </param>
public readonly record struct GivenRoute(Prefix Destination, Ip? Via)
{
    /// <summary>Selects the kernel's default value.</summary>
    private const uint KernelDefault = 0;

    private const uint MainTable = 254;

    /// <summary>The local routing table, which the kernel manages.</summary>
    private const uint LocalTable = 255;

    public RouteKind Kind { get; init; } = RouteKind.Unicast;

    public uint Metric { get; init; }

    /// <summary>The route's MTU, or 0 to use the link's.</summary>
    public uint Mtu { get; init; }

    /// <summary>The advertised TCP MSS, or 0 to derive it from the MTU.</summary>
    public uint AdvMss { get; init; }

    /// <summary>The routing table, or 0 for the main table.</summary>
    public uint Table { get; init; }

    /// <summary>Converts a route observed in a container.</summary>
    public static GivenRoute FromRoute(Route route) =>
        new(route.Destination, route.NextHop)
        {
            Metric = route.Metric == Route.DefaultMetric(route.Destination.Family) ? KernelDefault : route.Metric,
            Mtu = route.Mtu,
            AdvMss = route.AdvMss,
            Table = route.Table,
        };

    /// <summary>Reads <c>10.0.0.0/8</c>, <c>default via 10.1.0.1 metric 7 mtu 1400</c> and the like.</summary>
    /// <param name="text">
    /// A route in iproute2 syntax. <c>default</c> uses the gateway's family, or IPv4 without a gateway. A route that
    /// starts with <c>blackhole</c>, <c>unreachable</c> or <c>prohibit</c> accepts only a metric and a table.
    /// </param>
    public static bool TryParse(string text, out GivenRoute route)
    {
        route = default;
        var (kind, tokens) = text.Split(' ') switch
        {
            ["blackhole", _, ..] all => (RouteKind.Blackhole, all[1..]),
            ["unreachable", _, ..] all => (RouteKind.Unreachable, all[1..]),
            ["prohibit", _, ..] all => (RouteKind.Prohibit, all[1..]),
            var all => (RouteKind.Unicast, all),
        };
        var attributes = new Dictionary<string, string>(StringComparer.Ordinal);
        for (var n = 1; n < tokens.Length; n += 2)
        {
            if (n + 1 == tokens.Length || !attributes.TryAdd(tokens[n], tokens[n + 1]))
                return false;
        }

        Ip? via = null;
        if (attributes.Remove("via", out var gateway))
        {
            if (!Ip.TryParse(gateway, out var ip))
                return false;
            via = ip;
        }

        var destination =
            tokens[0] != "default" ? tokens[0]
            : via?.Family == IpFamily.V6 ? "::/0"
            : "0.0.0.0/0";
        if (
            !Prefix.TryParseExact(destination, out var prefix)
            || (via is not null && via.Value.Family != prefix.Family)
            || !TryTakeNumber(attributes, "metric", out var metric)
            || !TryTakeNumber(attributes, "mtu", out var mtu)
            || !TryTakeNumber(attributes, "advmss", out var advMss)
            || !TryTakeNumber(attributes, "table", out var table)
            || table == LocalTable
            || (kind != RouteKind.Unicast && (via is not null || mtu != KernelDefault || advMss != KernelDefault))
        )
        {
            return false;
        }

        route = new(prefix, via)
        {
            Kind = kind,
            Metric = metric,
            Mtu = mtu,
            AdvMss = advMss,
            Table = table == MainTable ? KernelDefault : table,
        };
        return attributes.Count == 0;
    }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{(Kind == RouteKind.Unicast ? "" : Kind.ToString().ToLowerInvariant() + " ")}"
                + $"{Destination}{(Via is { } via ? $" via {via}" : "")}{FormatAttribute("metric", Metric)}"
                + $"{FormatAttribute("mtu", Mtu)}"
                + $"{FormatAttribute("advmss", AdvMss)}{FormatAttribute("table", Table)}"
        );

    private static string FormatAttribute(string key, uint number) =>
        number == KernelDefault ? "" : string.Create(CultureInfo.InvariantCulture, $" {key} {number}");

    private static bool TryTakeNumber(Dictionary<string, string> attributes, string key, out uint number)
    {
        number = KernelDefault;
        return !attributes.Remove(key, out var text)
            || uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
    }
}

/// <summary>The user-specified routes of an endpoint, which replace the network's routes.</summary>
public sealed record GivenRoutes(ValueList<GivenRoute> All)
{
    public override string ToString() => All.IsEmpty ? "none" : string.Join(", ", All);
}
