namespace IpvlanActors.Client;

/// <summary>Reads the traffic of containers.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>Lists the recent connections of the containers on all hosts, optionally filtered.</summary>
    public Task<FlowList> Flows(ListFlows? query = null, CancellationToken cancel = default) =>
        Ask(query ?? new(), cancel);

    /// <summary>Lists the bytes, packets and drops of the containers on all hosts, in one network or in all.</summary>
    public Task<TrafficList> Traffic(string network = "", CancellationToken cancel = default) =>
        Ask(new ListTraffic { Network = network }, cancel);
}
