namespace IpvlanActors.Domain.Tracing;

/// <summary>Collects the kernel's state for a trace. Thread-safe. Every method blocks, for a bounded time.</summary>
public interface IPathInspector
{
    /// <summary>Reads the container's link, its parent, and the routes and neighbours towards the peer.</summary>
    /// <param name="known">The state from the journal, to which the kernel's is added.</param>
    EndState Inspect(InspectedEndpoint endpoint, EndState known);

    /// <summary>Returns the container's echo counters, or null if its link is missing.</summary>
    EchoCounters? ReadCounters(InspectedEndpoint endpoint);

    /// <summary>Probes the peer from the container's namespace. Returns null if its link is missing.</summary>
    ProbeResult? Probe(InspectedEndpoint endpoint, ProbePlan plan);

    /// <summary>Returns whether the peer replies to a ping that the host sends through the parent link.</summary>
    bool PingFromHost(InspectedEndpoint endpoint);

    /// <summary>Starts capturing the echo packets with one identifier on the host's links to other machines.</summary>
    /// <returns>Null if packet sockets are unavailable.</returns>
    IProbeCapture? StartCapture(InspectedEndpoint endpoint, ushort echoId);
}

public interface IProbeCapture : IDisposable
{
    /// <summary>Returns the kinds of packet captured since the previous call.</summary>
    Sightings Read();

    /// <inheritdoc cref="EndState.DroppedBy"/>
    string FindDrop();
}

/// <summary>One end of a trace on this host.</summary>
/// <param name="Sandbox">The container's namespace. Its inode is 0 if a container runtime moved the link.</param>
/// <param name="Alias">The alias that identifies the container's link.</param>
/// <param name="Peer">The address of the other end.</param>
public sealed record InspectedEndpoint(Sandbox Sandbox, string Alias, LinkName Parent, Ip Address, Ip Peer)
{
    /// <summary>Both ends of the network's veth pair, or none if the network does not use NAT.</summary>
    public ImmutableArray<LinkName> PrivateLinks { get; init; } = [];
}

/// <param name="EchoId">The identifier of the small echo requests, by which both hosts capture them.</param>
/// <param name="Mtu">The largest packet size to test, or 0 for the MTU of the container's link.</param>
/// <param name="Port">The TCP port to connect to, or 0 for none.</param>
public sealed record ProbePlan(ushort EchoId, int Mtu, ushort Port)
{
    /// <summary>Whether to send a series of requests after the first reply, and count those without a reply.</summary>
    public bool MeasuresLoss { get; init; }
}
