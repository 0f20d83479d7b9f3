using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>
/// A request to create a network. The daemon parses and validates the values the same way for every API. Each list is
/// limited to 1000 entries, and all lists together to 16384 bytes.
/// </summary>
/// <param name="Subnets">
/// The subnets, in the order that addresses are allocated from them. If empty, a subnet is taken from a default pool.
/// </param>
/// <param name="Gateways">Gateway addresses. Each applies to the subnet that contains it.</param>
/// <param name="IpRanges">Address ranges. Each restricts automatic allocation in the subnet that contains it.</param>
/// <param name="AuxAddresses">Reserved addresses, by name.</param>
/// <param name="Ipv4">Set to false to disable IPv4, including subnets from the default pools.</param>
/// <param name="Options">Driver options, as in 'ipvlanctl network create -o'.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record CreateNetworkRequest(
    string Name,
    IReadOnlyList<string>? Subnets = null,
    IReadOnlyList<string>? Gateways = null,
    IReadOnlyList<string>? IpRanges = null,
    IReadOnlyDictionary<string, string>? AuxAddresses = null,
    bool Internal = false,
    bool Ipv4 = true,
    IReadOnlyDictionary<string, string>? Options = null,
    IReadOnlyDictionary<string, string>? Labels = null
)
{
    /// <summary>Whether to take an IPv6 subnet from a default pool if none is specified.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Ipv6 { get; init; }

    /// <summary>
    /// For container runtimes: if an equivalent network exists, return it instead of 'subnet-taken', and add the label
    /// ipvland.user.VALUE, which keeps Docker from removing it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SharedAs { get; init; }
}

public sealed record NetworkCreatedReply(string Id, string Name)
{
    /// <summary>Likely mistakes in the request. Omitted if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Warnings { get; init; }
}

/// <summary>A network's configuration and its state on this host.</summary>
/// <param name="Reason">The reason the network is degraded, otherwise empty.</param>
public sealed record NetworkDetail(
    string Id,
    string Name,
    DateTimeOffset Created,
    string Mode,
    string Flag,
    bool Internal,
    int? Mtu,
    ParentDetail Parent,
    IReadOnlyList<SubnetDetail> Subnets,
    IReadOnlyList<BlockDetail> Blocks,
    IReadOnlyList<EndpointSummary> Endpoints,
    string State,
    string Reason,
    IReadOnlyDictionary<string, string> Options,
    IReadOnlyDictionary<string, string> Labels
)
{
    /// <summary>The number of updates that the network has had.</summary>
    public long Revision { get; init; }

    /// <summary>The state on every host. Present only with <c>allHosts=true</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<NetworkHostDetail>? Hosts { get; init; }

    /// <summary>Likely mistakes in the definition. Present only with <c>allHosts=true</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Warnings { get; init; }
}

/// <param name="Kind">
/// The type of parent interface: <c>given</c> (an existing interface), <c>vlan</c>, <c>dummy</c> or <c>container</c>
/// (an interface inside each container).
/// </param>
/// <param name="Created">
/// Whether ipvland created the interface. If so, it is deleted with the last network that uses it.
/// </param>
public sealed record ParentDetail(string Link, string Kind, bool Created);

public sealed record SubnetDetail(
    string Subnet,
    string? Gateway,
    string? IpRange,
    IReadOnlyDictionary<string, string> AuxAddresses,
    bool Default
);
