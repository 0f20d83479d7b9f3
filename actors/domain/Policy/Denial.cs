namespace IpvlanActors.Domain.Policy;

/// <summary>What a <see cref="Denial"/> counts. Hosts of different versions exchange these values.</summary>
public enum DenialKind : byte
{
    Connection = 0,

    /// <summary>Connections to the destination from many addresses outside the cluster.</summary>
    Clients = 1,

    /// <summary>Connections from the source to many addresses outside the cluster.</summary>
    Servers = 2,

    /// <summary>Packets from a source address that the container may not use. It has no destination or port.</summary>
    SourceAddress = 3,
}

/// <summary>The packets of one kind that a filter has denied or audited.</summary>
/// <param name="Idle">The time since the last packet.</param>
public sealed record Denial(Ip Source, Ip Destination, PortRange Port, bool IsAudit, long Packets, TimeSpan Idle)
{
    public DenialKind Kind { get; init; }

    /// <summary>The selector that covers the addresses of a summary, or empty.</summary>
    public string Summary { get; init; } = "";

    /// <summary>The number of addresses in a summary that were recorded individually.</summary>
    public int SummaryCount { get; init; }

    /// <summary>The endpoint in whose container the packets were recorded, or null for the host's table.</summary>
    public EndpointId? Recorder { get; init; }

    /// <summary>The time of the last packet by the recording host's clock, or null if that host reports none.</summary>
    public DateTimeOffset? Last { get; init; }

    /// <summary>Whether the kernel's set is full, so that similar packets may have left no record at all.</summary>
    public bool IsSetFull { get; init; }
}
