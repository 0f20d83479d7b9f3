using System.Text.Json;

namespace IpvlanActors.Tests.Lab.Support;

/// <param name="Kind">The kind shown by <c>ip -d link</c>: dummy, vlan, ipvlan, veth or bridge. Empty for lo.</param>
/// <param name="Mode">The ipvlan mode: l2, l3 or l3s.</param>
/// <param name="Isolation">The ipvlan flag: bridge, private or vepa.</param>
public sealed record Link(
    int Index,
    string Name,
    string Kind,
    int? Vlan,
    string Mode,
    string Isolation,
    int Mtu,
    IReadOnlySet<string> Flags,
    string Alias,
    IReadOnlyList<Address> Addresses
)
{
    public bool IsUp => Flags.Contains("UP");

    /// <summary>Whether the link's alias or name has a prefix that ipvland uses for its own links.</summary>
    public bool IsOurs =>
        Alias.StartsWith("ipvland:", StringComparison.Ordinal)
        || Name.StartsWith("di-", StringComparison.Ordinal)
        || Name.StartsWith("iv-", StringComparison.Ordinal);

    /// <summary>The global-scope addresses with their prefix lengths, IPv4 first.</summary>
    public IReadOnlyList<string> GlobalAddresses => [.. Addresses.Where(a => a.Scope == "global").Select(a => a.Text)];

    public override string ToString() =>
        $"{Name}: {Kind} {(Vlan is { } id ? $"id {id} " : "")}{Mode} {Isolation} mtu {Mtu} "
        + $"<{string.Join(',', Flags.Order())}> alias '{Alias}'";
}

public sealed record Address(string Text, string Scope, string Broadcast, bool NoDad);

/// <param name="Text">The route as printed by <c>ip route</c>.</param>
public sealed record Route(string Text, string Destination, string Device, string Protocol, uint Metric, string Type)
{
    /// <summary>Whether the route has the protocol number that ipvland uses for all routes on a host.</summary>
    public bool IsOurs => Protocol == "213";

    public override string ToString() => Text;
}

/// <summary>A snapshot of a namespace's links, addresses and main routing table, taken with <c>ip</c>.</summary>
public sealed record NetnsSnapshot(IReadOnlyList<Link> Links, IReadOnlyList<Route> Routes)
{
    /// <summary>The <c>ip</c> commands that produce a snapshot.</summary>
    internal static readonly string[] Queries = ["addr show", "route show table all"];

    public Link Link(string name) =>
        Find(name) ?? throw new LabException($"No link {name} among: {string.Join("; ", Links)}");

    public Link? Find(string name) => Links.FirstOrDefault(l => l.Name == name);

    public IEnumerable<Route> OurRoutes => Routes.Where(r => r.IsOurs);

    /// <summary>The sorted routes, excluding link-local destinations.</summary>
    public IReadOnlyList<string> RouteTexts =>
        [
            .. Routes
                .Where(r => !r.Destination.StartsWith("fe80:", StringComparison.Ordinal))
                .Select(r => r.Text)
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>All links, addresses and routes, one per line, for comparing snapshots.</summary>
    public IReadOnlyList<string> AllState => Describe(_ => true, _ => true);

    /// <summary>
    /// The links, addresses and routes that ipvland does not own and must never change. Omits routes on a link created
    /// during the snapshot, because that link's owner is unknown.
    /// </summary>
    public IReadOnlyList<string> ForeignState
    {
        get
        {
            var foreignLinks = Links.Where(l => !l.IsOurs).Select(l => l.Name).Append("").ToHashSet();
            return Describe(l => !l.IsOurs, r => !r.IsOurs && foreignLinks.Contains(r.Device));
        }
    }

    private List<string> Describe(Func<Link, bool> links, Func<Route, bool> routes) =>
        [
            .. Links
                .Where(links)
                .SelectMany(l =>
                    l.Addresses.Where(a => a.Scope != "link").Select(a => $"{l.Name} {a}").Prepend(l.ToString())
                ),
            .. Routes.Where(routes).Select(r => $"{r} [{r.Protocol} {r.Metric}]").Order(StringComparer.Ordinal),
        ];

    /// <summary>Parses the JSON arrays that <c>ip -j -d</c> prints for <see cref="Queries"/>.</summary>
    public static NetnsSnapshot Parse(IReadOnlyList<string> arrays)
    {
        using var links = JsonDocument.Parse(arrays[0]);
        using var routes = JsonDocument.Parse(arrays[1]);
        return new(
            [.. links.RootElement.EnumerateArray().Where(l => l.TryGetProperty("ifname", out _)).Select(ReadLink)],
            [.. routes.RootElement.EnumerateArray().Where(r => Text(r, "table") == "main").Select(ReadRoute)]
        );
    }

    private static Link ReadLink(JsonElement link)
    {
        var info = link.TryGetProperty("linkinfo", out var i) ? i : default;
        var data = info.ValueKind == JsonValueKind.Object && info.TryGetProperty("info_data", out var d) ? d : default;
        return new(
            link.GetProperty("ifindex").GetInt32(),
            Text(link, "ifname"),
            Text(info, "info_kind"),
            Text(info, "info_kind") == "vlan" ? data.GetProperty("id").GetInt32() : null,
            Text(data, "mode"),
            Text(info, "info_kind") == "ipvlan" ? Isolation(data) : "",
            link.GetProperty("mtu").GetInt32(),
            link.GetProperty("flags").EnumerateArray().Select(f => f.GetString()!).ToHashSet(),
            Text(link, "ifalias"),
            [.. link.GetProperty("addr_info").EnumerateArray().Select(ReadAddress)]
        );
    }

    private static string Isolation(JsonElement data) =>
        new[] { "private", "vepa" }.FirstOrDefault(flag => data.TryGetProperty(flag, out var set) && set.GetBoolean())
        ?? "bridge";

    private static Address ReadAddress(JsonElement address) =>
        new(
            $"{Text(address, "local")}/{address.GetProperty("prefixlen").GetInt32()}",
            Text(address, "scope"),
            Text(address, "broadcast"),
            address.TryGetProperty("nodad", out var noDad) && noDad.GetBoolean()
        );

    private static Route ReadRoute(JsonElement route)
    {
        var type = Text(route, "type");
        var metric = route.TryGetProperty("metric", out var m) ? m.GetUInt32() : 0;
        var (protocol, scope, device) = (Text(route, "protocol"), Text(route, "scope"), Text(route, "dev"));
        var via = route.TryGetProperty("via", out var v)
            ? $"via {Text(v, "family")} {Text(v, "host")}"
            : FormatField("via", Text(route, "gateway"));
        var text = string.Join(
            ' ',
            new[]
            {
                type == "unicast" ? "" : type,
                Text(route, "dst"),
                via,
                type == "unicast" ? FormatField("dev", device) : "",
                protocol == "boot" ? "" : FormatField("proto", protocol),
                scope == "global" ? "" : FormatField("scope", scope),
                FormatField("src", Text(route, "prefsrc")),
                metric == 0 ? "" : $"metric {metric}",
            }.Where(word => word.Length > 0)
        );
        return new(text, Text(route, "dst"), device, protocol, metric, type);
    }

    private static string FormatField(string word, string value) => value.Length == 0 ? "" : $"{word} {value}";

    private static string Text(JsonElement element, string property) =>
        element.ValueKind == JsonValueKind.Object && element.TryGetProperty(property, out var value)
            ? value.ToString()
            : "";
}
