using System.Globalization;
using System.Net;
using System.Text.Json;

namespace IpvlanActors.Cni;

/// <summary>Addresses and routes from a delegated IPAM plugin or an earlier plugin in the chain.</summary>
/// <param name="Dns">The unmodified DNS section, or the default value if there is none.</param>
internal sealed record GivenAddresses(
    IReadOnlyList<GivenAddress> Ips,
    IReadOnlyList<GivenRoute> Routes,
    JsonElement Dns
)
{
    /// <summary>The supported route scopes: universe (with a gateway) and link (without one).</summary>
    private static readonly int[] Scopes = [0, 253];

    public static GivenAddresses Read(JsonElement result, string who)
    {
        var ips = result.Objects("ips").Select(i => new GivenAddress(i.Text("address"), i.Text("gateway"))).ToList();
        if (ips.Count == 0)
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $"{who} provided no IP address. An ipvland interface requires at least one"
            );
        }

        if (ips.Find(i => !i.Address.Contains('/', StringComparison.Ordinal)) is { } bare)
            throw new CniException(CniCode.InvalidConfiguration, $"{who}: {bare.Address} has no prefix length");
        return new(ips, RoutesOf(result), result.Get("dns") ?? default);
    }

    public static IReadOnlyList<GivenRoute> RoutesOf(JsonElement parent)
    {
        var routes = new List<GivenRoute>();
        foreach (var route in parent.Objects("routes"))
        {
            if (!Scopes.Contains(route.Number("scope")))
            {
                throw new CniException(
                    CniCode.Unsupported,
                    $"routes: unsupported scope {route.Number("scope")} for {route.Text("dst")}. Use "
                        + $"{string.Join(" or ", Scopes)}, or omit the scope"
                );
            }

            routes.Add(
                new(route.Text("dst"), route.Text("gw"))
                {
                    Metric = route.Number("priority"),
                    Mtu = route.Number("mtu"),
                    AdvMss = route.Number("advmss"),
                    Table = route.Number("table"),
                }
            );
        }

        return routes;
    }

    /// <summary>
    /// Formats the routes. A route without a gateway uses that of an address in the same family, if any.
    /// </summary>
    public IReadOnlyList<string> RouteTexts() =>
        [.. Routes.Select(r => (r.Gateway.Length > 0 ? r : r with { Gateway = GatewayFor(r) }).ToString())];

    public string GatewayOf(string address) => Ips.FirstOrDefault(i => i.Address == address)?.Gateway ?? "";

    private string GatewayFor(GivenRoute route) =>
        Ips.FirstOrDefault(i => i.IsV6 == route.IsV6 && i.Gateway.Length > 0)?.Gateway ?? "";
}

/// <param name="Address">The address in CIDR notation.</param>
/// <param name="Gateway">The gateway, or empty if there is none.</param>
internal sealed record GivenAddress(string Address, string Gateway)
{
    public bool IsV6 => Address.Contains(':', StringComparison.Ordinal);

    /// <summary>Whether the gateway is outside the subnet, which is common at hosting providers.</summary>
    public bool HasGatewayOutside =>
        Gateway.Length > 0 && (this with { Address = $"{Gateway}/{Address.Split('/')[^1]}" }).Subnet != Subnet;

    /// <summary>The enclosing subnet. An invalid address is returned unchanged for the node to reject.</summary>
    public string Subnet
    {
        get
        {
            const int Byte = 8;
            if (
                Address.Split('/') is not [var first, var bits]
                || !IPAddress.TryParse(first, out var ip)
                || !int.TryParse(bits, NumberStyles.None, CultureInfo.InvariantCulture, out var length)
            )
            {
                return Address;
            }

            var bytes = ip.GetAddressBytes();
            for (var i = 0; i < bytes.Length; i++)
                bytes[i] &= (byte)(byte.MaxValue << (Byte - Math.Clamp(length - (i * Byte), 0, Byte)));
            return $"{new IPAddress(bytes)}/{length}";
        }
    }
}

/// <param name="Gateway">The next hop, or empty to use the subnet's gateway.</param>
internal sealed record GivenRoute(string Destination, string Gateway)
{
    public bool IsV6 => Destination.Contains(':', StringComparison.Ordinal);

    public int Metric { get; init; }

    public int Mtu { get; init; }

    public int AdvMss { get; init; }

    public int Table { get; init; }

    /// <summary>Formats the route in the iproute2 syntax that the node parses.</summary>
    public override string ToString() =>
        Destination
        + (Gateway.Length > 0 ? $" via {Gateway}" : "")
        + Word("metric", Metric)
        + Word("mtu", Mtu)
        + Word("advmss", AdvMss)
        + Word("table", Table);

    private static string Word(string key, int number) =>
        number == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" {key} {number}");
}
