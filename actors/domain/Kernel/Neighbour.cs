namespace IpvlanActors.Domain.Kernel;

/// <summary>A next hop to a peer: its address and the local link it is on.</summary>
public readonly record struct Hop(Ip Address, LinkName Link)
{
    /// <summary>Whether the peer is behind a router and reached through a tunnel.</summary>
    public bool IsTunnelled { get; init; }

    /// <summary>Returns a route's next hop, or null if it has no gateway.</summary>
    public static Hop? FromRoute(Route? route) =>
        route is { NextHop: { } address, Device: { } link }
            ? new(route.Tunnel ?? address, link) { IsTunnelled = route.Tunnel is not null }
            : null;

    public override string ToString() => IsTunnelled ? $"{Address} (tunnel)" : $"{Address} dev {Link}";
}

/// <summary>The ARP or NDP state of a next hop. The remote kernel responds even if its daemon is down.</summary>
public enum NeighbourState : byte
{
    /// <summary>No entry, NUD_STALE or NUD_DELAY: reachability is unconfirmed.</summary>
    Unconfirmed,

    /// <summary>NUD_REACHABLE: the neighbour responded recently.</summary>
    Reachable,

    /// <summary>NUD_INCOMPLETE, NUD_PROBE: a probe is outstanding.</summary>
    Probing,

    /// <summary>NUD_FAILED: the neighbour did not respond, and packets to it are dropped.</summary>
    Failed,

    /// <summary>NUD_PERMANENT, NUD_NOARP: the entry is static, or the link does not use address resolution.</summary>
    Permanent,
}
