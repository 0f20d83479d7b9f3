namespace IpvlanActors.Domain.Listings;

/// <param name="Status">
/// The Akka.Cluster member status (<c>Up</c>, <c>WeaklyUp</c>, <c>Joining</c>, ...), <c>gone</c>, or <c>waiting</c> for
/// the local host until it has rejoined.
/// </param>
/// <param name="CopyOf">
/// If this member is ignored because it runs on a copy of another member's data directory, the address of that other
/// member. Otherwise empty.
/// </param>
/// <param name="State">
/// The state of the member's routes: <c>live</c>, <c>suspect</c>, <c>stale</c> or <c>withdrawn</c>. Empty for the local
/// host.
/// </param>
/// <param name="Why">The reason the state is not live, otherwise empty.</param>
public sealed record MemberDetail(
    string Host,
    string HostId,
    string Address,
    string Status,
    bool Reachable,
    bool Registry,
    int Blocks,
    int Routes,
    string CopyOf = "",
    string State = "",
    string Why = ""
)
{
    /// <summary>Whether the host is attached to members instead of being one, as in a large cluster.</summary>
    public bool Agent { get; init; }

    /// <summary>
    /// <c>registry</c> if the registry runs there, <c>voter</c> for another voter, <c>standby</c> for a host that can
    /// take over a registry without voters, and otherwise empty.
    /// </summary>
    public string Role { get; init; } = "";

    /// <summary>The version of ipvland. Empty for an absent host.</summary>
    public string Version { get; init; } = "";

    /// <summary>Returns the status to show users. Akka keeps calling a member Up until it is removed.</summary>
    public static string GetDisplayStatus(string status, bool isReachable) =>
        status is "Up" or "WeaklyUp" && !isReachable ? "down" : status;

    /// <summary>The table of 'ipvlanctl cluster ls' and 'cluster status'.</summary>
    public static Column[] Columns =>
        [
            new("HOST", "host"),
            new("ADDRESS", "address"),
            new("STATUS", "status"),
            new("REACHABLE", "reachable"),
            new("REGISTRY", "registry"),
            new("AGENT", "agent") { IsOptional = true },
            new("BLOCKS", "blocks"),
            new("ROUTES", "routes"),
            new("STATE", "state", "live", "suspect", "stale", "withdrawn"),
            new("WHY", "why"),
        ];
}

/// <param name="State"><c>ready</c>, <c>degraded</c>, or <c>fenced</c>.</param>
/// <param name="Problems">Up to 100 error messages, each with a suggested fix.</param>
public sealed record NodeState(
    string Host,
    string HostId,
    long Incarnation,
    string State,
    IReadOnlyList<string> Problems
)
{
    /// <summary>Up to 100 health conditions, errors first. The errors also appear in problems.</summary>
    public IReadOnlyList<ConditionDetail> Conditions { get; init; } = [];
}

/// <summary>A health condition of the node.</summary>
/// <param name="Code">A stable identifier, listed in the manual's page on monitoring.</param>
/// <param name="Severity"><c>error</c>, or <c>warning</c>, which leaves the node ready.</param>
/// <param name="Advice">How to fix it, or empty if the text already includes the fix.</param>
public sealed record ConditionDetail(string Code, string Severity, string Text, string Advice);

/// <summary>A route that this host advertises or has received from a peer.</summary>
/// <param name="State">
/// <c>own</c> (advertised by this host), <c>accepted</c>, <c>suspect</c> (the peer is unreachable), <c>stale</c> (the
/// peer is not a member or has been unreachable for a long time), <c>withdrawn</c> (the next hop is down),
/// <c>routed</c> (traffic goes to the router, as set by the between_racks option) or <c>rejected</c>.
/// </param>
/// <param name="Kernel">
/// The route's status in the kernel: <c>installed</c>, <c>overruled</c> (shadowed by a route from another source, such
/// as BGP), <c>missing</c>, <c>conflict</c> or <c>-</c>.
/// </param>
/// <param name="Reason">The reason the route is rejected, shadowed or not installed, otherwise empty.</param>
public sealed record RouteDetail(
    string Prefix,
    string Network,
    string Host,
    string NextHop,
    string Device,
    string State,
    string Kernel,
    string Reason
)
{
    public string NetworkId { get; init; } = "";

    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string NetworkDisplayName { get; init; } = "";

    public string HostId { get; init; } = "";

    /// <summary>
    /// How traffic is forwarded: <c>native</c> (directly on the segment), <c>tunnel</c>, <c>router</c> (through a
    /// router that has the route, for example from BGP) or <c>-</c> (no path, or this host's own route).
    /// </summary>
    public string Path { get; init; } = "-";

    /// <summary>The table of 'ipvlanctl route ls'.</summary>
    public static Column[] Columns =>
        [
            new("PREFIX", "prefix"),
            new("NETWORK", "network") { PreferredField = "networkDisplayName" },
            new("HOST", "host"),
            new("NEXT HOP", "nextHop"),
            new("DEVICE", "device"),
            new("STATE", "state", "own", "accepted", "suspect", "stale", "withdrawn", "routed", "rejected"),
            new("KERNEL", "kernel", "installed", "missing", "conflict", "overruled", "-"),
            new("PATH", "path", "native", "tunnel", "router", "-"),
            new("REASON", "reason"),
        ];
}
