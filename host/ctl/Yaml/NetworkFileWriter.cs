using System.Globalization;
using System.Text;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>Writes networks as a Compose file that <see cref="NetworkFile"/> reads back unchanged.</summary>
internal static class NetworkFileWriter
{
    /// <summary>YAML limits a key to 1024 characters unless it is introduced by a question mark.</summary>
    private const int MaxImplicitKeyLength = 1000;

    /// <summary>The words that YAML 1.1 reads as Booleans or null.</summary>
    private static readonly string[] ReservedWords = ["true", "false", "yes", "no", "on", "off", "y", "n", "null"];

    public static string Write(IReadOnlyList<CreateNetworkRequest> networks) =>
        networks.Count == 0
            ? "networks: {}\n"
            : string.Concat(Section("networks", networks.SelectMany(FormatNetwork)).Select(line => line + "\n"));

    private static IEnumerable<string> FormatNetwork(CreateNetworkRequest network) =>
        Section(
            Quote(network.Name),
            [
                "driver: ipvland",
                .. Section("driver_opts", FormatPairs(network.Options)),
                .. network.Internal ? ["internal: true"] : Array.Empty<string>(),
                .. network.Ipv4 ? Array.Empty<string>() : ["enable_ipv4: false"],
                .. HasIpv6(network) ? ["enable_ipv6: true"] : Array.Empty<string>(),
                .. Section(
                    "ipam",
                    Section("config", (network.Subnets ?? []).SelectMany(s => FormatSubnet(s, network)))
                ),
                .. Section("labels", FormatPairs(network.Labels)),
            ]
        );

    private static bool HasIpv6(CreateNetworkRequest network) =>
        network.Ipv6 || network.Subnets?.Any(s => s.Contains(':', StringComparison.Ordinal)) == true;

    private static IEnumerable<string> FormatSubnet(string subnet, CreateNetworkRequest network)
    {
        var prefix = Prefix.Parse(subnet);
        yield return $"- subnet: {Quote(subnet)}";
        if (FindGateway(prefix, network) is { } gateway)
            yield return $"  gateway: {Quote(gateway.ToString())}";
        if (network.IpRanges?.FirstOrDefault(r => AddressRange.Parse(r)?.Overlaps(prefix) == true) is { } range)
            yield return $"  ip_range: {Quote(range)}";
        var reserved = network.AuxAddresses?.Where(a => prefix.Contains(Ip.Parse(a.Value)));
        foreach (var line in Section("aux_addresses", FormatPairs(reserved)))
            yield return $"  {line}";
    }

    /// <summary>Returns the gateway in a subnet, or else the gateway of its family outside all subnets.</summary>
    private static Ip? FindGateway(Prefix subnet, CreateNetworkRequest network)
    {
        var gateways = (network.Gateways ?? []).Select(g => Ip.Parse(g)).Where(g => g.Family == subnet.Family).ToList();
        var outside = gateways.Where(g => !network.Subnets!.Any(s => Prefix.Parse(s).Contains(g)));
        return gateways.Where(g => subnet.Contains(g)).Concat(outside).Select(g => (Ip?)g).FirstOrDefault();
    }

    /// <summary>Returns a key followed by its indented lines, or nothing if there are no lines.</summary>
    private static IEnumerable<string> Section(string key, IEnumerable<string> lines) =>
        lines.Select(line => $"  {line}").ToList() is [_, ..] indented ? indented.Prepend($"{key}:") : [];

    private static IEnumerable<string> FormatPairs(IEnumerable<KeyValuePair<string, string>>? pairs) =>
        (pairs ?? [])
            .OrderBy(p => p.Key, StringComparer.Ordinal)
            .Select(p => (Key: Quote(p.Key), Value: Quote(p.Value.Replace("$", "$$", StringComparison.Ordinal))))
            .SelectMany(p =>
                p.Key.Length > MaxImplicitKeyLength ? new[] { $"? {p.Key}", $": {p.Value}" } : [$"{p.Key}: {p.Value}"]
            );

    /// <summary>Quotes text unless every YAML parser reads it as the same string without quotes.</summary>
    private static string Quote(string text)
    {
        var isPlain =
            text is [var first, ..]
            && text[^1] != ':'
            && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '/' or ':' or '@' or '-')
            && (char.IsAsciiLetter(first) || (char.IsAsciiDigit(first) && Prefix.TryParse(text, out _)) || IsV4(text))
            && !ReservedWords.Contains(text, StringComparer.OrdinalIgnoreCase);
        if (isPlain)
            return text;
        var quoted = new StringBuilder("\"");
        foreach (var c in text)
        {
            if (c is '"' or '\\')
                quoted.Append('\\').Append(c);
            else if (c is '\n' or '\t' or '\uFEFF' or '\uFFFE' or '\uFFFF')
                quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:X4}");
            else
                quoted.Append(c);
        }

        return PrintableText.Escape(quoted.Append('"').ToString());
    }

    private static bool IsV4(string text) => Ip.TryParse(text, out var address) && address.Family == IpFamily.V4;
}
