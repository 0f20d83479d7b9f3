using System.Text.Json;

namespace IpvlanActors.Ctl.Bgp;

/// <summary>Queries the peers of the local BIRD and FRR daemons through <c>birdc</c> and <c>vtysh</c>.</summary>
/// <param name="run">Returns a program's output, or null if it is not installed or its daemon does not respond.</param>
internal sealed class BgpDaemons(Func<string, IReadOnlyList<string>, Task<string?>> run)
{
    /// <summary>The location of the daemon's control socket, or null for the default.</summary>
    public string? Control { get; init; }

    public async Task<IReadOnlyList<BgpPeer>> Peers() => [.. await Bird(), .. await Frr()];

    private async Task<List<BgpPeer>> Bird()
    {
        var peers = new List<BgpPeer>();
        foreach (var (name, state) in BirdSessions(await Birdc("show", "protocols") ?? ""))
        {
            var router = Value(await Birdc("show", "protocols", "all", name) ?? "", "Neighbor address:");
            var routes = state == "Established" ? Prefixes(await Birdc("show", "route", "export", name) ?? "") : [];
            peers.Add(new(router, "BIRD", state, routes));
        }

        return peers;
    }

    private async Task<List<BgpPeer>> Frr()
    {
        var peers = new List<BgpPeer>();
        foreach (var family in new[] { "ipv4", "ipv6" })
        {
            foreach (var (router, state) in FrrSessions(await Vtysh($"show bgp {family} unicast summary json") ?? ""))
            {
                var told = $"show bgp {family} unicast neighbors {router} advertised-routes json";
                peers.Add(new(router, "FRR", state, state == "Established" ? Told(await Vtysh(told) ?? "") : []));
            }
        }

        return peers;
    }

    private Task<string?> Birdc(params IReadOnlyList<string> words) =>
        run("birdc", Control is null ? words : ["-s", Control, .. words]);

    private Task<string?> Vtysh(string command) =>
        run("vtysh", Control is null ? ["-c", command] : ["--vty_socket", Control, "-c", command]);

    /// <summary>Returns the sessions defined by the generated configuration.</summary>
    internal static IEnumerable<(string Name, string State)> BirdSessions(string protocols) =>
        from line in protocols.Split('\n')
        let words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
        where words.Length > 3 && words[1] == "BGP" && words[0].StartsWith("ipvland_", StringComparison.Ordinal)
        select (words[0], words.Length > 5 ? words[5] : words[3]);

    internal static IReadOnlyList<string> Prefixes(string routes) =>
        [
            .. routes
                .Split('\n')
                .Select(l => l.Split(' ')[0])
                .Where(w => w.Contains('/', StringComparison.Ordinal) && char.IsAsciiHexDigit(w[0])),
        ];

    private static string Value(string text, string name) =>
        text.Split('\n')
            .Select(l => l.Trim())
            .Where(l => l.StartsWith(name, StringComparison.Ordinal))
            .Select(l => l[name.Length..].Trim())
            .FirstOrDefault("");

    internal static IReadOnlyList<(string Router, string State)> FrrSessions(string json)
    {
        using var summary = Parse(json);
        return summary?.RootElement.TryGetProperty("peers", out var peers) == true
            ? [.. peers.EnumerateObject().Select(p => (p.Name, p.Value.GetProperty("state").GetString() ?? ""))]
            : [];
    }

    internal static IReadOnlyList<string> Told(string json)
    {
        using var reply = Parse(json);
        return reply?.RootElement.TryGetProperty("advertisedRoutes", out var routes) == true
            ? [.. routes.EnumerateObject().Select(r => r.Name)]
            : [];
    }

    /// <summary>Returns null for the plain-text error printed when the daemon is down or has BGP disabled.</summary>
    private static JsonDocument? Parse(string text)
    {
        try
        {
            return JsonDocument.Parse(text);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
