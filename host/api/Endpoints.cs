using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>
/// A request to create an endpoint, allocate its addresses and join it to a network namespace. Repeating it with the
/// same name and namespace has no effect.
/// </summary>
/// <param name="Network">The network's name, ID or unique ID prefix.</param>
/// <param name="Netns">
/// The network namespace: a path (<c>/run/netns/x</c>), a name under /run/netns, or <c>pid:N</c>.
/// </param>
/// <param name="Name">
/// The endpoint name, unique per host and network. Defaults to the first 12 characters of the ID.
/// </param>
/// <param name="IfName">The interface name inside the namespace. Defaults to eth0.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record JoinEndpointRequest(
    string Network,
    string Netns,
    string? Name = null,
    string? Ip = null,
    string? Ip6 = null,
    string? IfName = null
)
{
    /// <summary>
    /// The expected network configuration, and whether to create the network if it is missing. If omitted, the network
    /// must exist and any configuration is accepted.
    /// </summary>
    public WantedNetwork? Wish { get; init; }

    /// <summary>
    /// If true, fails when an endpoint with this name already exists, and rolls back the join when the client
    /// disconnects before the response.
    /// </summary>
    public bool MustBeNew { get; init; }

    /// <summary>
    /// Up to 32 addresses to assign, instead of <see cref="Ip"/> and <see cref="Ip6"/>. Each entry is an address, one
    /// of the network's subnets (any address in it), or 0.0.0.0/0 or ::/0 (any address of that family). Defaults to one
    /// address per family.
    /// </summary>
    public IReadOnlyList<string>? Addresses { get; init; }

    /// <summary>
    /// Up to 1000 container routes, such as <c>10.0.0.0/8</c>, <c>10.0.0.0/8 via 10.1.0.1</c> or
    /// <c>blackhole 10.0.0.0/8</c>. If set, they replace the network's routes.
    /// </summary>
    public IReadOnlyList<string>? Routes { get; init; }

    /// <summary>
    /// If true, this network provides the container's default route even if another network already does. If false, it
    /// never does. If omitted, the network's setting applies unless the container already has a default route.
    /// </summary>
    public bool? DefaultRoute { get; init; }

    /// <summary>The container's bandwidth limits. Unlimited if omitted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public EndpointBandwidth? Bandwidth { get; init; }

    /// <summary>
    /// Up to 1024 host ports to forward to the container, as <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c>. Requires a
    /// network with <c>nat=on</c>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Publish { get; init; }

    /// <summary>A fixed MAC address, such as <c>02:00:00:00:00:01</c>. Requires <c>link=macvlan</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? MacAddress { get; init; }

    /// <summary>The container's aliases and other names.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RequestedNames? Names { get; init; }
}

/// <summary>
/// The names to record for a container. Each has up to 253 letters, digits, '_', '.' or '-', and there can be up to 32
/// aliases.
/// </summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record RequestedNames
{
    /// <summary>The container runtime: <c>docker</c>, <c>podman</c>, <c>kubernetes</c> or <c>cni</c>.</summary>
    public string? Runtime { get; init; }

    /// <summary>The container's name.</summary>
    public string? Container { get; init; }

    /// <summary>The first 12 characters of the container's ID.</summary>
    public string? ContainerId { get; init; }

    /// <summary>The network's name in the container runtime.</summary>
    public string? Network { get; init; }

    /// <summary>Further names, which several endpoints may share.</summary>
    public IReadOnlyList<string>? Aliases { get; init; }

    /// <summary>Up to 32 labels that policy rules can select, as <c>KEY=VALUE</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Labels { get; init; }

    /// <summary>The host name to send to a DHCP server instead of the container's name.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HostName { get; init; }

    /// <summary>The Compose service.</summary>
    public string? Service { get; init; }

    /// <summary>The Compose project.</summary>
    public string? Project { get; init; }

    /// <summary>The Kubernetes pod.</summary>
    public string? Pod { get; init; }

    /// <summary>The pod's UID, by which NetworkPolicies tell it from another pod of the same name.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? PodUid { get; init; }

    /// <summary>The pod's Kubernetes namespace.</summary>
    public string? Namespace { get; init; }
}

