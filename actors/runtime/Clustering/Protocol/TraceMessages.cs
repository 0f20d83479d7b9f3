using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Runtime.Clustering.Protocol;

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
