using System.Net;
using System.Net.Sockets;

namespace IpvlanActors.Ctl.Bgp;

/// <summary>The input for generating a BGP configuration.</summary>
/// <param name="CommandText">The command line, quoted in the first line of the configuration.</param>
internal sealed record BgpPlan(
    BgpDetail Node,
    uint As,
    uint RouterAs,
    IReadOnlyList<BgpSession> Sessions,
    string CommandText
)
{
    /// <summary>The router ID, which BGP requires in IPv4 notation regardless of the address family.</summary>
    public string RouterId =>
        Sessions.Select(s => s.Local).Concat(GetNextHops(AddressFamily.InterNetwork)).FirstOrDefault(IsIPv4)?.ToString()
        ?? DeriveId(Sessions[0].Local);

    /// <summary>The ID for a router that may have no IPv4 address to select one from, or null if it has one.</summary>
    public string? Ipv6OnlyRouterId => Sessions.Any(s => IsIPv4(s.Router)) ? null : DeriveId(Sessions[0].Router);

    /// <summary>Whether the hosts and the router are in the same AS (iBGP).</summary>
    public bool IsInternal => As == RouterAs;

    /// <summary>One session for each subnet from which hosts connect to a router.</summary>
    public IReadOnlyList<BgpSession> ListenRanges => [.. Sessions.DistinctBy(s => s.Network)];

    public IEnumerable<AddressFamily> Families => Sessions.Select(s => s.Family).Distinct().Order();

    /// <summary>Subnets of all L3 networks of a family.</summary>
    public IReadOnlyList<string> Subnets(AddressFamily family) =>
        [.. Node.Networks.SelectMany(n => Subnets(n, family)).Distinct()];

    /// <summary>
    /// Returns the subnets that are not reached through the session's link and need an explicit next hop.
    /// </summary>
    public IEnumerable<(IReadOnlyList<string> Subnets, string NextHop)> GetNextHopOverrides(BgpSession session) =>
        Node
            .Networks.Select(n => (Subnets: Subnets(n, session.Family), NextHop: GetNextHop(n, session.Family)))
            .Where(n => n.Subnets.Count > 0 && n.NextHop.Length > 0 && n.NextHop != session.Local.ToString())
            .GroupBy(n => n.NextHop, n => n.Subnets)
            .Select(g => ((IReadOnlyList<string>)[.. g.SelectMany(s => s)], g.Key));

    /// <summary>
    /// Returns the networks that routers cannot reach, because their parent has no address of this family.
    /// </summary>
    public IEnumerable<BgpNetwork> GetUnreachableNetworks(AddressFamily family) =>
        Node.Networks.Where(n => Subnets(n, family).Count > 0 && GetNextHop(n, family).Length == 0);

    public static string GetFamilyName(AddressFamily family) => family == AddressFamily.InterNetwork ? "IPv4" : "IPv6";

    public static char GetIpVersion(AddressFamily family) => family == AddressFamily.InterNetwork ? '4' : '6';

    /// <summary>Returns the comment that both configuration formats use for an unreachable network.</summary>
    /// <param name="comment">The format's comment character.</param>
    public static string FormatUnreachableComment(BgpNetwork network, AddressFamily family, char comment) =>
        $"""
            {comment} Not announced: {network.Name}. This host has no {GetFamilyName(
                family
            )} address on {network.Parent} to use as
            {comment} the next hop to its containers. Add an address and regenerate this file.

            """;

    public static IReadOnlyList<string> Subnets(BgpNetwork network, AddressFamily family) =>
        [
            .. network.Subnets.Where(s =>
                s.Contains(':', StringComparison.Ordinal) == (family != AddressFamily.InterNetwork)
            ),
        ];

    private IEnumerable<IPAddress> GetNextHops(AddressFamily family) =>
        Node.Networks.Select(n => GetNextHop(n, family)).Where(h => h.Length > 0).Select(IPAddress.Parse);

    private static string GetNextHop(BgpNetwork network, AddressFamily family) =>
        family == AddressFamily.InterNetwork ? network.NextHop4 : network.NextHop6;

    /// <summary>Builds an ID from the end of an IPv6 address, because iBGP peers must have different IDs.</summary>
    private static string DeriveId(IPAddress address) => $"10.{string.Join('.', address.GetAddressBytes()[^3..])}";

    private static bool IsIPv4(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork;
}

/// <param name="Local">The source address used to reach the router.</param>
/// <param name="Network">The subnet of the local source address, which also contains the other hosts.</param>
internal sealed record BgpSession(IPAddress Router, IPAddress Local, string Network)
{
    public AddressFamily Family => Router.AddressFamily;

    /// <summary>Whether the router is outside the subnet of the local address.</summary>
    public bool IsMultihop => !IPNetwork.Parse(Network).Contains(Router);
}
