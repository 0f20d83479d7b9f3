using System.Globalization;
using System.Net;
using System.Text.Json;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni;

/// <summary>Addresses and routes from a delegated IPAM plugin or an earlier plugin in the chain.</summary>
/// <param name="Dns">The unmodified DNS section, or the default value if there is none.</param>
internal sealed record CniIpamResult(
    IReadOnlyList<CniIpamAddress> Ips,
    IReadOnlyList<CniIpamRoute> Routes,
    JsonElement Dns
)
{
    /// <summary>The supported route scopes: universe (with a gateway) and link (without one).</summary>
    private static readonly int[] SupportedScopes = [0, 253];

    public static CniIpamResult Read(JsonElement result, string source)
    {
        var legacySections = LegacyResult.ReadSections(result);
        var ips = result
            .ReadObjects("ips")
            .Select(i => new CniIpamAddress(i.ReadString("address"), i.ReadString("gateway")))
            .Concat(legacySections.Select(s => new CniIpamAddress(s.ReadString("ip"), s.ReadString("gateway"))))
            .LimitTo(InputLimits.MaxAddresses, $"{source}: ips");
        if (ips.Count == 0)
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $"{source} provided no IP address. An ipvland interface requires at least one"
            );
        }

        if (ips.Find(i => !i.Address.Contains('/', StringComparison.Ordinal)) is { } bare)
            throw new CniException(CniCode.InvalidConfiguration, $"{source}: {bare.Address} has no prefix length");
        return new(ips, [.. legacySections.Prepend(result).SelectMany(ReadRoutes)], result.Get("dns") ?? default);
    }

    public static IReadOnlyList<CniIpamRoute> ReadRoutes(JsonElement parent)
    {
        var routes = new List<CniIpamRoute>();
        foreach (var route in parent.ReadObjects("routes").LimitTo(InputLimits.MaxRoutes, "routes"))
        {
            if (!SupportedScopes.Contains(route.ReadInt32("scope")))
            {
                throw new CniException(
                    CniCode.Unsupported,
                    $"routes: unsupported scope {route.ReadInt32("scope")} for {route.ReadString("dst")}. Use "
                        + $"{string.Join(" or ", SupportedScopes)}, or omit the scope"
                );
            }

            routes.Add(
                new(route.ReadString("dst"), route.ReadString("gw"))
                {
                    Metric = route.ReadInt32("priority"),
                    Mtu = route.ReadInt32("mtu"),
                    AdvMss = route.ReadInt32("advmss"),
                    Table = route.ReadInt32("table"),
                }
            );
        }

        return routes;
    }

    /// <summary>
    /// Formats the routes. A route without a gateway uses that of an address in the same family, if any.
    /// </summary>
    public IReadOnlyList<string> FormatRoutes() =>
        [.. Routes.Select(r => (r.Gateway.Length > 0 ? r : r with { Gateway = GetDefaultGateway(r) }).ToString())];

    public string GetGateway(string address) => Ips.FirstOrDefault(i => i.Address == address)?.Gateway ?? "";

    private string GetDefaultGateway(CniIpamRoute route) =>
        Ips.FirstOrDefault(i => i.IsV6 == route.IsV6 && i.Gateway.Length > 0)?.Gateway ?? "";
}

/// <param name="Address">The address in CIDR notation.</param>
/// <param name="Gateway">The gateway, or empty if there is none.</param>
internal sealed record CniIpamAddress(string Address, string Gateway)
{
    public bool IsV6 => Address.Contains(':', StringComparison.Ordinal);

    /// <summary>Whether the gateway is outside the subnet, which is common at hosting providers.</summary>
    public bool IsGatewayOutsideSubnet =>
        Gateway.Length > 0 && (this with { Address = $"{Gateway}/{Address.Split('/')[^1]}" }).Subnet != Subnet;

    /// <summary>The enclosing subnet. An invalid address is returned unchanged for the node to reject.</summary>
    public string Subnet
    {
        get
        {
            const int BitsPerByte = 8;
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
            {
                bytes[i] &= (byte)(
                    byte.MaxValue << (BitsPerByte - Math.Clamp(length - (i * BitsPerByte), 0, BitsPerByte))
                );
            }
            return $"{new IPAddress(bytes)}/{length}";
        }
    }
}

/// <param name="Gateway">The next hop, or empty to use the subnet's gateway.</param>
internal sealed record CniIpamRoute(string Destination, string Gateway)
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
        + FormatAttribute("metric", Metric)
        + FormatAttribute("mtu", Mtu)
        + FormatAttribute("advmss", AdvMss)
        + FormatAttribute("table", Table);

    private static string FormatAttribute(string key, int number) =>
        number == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" {key} {number}");
}
