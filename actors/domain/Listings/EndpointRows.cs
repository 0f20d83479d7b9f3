namespace IpvlanActors.Domain.Listings;

public sealed record EndpointSummary(
    string Id,
    string Name,
    string Network,
    IReadOnlyList<string> Addresses,
    string State,
    string Sandbox
)
{
    public string NetworkId { get; init; } = "";

    /// <summary>The reason the endpoint has failed or is waiting, otherwise empty.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The pod as <c>NAMESPACE/POD</c>, the container's name, or else the endpoint's own name.</summary>
    public string DisplayName { get; init; } = "";

    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string NetworkDisplayName { get; init; } = "";

    public ContainerNames Names { get; init; } = new();

    /// <summary>
    /// The changes that were made to the interface inside its container, separated by semicolons, or empty. Updated
    /// every minute.
    /// </summary>
    public string Differences { get; init; } = "";

    /// <summary>The published ports, such as <c>8080:80/tcp</c>. A list of all hosts' endpoints has 16.</summary>
    public IReadOnlyList<string> Ports { get; init; } = [];

    /// <summary>The host's name in a list of all hosts' endpoints, otherwise empty.</summary>
    public string Host { get; init; } = "";

    /// <summary>The host's ID in a list of all hosts' endpoints, otherwise empty.</summary>
    public string HostId { get; init; } = "";

    /// <summary>Whether the entry may be outdated, because its host is unreachable or has just started.</summary>
    public bool Stale { get; init; }

    /// <summary>
    /// Docker's <c>starting</c>, <c>healthy</c> or <c>unhealthy</c>, or empty without a health check.
    /// </summary>
    public string Health { get; init; } = "";

    /// <summary>
    /// Whether the endpoint is joined, has a usable interface, and is neither starting nor unhealthy.
    /// </summary>
    public bool Ready { get; init; }

    /// <summary>The service addresses that the endpoint holds.</summary>
    public IReadOnlyList<string> ServiceAddresses { get; init; } = [];

    /// <summary>The MAC address on a network with <c>link=macvlan</c>, otherwise empty.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The table of 'ipvlanctl endpoint ls'.</summary>
    public static Column[] Columns =>
        [
            new("ENDPOINT ID", "id"),
            NameColumn,
            NetworkColumn,
            new("ADDRESSES", "addresses"),
            new("STATE", "state", "created", "joined", "degraded", "left", "failed", "detached"),
            new("SANDBOX", "sandbox"),
            PortsColumn,
            HealthColumn,
            ServiceColumn,
            MacColumn,
        ];

    /// <summary>The table of the endpoints of all hosts.</summary>
    public static Column[] AllHostsColumns =>
        [
            new("ENDPOINT ID", "id"),
            new("HOST", "host"),
            NameColumn,
            NetworkColumn,
            new("ADDRESSES", "addresses"),
            new("STATE", "state"),
            new("ALIASES", "names"),
            PortsColumn,
            HealthColumn,
            ServiceColumn,
            MacColumn,
        ];

    private static Column PortsColumn => new("PORTS", "ports") { IsOptional = true };

    private static Column HealthColumn => new("HEALTH", "health") { IsOptional = true };

    private static Column ServiceColumn => new("SERVICE ADDRESSES", "serviceAddresses") { IsOptional = true };

    private static Column MacColumn => new("MAC", "mac") { IsOptional = true };

    private static Column NameColumn => new("NAME", "name") { PreferredField = "displayName" };

    private static Column NetworkColumn => new("NETWORK", "network") { PreferredField = "networkDisplayName" };
}

/// <summary>The names by which users know a container. A name that is unknown or does not apply is empty.</summary>
public sealed record ContainerNames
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

/// <summary>The DHCP lease of an endpoint's IPv4 address.</summary>
public sealed record EndpointLease
{
    /// <summary><c>bound</c>, <c>renewing</c>, <c>rebinding</c>, <c>expired</c> or <c>lost</c>.</summary>
    public string State { get; init; } = "";

    /// <summary>Why the lease was lost, or empty.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The address of the server that granted or last renewed the lease.</summary>
    public string Server { get; init; } = "";

    /// <summary>The client identifier (option 61), as hexadecimal bytes separated by colons.</summary>
    public string ClientId { get; init; } = "";

    /// <summary>The host name that is sent to the server, or empty.</summary>
    public string HostName { get; init; } = "";

    public DateTimeOffset Renews { get; init; }

    public DateTimeOffset Expires { get; init; }

    public IReadOnlyList<string> DnsServers { get; init; } = [];

    public IReadOnlyList<string> SearchDomains { get; init; } = [];
}

/// <summary>How far the directory of endpoints can be trusted for one host.</summary>
/// <param name="State">
/// <c>current</c>, <c>stale</c> (its endpoints may be outdated) or <c>missing</c> (its endpoints are not listed).
/// </param>
/// <param name="Reason">A sentence that explains the state, or empty if it is <c>current</c>.</param>
public sealed record DirectoryHost(string Name, string Id, string State, string Reason);
