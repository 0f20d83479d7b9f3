namespace IpvlanActors.Domain.Listings;

/// <summary>A summary of a network.</summary>
/// <param name="State"><c>ready</c>, <c>degraded</c> or <c>attaching</c> on this host.</param>
public sealed record NetworkSummary(
    string Id,
    string Name,
    string Mode,
    string Parent,
    IReadOnlyList<string> Subnets,
    int Endpoints,
    string State
)
{
    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string DisplayName { get; init; } = "";

    /// <summary>The reason the network is degraded, otherwise empty.</summary>
    public string Reason { get; init; } = "";

    /// <summary>
    /// The type of parent interface: <c>given</c> (an existing interface), <c>vlan</c>, <c>dummy</c> or
    /// <c>container</c> (an interface inside each container).
    /// </summary>
    public string ParentKind { get; init; } = "";

    public IReadOnlyDictionary<string, string> Labels { get; init; } = new Dictionary<string, string>();

    /// <summary>The option <c>policy</c>: <c>open</c>, <c>audit</c> or <c>closed</c>.</summary>
    public string Policy { get; init; } = "open";

    /// <summary>Whether the option <c>nat</c> is on. The mode then only shows that the network is routed.</summary>
    public bool Nat { get; init; }

    /// <summary>Whether the option <c>encrypted</c> is on.</summary>
    public bool Encrypted { get; init; }

    /// <summary>The endpoints on all hosts. Null on a standalone host, in events and for a past time.</summary>
    public int? ClusterEndpoints { get; init; }

    /// <summary>The use of each subnet from which ipvland allocates. Null in events and for a past time.</summary>
    public IReadOnlyList<SubnetUsage>? Usage { get; init; }

    /// <summary>The driver name shown by <c>docker network ls</c>.</summary>
    public string Driver { get; init; } = "ipvland";

    /// <summary>The table of 'ipvlanctl network ls'.</summary>
    public static Column[] Columns =>
        [
            new("NETWORK ID", "id"),
            new("NAME", "name") { PreferredField = "displayName" },
            new("MODE", "mode", "l2", "l3", "l3s"),
            new("PARENT", "parent"),
            new("SUBNETS", "subnets"),
            new("ENDPOINTS", "endpoints"),
            new("STATE", "state", "ready", "degraded", "attaching"),
            new("CLUSTER ENDPOINTS", "clusterEndpoints") { IsOptional = true },
        ];
}

/// <summary>The addresses of a subnet that endpoints on any host have.</summary>
/// <param name="Range">The range to which allocation is limited, or empty.</param>
/// <param name="Size">The number of addresses that ipvland can allocate. It is approximate above 2^53.</param>
public sealed record SubnetUsage(string Subnet, string Range, int Used, double Size);

/// <summary>A block: a range of a subnet from which one host allocates addresses.</summary>
/// <param name="Host">The name of the host that owns the block.</param>
/// <param name="Used">The number of addresses in use, or null if another host owns the block.</param>
public sealed record BlockDetail(string Block, string Host, string HostId, long Epoch, int? Used)
{
    /// <summary>The network's name.</summary>
    public string Network { get; init; } = "";

    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string NetworkDisplayName { get; init; } = "";

    public string NetworkId { get; init; } = "";
}

/// <summary>A network's state on one host.</summary>
/// <param name="State">
/// <c>ready</c>, <c>degraded</c>, <c>attaching</c>, or <c>unknown</c> if the host did not reply.
/// </param>
/// <param name="Reason">Why the state is degraded or unknown, otherwise empty.</param>
/// <param name="Revision">The revision that the host has applied.</param>
public sealed record NetworkHostDetail(
    string Host,
    string State,
    string Reason,
    string Parent,
    int? Endpoints,
    long? Revision
);
