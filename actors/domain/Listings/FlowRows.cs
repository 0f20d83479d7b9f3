namespace IpvlanActors.Domain.Listings;

/// <summary>The recent connections from one service, container, host or address to a port of another.</summary>
/// <param name="From">
/// A container or Compose service as <c>NETWORK/NAME</c>, a host as <c>NAME (host)</c>, or an address. Many addresses
/// outside the cluster are summarised as <c>any@internet</c> or <c>any@outside</c>.
/// </param>
/// <param name="To">Likewise for the server.</param>
/// <param name="Port">Such as <c>443/tcp</c> or <c>icmp</c>.</param>
/// <param name="Network">The server's network, or the client's if the server is no container.</param>
/// <param name="State">
/// <c>answered</c>, <c>unanswered</c>, <c>denied</c>, or <c>audited</c> if a closed network would deny it.
/// </param>
/// <param name="Connections">The number of connections that are open or have recently ended.</param>
public sealed record FlowDetail(string From, string To, string Port, string Network, string State, long Connections)
{
    /// <summary>Their bytes in both directions, with IP headers, or null if the kernel has not counted them.</summary>
    public long? Bytes { get; init; }

    /// <summary>The number of packets that network policy has denied or audited.</summary>
    public long DeniedPackets { get; init; }
}

/// <summary>The flows of all hosts. Denied and audited ones come first, and the others are ordered by size.</summary>
/// <param name="Gaps">The reasons why the list may be incomplete.</param>
public sealed record FlowReport(IReadOnlyList<FlowDetail> Flows, IReadOnlyList<string> Gaps);

/// <summary>The counters of an endpoint's interface, since it was created.</summary>
/// <param name="Id">The endpoint's ID.</param>
/// <param name="Name">The pod as <c>NAMESPACE/POD</c>, the container's name, or else the endpoint's own name.</param>
public sealed record EndpointTraffic(string Id, string Name, string Network, string Host)
{
    public long ReceivedBytes { get; init; }

    public long SentBytes { get; init; }

    public long ReceivedPackets { get; init; }

    public long SentPackets { get; init; }

    /// <summary>The packets that the interface has dropped in either direction.</summary>
    public long Drops { get; init; }
}

/// <summary>The joined endpoints of all hosts, with the most bytes first.</summary>
/// <param name="Gaps">The reasons why the list may be incomplete.</param>
public sealed record TrafficReport(IReadOnlyList<EndpointTraffic> Endpoints, IReadOnlyList<string> Gaps);
