using System.Text.Json;

namespace IpvlanActors.Ctl.Bgp;

/// <summary>Queries the peers of the local BIRD and FRR daemons through <c>birdc</c> and <c>vtysh</c>.</summary>
/// <param name="run">Returns a program's output, or null if it is not installed or its daemon does not respond.</param>
internal sealed class BgpDaemonClient(Func<string, IReadOnlyList<string>, Task<string?>> run)
{
    /// <summary>The location of the daemon's control socket, or null for the default.</summary>
    public string? ControlPath { get; init; }

    public async Task<IReadOnlyList<BgpPeer>> GetPeers() => [.. await GetBirdPeers(), .. await GetFrrPeers()];

    private async Task<List<BgpPeer>> GetBirdPeers()
    {
        var peers = new List<BgpPeer>();
        foreach (var (name, state) in ParseBirdSessions(await RunBirdc("show", "protocols") ?? ""))
        {
            var router = FindValue(await RunBirdc("show", "protocols", "all", name) ?? "", "Neighbor address:");
            var routes =
                state == "Established" ? ParsePrefixes(await RunBirdc("show", "route", "export", name) ?? "") : [];
            peers.Add(new(router, "BIRD", state, routes));
        }

        return peers;
    }

    private async Task<List<BgpPeer>> GetFrrPeers()
    {
        var peers = new List<BgpPeer>();
        foreach (var family in new[] { "ipv4", "ipv6" })
        {
            foreach (
                var (router, state) in ParseFrrSessions(await RunVtysh($"show bgp {family} unicast summary json") ?? "")
            )
            {
                var command = $"show bgp {family} unicast neighbors {router} advertised-routes json";
                peers.Add(
                    new(
                        router,
                        "FRR",
                        state,
                        state == "Established" ? ParseAdvertisedRoutes(await RunVtysh(command) ?? "") : []
                    )
                );
            }
        }

        return peers;
    }

    private Task<string?> RunBirdc(params IReadOnlyList<string> args) =>
        run("birdc", ControlPath is null ? args : ["-s", ControlPath, .. args]);

    private Task<string?> RunVtysh(string command) =>
        run("vtysh", ControlPath is null ? ["-c", command] : ["--vty_socket", ControlPath, "-c", command]);

    /// <summary>
    /// Parses <c>birdc show protocols</c>, keeping the BGP sessions that <c>ipvlanctl bgp config</c> defined.
    /// </summary>
    internal static IEnumerable<(string Name, string State)> ParseBirdSessions(string protocols) =>
        from line in protocols.Split('\n')
        let words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
        where words.Length > 3 && words[1] == "BGP" && words[0].StartsWith("ipvland_", StringComparison.Ordinal)
        select (words[0], words.Length > 5 ? words[5] : words[3]);

    internal static IReadOnlyList<string> ParsePrefixes(string routes) =>
        [
            .. routes
                .Split('\n')
                .Select(l => l.Split(' ')[0])
                .Where(w => w.Contains('/', StringComparison.Ordinal) && char.IsAsciiHexDigit(w[0])),
        ];

    private static string FindValue(string text, string name) =>
        text.Split('\n')
            .Select(l => l.Trim())
            .Where(l => l.StartsWith(name, StringComparison.Ordinal))
            .Select(l => l[name.Length..].Trim())
            .FirstOrDefault("");

    internal static IReadOnlyList<(string Router, string State)> ParseFrrSessions(string json)
    {
        using var summary = Parse(json);
        return summary?.RootElement.TryGetProperty("peers", out var peers) == true
            ? [.. peers.EnumerateObject().Select(p => (p.Name, p.Value.GetProperty("state").GetString() ?? ""))]
            : [];
    }

    internal static IReadOnlyList<string> ParseAdvertisedRoutes(string json)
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

/// <summary>A router as seen by this host's BGP daemon.</summary>
/// <param name="State">The state reported by the daemon, <c>Established</c> if the session is up.</param>
/// <param name="Announced">The prefixes advertised to the router.</param>
internal sealed record BgpPeer(string Router, string Daemon, string State, IReadOnlyList<string> Announced)
{
    public bool IsSameFamily(string prefix) => IsV6(prefix) == IsV6(Router);

    private static bool IsV6(string text) => text.Contains(':', StringComparison.Ordinal);
}
