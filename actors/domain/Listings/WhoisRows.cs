namespace IpvlanActors.Domain.Listings;

/// <summary>The endpoints that have or had an address or a name.</summary>
/// <param name="Entries">The matching endpoints, newest first.</param>
/// <param name="Complete">Whether the whole relevant history of every host was searched.</param>
/// <param name="Gaps">The reasons why endpoints may be missing.</param>
public sealed record WhoisReport(
    IReadOnlyList<WhoisReportEntry> Entries,
    bool Complete,
    IReadOnlyList<WhoisReportGap> Gaps
);

/// <summary>A current or former endpoint, and the period in which it held its addresses.</summary>
/// <param name="Name">The last name of the pod or container, or else the endpoint's name.</param>
/// <param name="RuntimeNetwork">The network's name in the container runtime, or empty if unknown.</param>
/// <param name="State"><c>active</c>, <c>removed</c>, <c>failed</c>, <c>fenced</c> or <c>expired</c>.</param>
/// <param name="Until">The time at which the endpoint lost its addresses, or null if it still has them.</param>
/// <param name="RequestedBy">The caller that created the endpoint.</param>
/// <param name="EndedBy">The caller that ended the period, or empty.</param>
public sealed record WhoisReportEntry(
    string Name,
    IReadOnlyList<string> Addresses,
    string Host,
    string HostId,
    string Network,
    string NetworkId,
    string Endpoint,
    string EndpointId,
    string Runtime,
    string RuntimeNetwork,
    string ContainerId,
    string State,
    DateTimeOffset From,
    DateTimeOffset? Until,
    string RequestedBy,
    string EndedBy
)
{
    /// <summary>The MAC address on a network with <c>link=macvlan</c>, otherwise empty.</summary>
    public string Mac { get; init; } = "";
}

/// <summary>A reason why a search or a replay may be incomplete.</summary>
/// <param name="Reason">
/// <c>unreachable</c>, <c>failed</c>, <c>forgotten</c>, <c>compacted</c>, <c>unreadable</c>,
/// <c>restored</c>, <c>recovered</c>, <c>before-start</c>, <c>clock</c> or <c>limit</c>.
/// </param>
/// <param name="Hosts">The names of the affected hosts. Empty if the registry is affected.</param>
public sealed record WhoisReportGap(string Reason, IReadOnlyList<string> Hosts, string Text);
