namespace IpvlanActors.Domain.Tracing;

/// <summary>The state of one container and its host with respect to the other end of a trace.</summary>
public sealed record EndState
{
    /// <summary>The path of the container's namespace, or empty if the endpoint is not joined to one.</summary>
    public string Netns { get; init; } = "";

    /// <summary>The type of the container's link, or of its network's links if the link is missing.</summary>
    public LinkType Type { get; init; } = LinkType.Default;

    /// <inheritdoc cref="NetworkSpec.IsIsolated"/>
    public bool IsIsolated { get; init; }

    /// <summary>The container's link, or null if it or its namespace is missing.</summary>
    public LinkInfo? Link { get; init; }

    /// <summary>Whether <see cref="Link"/> has the endpoint's address.</summary>
    public bool HasAddress { get; init; }

    public string ParentName { get; init; } = "";

    /// <summary>The parent link, or null if it is missing.</summary>
    public LinkInfo? Parent { get; init; }

    public bool IsParentInContainer { get; init; }

    /// <summary>The host's link to a NAT network, or empty if the container's link is on the parent.</summary>
    public string GatewayLink { get; init; } = "";

    /// <summary>The host's address on the parent link, or null if it has none in the traced family.</summary>
    public Ip? HostAddress { get; init; }

    /// <summary>The host's address block that contains the container's address, or null.</summary>
    public Prefix? Block { get; init; }

    /// <summary>Whether the other end is an address of this container's host.</summary>
    public bool IsPeerOwnHost { get; init; }

    /// <summary>Whether NAT gives the source's packets the host's address. They then follow all host routes.</summary>
    public bool IsTranslated { get; init; }

    /// <summary>The container's route to the other end, or null if no route matches.</summary>
    public RouteInfo? ContainerRoute { get; init; }

    /// <summary>The host's route to the other end, or null if no route matches or the mode is L2.</summary>
    public RouteInfo? HostRoute { get; init; }

    /// <summary>The next hop whose failure made ipvland withdraw the route to the other end, or null.</summary>
    public Ip? DeadHop { get; init; }

    /// <summary>The reason ipvland rejected the route to the other end, or empty.</summary>
    public string RouteRejection { get; init; } = "";

    /// <summary>The state of WireGuard, or null unless both ends are on encrypted networks.</summary>
    public EncryptedPath? Encryption { get; init; }

    /// <summary>Whether the container's conntrack table is full.</summary>
    public bool IsContainerTableFull { get; init; }

    /// <summary>Whether the host's conntrack table is full, and the container's packets pass the host.</summary>
    public bool IsHostTableFull { get; init; }

    /// <summary>The probe packets seen on the host's links, or null if they were not captured.</summary>
    public Sightings? Seen { get; init; }

    /// <summary>The nftables rule or policy on the host that dropped a probe through NAT, or empty.</summary>
    public string DroppedBy { get; init; } = "";

    /// <summary>The target's counter increase during the probe, or null if it was not measured.</summary>
    public EchoCounters? Echoes { get; init; }

    /// <summary>The result of the source's probe, or null if no probe was sent.</summary>
    public ProbeResult? Probe { get; init; }

    /// <summary>Whether the container's packets to the other end pass through the host's routing table.</summary>
    public bool IsRoutedByHost => HasGateway || (!Type.HasNeighbours && !IsParentInContainer);

    /// <summary>Whether the host forwards the container's packets from <see cref="GatewayLink"/>.</summary>
    public bool HasGateway => GatewayLink.Length > 0;

    /// <summary>The link other than the parent by which translated packets leave the host, or null.</summary>
    public string? NatUplink =>
        IsTranslated && HostRoute is { Device: { Length: > 0 } device } && device != ParentName ? device : null;

    /// <summary>Whether the container sends to the other end through a link that is not this endpoint's.</summary>
    public bool UsesOtherLink => ContainerRoute is { Device: { Length: > 0 } device } && device != Link?.Name;

    /// <summary>Whether a probe can be sent from the endpoint's address without leaving by another link.</summary>
    public bool CanProbe => Link is { IsUp: true } && HasAddress && !UsesOtherLink;
}

public sealed record LinkInfo(string Name, bool IsUp, bool HasCarrier, int Mtu)
{
    /// <summary>The VLAN ID, or 0 if the link is not a VLAN.</summary>
    public int Vlan { get; init; }
}

/// <param name="PeerPort">The UDP port of the other end's host, or 0 if this host has no key for it.</param>
/// <param name="CrossesParents">Whether the two networks have different parents on this host.</param>
public sealed record EncryptedPath(int PeerPort, bool HasSession, bool CrossesParents);

/// <summary>The route that the kernel selects for a destination.</summary>
/// <param name="Text">The route in iproute2 syntax.</param>
/// <param name="Device">The output link, or empty for a multipath or discarding route.</param>
/// <param name="Gateway">The gateway, or null if the destination is on-link.</param>
public sealed record RouteInfo(string Text, string Device, Ip? Gateway)
{
    /// <summary>Whether this is a blackhole or unreachable route.</summary>
    public bool Discards { get; init; }

    /// <summary>Whether this is a host route that ipvland installed.</summary>
    public bool IsOwn { get; init; }

    /// <summary>Whether the next hop responded to ARP or NDP, or null if it has no neighbour entry.</summary>
    public bool? IsResolved { get; init; }

    /// <summary>The UDP port of the tunnel that carries the route, or 0 if it is not tunnelled.</summary>
    public int TunnelPort { get; init; }
}

/// <summary>The kinds of probe packet that a host's links received or transmitted.</summary>
[Flags]
public enum Sightings : byte
{
    None = 0,
    RequestOut = 1,
    RequestIn = 2,
    ReplyOut = 4,
    ReplyIn = 8,
}

/// <summary>A namespace's counts of ICMP echo requests received and replies sent, for all peers.</summary>
public sealed record EchoCounters(long Requests, long Replies)
{
    public EchoCounters Since(EchoCounters earlier) => new(Requests - earlier.Requests, Replies - earlier.Replies);
}

/// <summary>The result of probing from the source's namespace.</summary>
/// <param name="Sent">The number of small echo requests sent. Sending stops at the first reply.</param>
/// <param name="RoundTrip">The round-trip time of the first reply, or null if there was none.</param>
public sealed record ProbeResult(int Sent, TimeSpan? RoundTrip)
{
    /// <summary>The error with which the container's kernel refused to send, or empty.</summary>
    public string SendError { get; init; } = "";

    /// <summary>The sender and meaning of an ICMP error that a request caused, or empty.</summary>
    public string IcmpError { get; init; } = "";

    /// <summary>Whether the target replied to the source's host. Tested only if the container got no reply.</summary>
    public bool RepliesToHost { get; init; }

    /// <summary>The packet size that the sender may use: the links' MTU, lowered by any "too big" errors.</summary>
    public int ExpectedMtu { get; init; }

    /// <summary>The size of the largest packet that was echoed, or 0 if it was not measured.</summary>
    public int LargestPacket { get; init; }

    /// <summary>The number of requests that measured packet loss, or 0 if it was not measured.</summary>
    public int SeriesSent { get; init; }

    /// <summary>How many of <see cref="SeriesSent"/> got no reply.</summary>
    public int SeriesLost { get; init; }

    public PortState Port { get; init; }
}

/// <summary>The result of a TCP connection attempt. The numeric values are sent between hosts.</summary>
public enum PortState : byte
{
    NotTested = 0,
    Open = 1,
    Refused = 2,
    NoResponse = 3,
}
