using System.Text.Json;
using IpvlanActors.Api;

namespace IpvlanActors.Cni;

/// <summary>
/// Reads and writes the result format of CNI 0.1.0 and 0.2.0, which has one section per address family and no
/// interfaces.
/// </summary>
internal static class LegacyResult
{
    /// <summary>Returns the family sections of a result, which a newer result does not have.</summary>
    public static List<JsonElement> ReadSections(JsonElement result) =>
        [.. new[] { result.ReadObject("ip4"), result.ReadObject("ip6") }.OfType<JsonElement>()];

    /// <summary>Writes the first address of each family, because the format has no room for more.</summary>
    public static void WriteSections(Utf8JsonWriter json, EndpointDetail endpoint, CniIpamResult? ipamResult)
    {
        foreach (var (n, address) in endpoint.Addresses.Index().DistinctBy(a => IsV6(a.Item)))
        {
            json.WriteStartObject(IsV6(address) ? "ip6" : "ip4");
            json.WriteString("ip", address);
            if ((ipamResult?.GetGateway(address) ?? endpoint.Gateways.ElementAtOrDefault(n)) is { Length: > 0 } gateway)
                json.WriteString("gateway", gateway);
            json.WriteStartArray("routes");
            foreach (var route in endpoint.Hops.Where(r => IsV6(r.Destination) == IsV6(address)))
            {
                json.WriteStartObject();
                json.WriteString("dst", route.Destination);
                if (route.Via.Length > 0)
                    json.WriteString("gw", route.Via);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }
    }

    private static bool IsV6(string text) => text.Contains(':', StringComparison.Ordinal);
}
