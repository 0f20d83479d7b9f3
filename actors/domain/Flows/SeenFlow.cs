namespace IpvlanActors.Domain.Flows;

/// <summary>The connections from one address to one port, as a container at either end knows them.</summary>
/// <param name="Bytes">The sum over the connections whose bytes are counted, or null if there are none.</param>
/// <param name="IsFromServer">Whether the server knows them. Otherwise the client does.</param>
public sealed record SeenFlow(
    Ip Client,
    Ip Server,
    PortRange Port,
    bool IsAnswered,
    long Connections,
    long? Bytes,
    bool IsFromServer
)
{
    /// <summary>Groups the connections that begin or end at one of these addresses.</summary>
    public static IEnumerable<SeenFlow> Group(IEnumerable<SeenConnection> connections, IReadOnlySet<Ip> addresses) =>
        from connection in connections
        group connection by (connection.Client, connection.Server, connection.Port) into same
        from isFromServer in (bool[])[false, true]
        where addresses.Contains(isFromServer ? same.Key.Server : same.Key.Client)
        select new SeenFlow(
            same.Key.Client,
            same.Key.Server,
            same.Key.Port,
            same.Any(c => c.IsAnswered),
            same.Count(),
            SumKnown(same.Select(c => c.Bytes)),
            isFromServer
        );

    internal static long? SumKnown(IEnumerable<long?> values) =>
        values.Aggregate((long?)null, (sum, value) => sum is null ? value : sum + (value ?? 0));
}

/// <summary>Where the kernel knows a container's connections.</summary>
public enum FlowSource
{
    /// <summary>In its sockets, and in its conntrack table if another program has started tracking.</summary>
    Sockets,

    /// <summary>In its conntrack table, which the DNS capture and the policy tables use.</summary>
    Container,

    /// <summary>In the host's conntrack table, because the host forwards all of its packets.</summary>
    Host,
}
