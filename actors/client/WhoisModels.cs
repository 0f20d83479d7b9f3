namespace IpvlanActors.Client;

/// <summary>The endpoints that have or had an address or a name.</summary>
public sealed record WhoisReport : IIpvlanMessage
{
    /// <summary>The matching endpoints, newest first.</summary>
    public IReadOnlyList<WhoisEntry> Entries { get; init; } = [];

    /// <summary>The reasons why endpoints may be missing.</summary>
    public IReadOnlyList<WhoisGap> Gaps { get; init; } = [];

    /// <summary>Whether the whole relevant history of every host was searched.</summary>
    public bool IsComplete => Gaps.Count == 0;
}

/// <summary>A current or former endpoint, and the period in which it held its addresses.</summary>
public sealed record WhoisEntry : IIpvlanMessage
{
    /// <summary>The last name of the pod or container, or else the endpoint's name.</summary>
    public string Name { get; init; } = "";

    public IReadOnlyList<string> Addresses { get; init; } = [];

    public string Host { get; init; } = "";

    public string HostId { get; init; } = "";

    public string Network { get; init; } = "";

    public string NetworkId { get; init; } = "";

    public string Endpoint { get; init; } = "";

    public string EndpointId { get; init; } = "";

    /// <summary>The container runtime, or empty for a direct join.</summary>
    public string Runtime { get; init; } = "";

    /// <summary>The network's name in the container runtime, or empty if unknown.</summary>
    public string RuntimeNetwork { get; init; } = "";

    /// <summary>The MAC address on a network with <c>link=macvlan</c>, otherwise empty.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The first 12 digits of the container's ID, or empty if unknown.</summary>
    public string ContainerId { get; init; } = "";

    /// <summary><c>active</c>, <c>removed</c>, <c>failed</c>, <c>fenced</c> or <c>expired</c>.</summary>
    public string State { get; init; } = "";

    public DateTimeOffset From { get; init; }

    /// <summary>The time at which the endpoint lost its addresses, or null if it still has them.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>The principal that created the endpoint.</summary>
    public string RequestedBy { get; init; } = "";

    /// <summary>The principal that ended the period, or empty.</summary>
    public string EndedBy { get; init; } = "";
}

/// <summary>A reason why a search may have missed endpoints.</summary>
/// <param name="Reason">
/// <c>unreachable</c>, <c>failed</c>, <c>forgotten</c>, <c>compacted</c>, <c>restored</c>,
/// <c>unreadable</c>, <c>clock</c> or <c>limit</c>.
/// </param>
/// <param name="Hosts">The names of the affected hosts.</param>
public sealed record WhoisGap(string Reason, IReadOnlyList<string> Hosts, string Text) : IIpvlanMessage;
