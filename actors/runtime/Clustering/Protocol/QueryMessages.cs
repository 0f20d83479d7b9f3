using IpvlanActors.Domain.History;
using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>The reply to an <see cref="IHostQuery"/> that failed on the queried host.</summary>
public sealed record HostQueryRefused(Refusal Reason) : IClusterMessage, IRefusalReply;

/// <summary>An endpoint of the queried host, its traced address, and the address of the other end.</summary>
public sealed record TracedEndpoint(EndpointId Endpoint, Ip Address, Ip Peer);

/// <summary>Inspects the source of a trace and sends the probe.</summary>
/// <param name="PingsFromHost">Whether the host also pings the peer if the container gets no reply.</param>
public sealed record TraceSourceQuery(TracedEndpoint End, ProbePlan Plan, bool PingsFromHost)
    : IHostQuery<TraceStateReply>;

/// <summary>Inspects the target of a trace. Sent before the probe to start a capture, and again after it.</summary>
public sealed record TraceTargetQuery(TracedEndpoint End, ushort EchoId, bool IsAfterProbe)
    : IHostQuery<TraceStateReply>;

public sealed record TraceStateReply(EndState State) : IClusterMessage;

/// <summary>Searches a host's journal for current and former endpoints.</summary>
public sealed record WhoisQuery(EndpointSearch Search) : IHostQuery<WhoisReply>;

public sealed record WhoisReply(EndpointMatches Matches) : IClusterMessage;

/// <summary>Replays a host's journal up to a time.</summary>
public sealed record PastEndpointsQuery(DateTimeOffset At) : IHostQuery<PastEndpointsReply>;

public sealed record PastEndpointsReply(PastEndpoints State) : IClusterMessage;

/// <summary>Replays a voter's copy of the registry's journal up to a time.</summary>
public sealed record PastRegistryQuery(DateTimeOffset At) : IHostQuery<PastRegistryReply>;

public sealed record PastRegistryReply(PastRegistry State) : IClusterMessage;

/// <summary>Searches a host's journal, or its copy of the registry's, for events.</summary>
public sealed record EventsQuery(EventSearch Search) : IHostQuery<EventsReply>;

public sealed record EventsReply(EventPage Page) : IClusterMessage;

/// <summary>Asks a host about its current certificate, which may be newer than that of its open connections.</summary>
public sealed record CertificateQuery : IHostQuery<CertificateReply>;

/// <param name="Expires">The end of the certificate's validity, or null if the host has none.</param>
public sealed record CertificateReply(DateTimeOffset? Expires) : IClusterMessage;

/// <summary>Asks a host whether it uses a MAC address.</summary>
/// <param name="Claimant">If set, the query records that host's claim, and asks for the earlier ones instead.</param>
public sealed record MacQuery(string Mac, HostId? Claimant) : IHostQuery<MacReply>
{
    /// <summary>The network whose segment is meant, or null for all networks without NAT.</summary>
    public NetworkId? Network { get; init; }
}

/// <param name="Holder">A description of the endpoint that has the address, or empty.</param>
public sealed record MacReply(string Holder, ValueList<HostId> Claimants) : IClusterMessage;
