using IpvlanActors.Domain.Flows;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Reads the connections of a host's containers in one network, or in all.</summary>
public sealed record FlowsQuery(NetworkId? Network) : IHostQuery<FlowsReply>;

/// <param name="Tracked">The addresses of the containers whose connections are all in the reply.</param>
/// <param name="Gaps">The reasons why connections or their sizes are missing.</param>
public sealed record FlowsReply(ValueList<SeenFlow> Flows, ValueList<Ip> Tracked, ValueList<string> Gaps)
    : IClusterMessage;

/// <summary>Reads the counters of a host's endpoints in one network, or in all.</summary>
public sealed record TrafficQuery(NetworkId? Network) : IHostQuery<TrafficReply>;

public sealed record TrafficReply(ValueList<EndpointTraffic> Endpoints, ValueList<string> Gaps) : IClusterMessage;
