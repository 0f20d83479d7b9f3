using IpvlanActors.Client.Actors;

namespace IpvlanActors.Client;

/// <summary>
/// Lists the recent connections of the containers on all hosts. The reply is a <see cref="FlowList"/>.
/// </summary>
public sealed record ListFlows : IpvlanRequest, IRequest<FlowList>
{
    /// <summary>
    /// Selects clients by container, service, project, namespace, network, host, address or prefix. Empty for all.
    /// </summary>
    public string From { get; init; } = "";

    /// <summary>Likewise selects servers.</summary>
    public string To { get; init; } = "";

    /// <summary>The name or ID of a network that either end must be in, or empty.</summary>
    public string Network { get; init; } = "";

    /// <summary>The name or ID of the host that handles the request, or empty for any host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<FlowList>> IRequest<FlowList>.Prepare()
    {
        var request = new Wire.ListFlows
        {
            From = From,
            To = To,
            Network = Network,
        };
        return async r =>
        {
            var reply = r.Require((await r.SendQuery(new() { ListFlows = request })).Flows);
            return new([.. reply.Flows.Select(FromProto)], [.. reply.Gaps]);
        };
    }

    private static FlowInfo FromProto(Wire.Flow f) =>
        new(f.From, f.To, f.Port, f.State)
        {
            Network = f.Network,
            Connections = f.Connections,
            Bytes = f.HasBytes ? f.Bytes : null,
            DeniedPackets = f.DeniedPackets,
        };
}

/// <summary>Flows. Denied and audited ones come first, and the others are ordered by size.</summary>
/// <param name="Gaps">The reasons why the list may be incomplete.</param>
public sealed record FlowList(IReadOnlyList<FlowInfo> Flows, IReadOnlyList<string> Gaps) : IIpvlanMessage;

/// <summary>The recent connections from one service, container, host or address to a port of another.</summary>
/// <param name="From">
/// A container or Compose service as <c>NETWORK/NAME</c>, a host as <c>NAME (host)</c>, or an address. Many addresses
/// outside the cluster are summarised as <c>any@internet</c> or <c>any@outside</c>.
/// </param>
/// <param name="To">Likewise for the server.</param>
/// <param name="Port">Such as <c>443/tcp</c> or <c>icmp</c>.</param>
/// <param name="State"><c>answered</c>, <c>unanswered</c>, <c>denied</c> or <c>audited</c>.</param>
public sealed record FlowInfo(string From, string To, string Port, string State) : IIpvlanMessage
{
    /// <summary>The server's network, or the client's if the server is no container.</summary>
    public string Network { get; init; } = "";

    /// <summary>The number of connections that are open or have recently ended.</summary>
    public long Connections { get; init; }

    /// <summary>Their bytes in both directions, or null if the kernel has not counted them.</summary>
    public long? Bytes { get; init; }

    /// <summary>The number of packets that network policy has denied or audited.</summary>
    public long DeniedPackets { get; init; }
}

/// <summary>Lists the counters of the containers on all hosts. The reply is a <see cref="TrafficList"/>.</summary>
public sealed record ListTraffic : IpvlanRequest, IRequest<TrafficList>
{
    /// <summary>The name or ID of a network, or empty for all.</summary>
    public string Network { get; init; } = "";

    /// <summary>The name or ID of the host that handles the request, or empty for any host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<TrafficList>> IRequest<TrafficList>.Prepare()
    {
        var request = new Wire.ListTraffic { Network = Network };
        return async r =>
        {
            var reply = r.Require((await r.SendQuery(new() { ListTraffic = request })).Traffic);
            return new([.. reply.Endpoints.Select(FromProto)], [.. reply.Gaps]);
        };
    }

    private static TrafficInfo FromProto(Wire.EndpointTraffic e) =>
        new(e.Id, e.Name, e.Network, e.Host)
        {
            ReceivedBytes = e.ReceivedBytes,
            SentBytes = e.SentBytes,
            ReceivedPackets = e.ReceivedPackets,
            SentPackets = e.SentPackets,
            Drops = e.Drops,
        };
}

/// <summary>The joined endpoints, with the most bytes first.</summary>
/// <param name="Gaps">The reasons why the list may be incomplete.</param>
public sealed record TrafficList(IReadOnlyList<TrafficInfo> Endpoints, IReadOnlyList<string> Gaps) : IIpvlanMessage;

/// <summary>The counters of an endpoint's interface, since it was created.</summary>
/// <param name="Id">The endpoint's ID.</param>
/// <param name="Name">The pod as <c>NAMESPACE/POD</c>, the container's name, or else the endpoint's own name.</param>
public sealed record TrafficInfo(string Id, string Name, string Network, string Host) : IIpvlanMessage
{
    /// <summary>The bytes that the container has received.</summary>
    public long ReceivedBytes { get; init; }

    /// <summary>The bytes that the container has sent.</summary>
    public long SentBytes { get; init; }

    /// <summary>The packets that the container has received.</summary>
    public long ReceivedPackets { get; init; }

    /// <summary>The packets that the container has sent.</summary>
    public long SentPackets { get; init; }

    /// <summary>The packets that the interface has dropped in either direction.</summary>
    public long Drops { get; init; }
}