/// <summary>
/// Bandwidth limits in CNI units: rates in bits per second and bursts in bits. Ingress is traffic to the container and
/// egress is traffic from it. A rate of 0 means unlimited. A burst of 0 defaults to 250 ms of traffic at that rate.
/// </summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record EndpointBandwidth
{
    public long IngressRate { get; init; }

    public long IngressBurst { get; init; }

    public long EgressRate { get; init; }

    public long EgressBurst { get; init; }
}

/// <param name="Like">The expected configuration. Omitted settings match any value, and the name is ignored.</param>
/// <param name="Make">Whether to create the network with this configuration if it does not exist.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record WantedNetwork(CreateNetworkRequest Like, bool Make);

/// <summary>
/// A request to check that an endpoint is joined and fully configured in the kernel (POST /v1/endpoints/{name}/check),
/// or that a network can accept a new endpoint (POST /v1/networks/{name}/check).
/// </summary>
/// <param name="Network">The endpoint's network. Ignored when checking a network.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record CheckRequest(string Network)
{
    public WantedNetwork? Wish { get; init; }

    /// <summary>
    /// For a network check, the addresses that a join would request. Defaults to one address per family.
    /// </summary>
    public IReadOnlyList<string>? Addresses { get; init; }
}

/// <param name="Addresses">The addresses in CIDR notation: IPv4 first, and otherwise in the order requested.</param>
/// <param name="Routes">The routes in the container, in iproute2 syntax.</param>
/// <param name="State">
/// <c>created</c>, <c>joined</c>, <c>left</c>, <c>failed</c> or <c>degraded</c> (joined, but the interface is missing
/// or unusable).
/// </param>
/// <param name="Reason">The reason the endpoint has failed or is waiting, otherwise empty.</param>
public sealed record EndpointDetail(
    string Id,
    string Name,
    string Network,
    string NetworkId,
    IReadOnlyList<string> Addresses,
    string IfName,
    string Sandbox,
    IReadOnlyList<string> Routes,
    string State,
    string Reason,
    DateTimeOffset Created
)
{
    /// <summary>The interface's MAC address, or empty if unknown.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The service addresses that the endpoint holds.</summary>
    public IReadOnlyList<string> ServiceAddresses { get; init; } = [];

    /// <summary>The interface's MTU, or 0 if unknown.</summary>
    public int Mtu { get; init; }

    /// <summary>
    /// The subnet gateway for each address. An entry is empty if there is no gateway or it is not used as a next hop.
    /// The list is empty if no address has a gateway.
    /// </summary>
    public IReadOnlyList<string> Gateways { get; init; } = [];

    /// <summary>The unicast entries of <see cref="Routes"/> in structured form.</summary>
    public IReadOnlyList<EndpointRoute> Hops { get; init; } = [];

    /// <summary>
    /// The changes that were made to the interface inside its container, separated by semicolons, or empty. Updated
    /// every minute.
    /// </summary>
    public string Differences { get; init; } = "";

    /// <summary>The bandwidth limits, or null if unlimited.</summary>
    public EndpointBandwidth? Bandwidth { get; init; }

    /// <summary>The DHCP lease. Omitted unless the network has <c>addresses=dhcp</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public EndpointLease? Lease { get; init; }

    /// <summary>The published ports, such as <c>8080:80/tcp</c>. Omitted if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Ports { get; init; }

    /// <summary>
    /// A notice that published ports have no effect and how to reach the container instead, or empty.
    /// </summary>
    public string Note { get; init; } = "";

    /// <summary>The pod as <c>NAMESPACE/POD</c>, the container's name, or else the endpoint's own name.</summary>
    public string DisplayName { get; init; } = "";

    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string NetworkDisplayName { get; init; } = "";

    public ContainerNames Names { get; init; } = new();
}

/// <param name="Via">The next hop, or empty for an on-link route.</param>
public sealed record EndpointRoute(string Destination, string Via)
{
    /// <summary>The route metric. For metric, mtu and advMss, 0 means the kernel default.</summary>
    public uint Metric { get; init; }

    public uint Mtu { get; init; }

    public uint AdvMss { get; init; }

    /// <summary>The routing table, or 0 for the main table.</summary>
    public uint Table { get; init; }
}
