namespace IpvlanActors.Client;

/// <summary>The names by which users know a container. A name that is unknown or does not apply is empty.</summary>
public sealed record ContainerNames : IIpvlanMessage
{
    /// <summary>The container runtime: <c>docker</c>, <c>podman</c>, <c>kubernetes</c> or <c>cni</c>.</summary>
    public string Runtime { get; init; } = "";

    /// <summary>The container's name.</summary>
    public string Container { get; init; } = "";

    /// <summary>The first 12 characters of the container's ID.</summary>
    public string ContainerId { get; init; } = "";

    /// <summary>The network's name in the container runtime.</summary>
    public string Network { get; init; } = "";

    /// <summary>Further names, which several endpoints may share.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>The labels that policy rules can select, as <c>KEY=VALUE</c>.</summary>
    public IReadOnlyList<string> Labels { get; init; } = [];

    /// <summary>The Compose service.</summary>
    public string Service { get; init; } = "";

    /// <summary>The Compose project.</summary>
    public string Project { get; init; } = "";

    /// <summary>The Kubernetes pod.</summary>
    public string Pod { get; init; } = "";

    /// <summary>The pod's Kubernetes namespace.</summary>
    public string Namespace { get; init; } = "";
}

/// <summary>The endpoints of all hosts, as far as the responding host knows them.</summary>
public sealed record ClusterEndpoints : IIpvlanMessage
{
    public IReadOnlyList<ClusterEndpoint> Endpoints { get; init; } = [];

    /// <summary>
    /// One sentence for each host whose endpoints are outdated or missing, such as one that is unreachable. Empty
    /// if the list is complete and current.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <summary>An endpoint on any host of the cluster.</summary>
public sealed record ClusterEndpoint : IIpvlanMessage
{
    public string Id { get; init; } = "";

    /// <summary>The endpoint's own name, which is unique within its network and host.</summary>
    public string Name { get; init; } = "";

    /// <summary>The pod as <c>NAMESPACE/POD</c>, the container's name, or else <see cref="Name"/>.</summary>
    public string DisplayName { get; init; } = "";

    public ContainerNames Names { get; init; } = new();

    public string NetworkId { get; init; } = "";

    public string Network { get; init; } = "";

    public string HostId { get; init; } = "";

    public string Host { get; init; } = "";

    /// <summary>The addresses with their prefix lengths, IPv4 first.</summary>
    public IReadOnlyList<string> Addresses { get; init; } = [];

    /// <summary>
    /// <c>joined</c>, <c>degraded</c> if its link is missing or unusable, or <c>detached</c> if the endpoint holds its
    /// addresses without a container.
    /// </summary>
    public string State { get; init; } = "";

    /// <summary>Whether the entry may be outdated, because its host is unreachable or has just started.</summary>
    public bool Stale { get; init; }

    /// <summary>
    /// Docker's <c>starting</c>, <c>healthy</c> or <c>unhealthy</c>, or empty without a health check.
    /// </summary>
    public string Health { get; init; } = "";

    /// <summary>The MAC address on a network with <c>link=macvlan</c>, otherwise empty.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The service addresses that the endpoint holds.</summary>
    public IReadOnlyList<string> ServiceAddresses { get; init; } = [];
}
