namespace IpvlanActors.Domain.Flows;

/// <summary>
/// Reads connections and counters from the kernel. Not thread-safe. Its methods throw <c>IOException</c> if the
/// kernel refuses, and return null if the namespace no longer has the link with the given alias.
/// </summary>
public interface IFlowReader : IDisposable
{
    LinkCounters? ReadCounters(Sandbox sandbox, string alias);

    /// <summary>Reads a container's conntrack table, and makes the kernel count bytes there from now on.</summary>
    /// <param name="addsSockets">Whether to add the connections that only the container's sockets reveal.</param>
    IReadOnlyList<SeenConnection>? ReadContainer(Sandbox sandbox, string alias, bool addsSockets);

    /// <summary>Does the same for the host's table. Each server is the real one, after destination NAT.</summary>
    IReadOnlyList<SeenConnection> ReadHost();
}

public sealed record LinkCounters(
    long ReceivedBytes,
    long SentBytes,
    long ReceivedPackets,
    long SentPackets,
    long Drops
);

/// <param name="Bytes">The bytes in both directions, or null if they are not counted.</param>
public readonly record struct SeenConnection(Ip Client, Ip Server, PortRange Port, bool IsAnswered, long? Bytes);
