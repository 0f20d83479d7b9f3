using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Runtime;

// Commands for container runtimes such as Docker that use their own IDs, request addresses before an endpoint exists,
// and move links themselves.

/// <summary>Records that the local runtime knows the network as <paramref name="Key"/>. Idempotent.</summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
/// <param name="IsCreator">
/// Whether the runtime created the network, so that unbinding removes it from the cluster.
/// </param>
/// <param name="Requested">The runtime's own network configuration, which must not conflict with the network.</param>
public sealed record BindNetworkCommand(string Network, string Key, bool IsCreator, RuntimeNetwork Requested)
    : INodeCommand<NetworkReply>;

/// <summary>
/// Reports that the runtime removed its network. A network that a runtime created is removed from the cluster unless
/// it is used elsewhere. The reply is <see cref="NetworkReply"/>, even for an unknown key.
/// </summary>
public sealed record UnbindNetworkCommand(string Key) : INodeCommand<NetworkReply>;

/// <summary>Chooses a default subnet for a network that does not exist yet.</summary>
/// <param name="Avoid">Subnets returned earlier that are not in use yet.</param>
public sealed record ChooseSubnetCommand(IpFamily Family, ImmutableArray<Prefix> Avoid) : INodeCommand<SubnetReply>;

/// <summary>
/// Reserves an address until an endpoint is created with it. The reservation expires after a minute or when the node
/// restarts.
/// </summary>
/// <param name="RequestedAddress">The requested address, or null to select one.</param>
public sealed record ReserveAddressCommand(string Network, IpFamily Family, Ip? RequestedAddress)
    : INodeCommand<AddressReply>
{
    /// <inheritdoc cref="Domain.Ipam.AllocateAddresses.Identity"/>
    public string? Identity { get; init; }
}

/// <summary>Releases an unused reservation. An address held by an endpoint is unaffected.</summary>
public sealed record ReleaseReservationCommand(string Network, Ip Address) : INodeCommand<AddressReply>;

/// <summary>
/// Creates an endpoint with exactly these reserved or free addresses, without joining it. Idempotent.
/// </summary>
/// <param name="Mac">Rejected if set, because ipvlan links share their parent's MAC address.</param>
/// <param name="BringsDefault">
/// Whether the endpoint provides the container's default route, or null to use the network's setting.
/// </param>
public sealed record CreateEndpointCommand(
    string Network,
    EndpointId Endpoint,
    string? Ip,
    string? Ip6,
    string? Mac,
    bool? BringsDefault
) : INodeCommand<EndpointReply>
{
    /// <inheritdoc cref="EndpointCreated.Ports"/>
    public string Ports { get; init; } = "";

    /// <summary>The ports to publish, as <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c>.</summary>
    public ImmutableArray<string> Publish { get; init; } = [];
}

/// <summary>
/// Creates the endpoint's link in the host namespace. The runtime moves it into the sandbox, sets its name and
/// addresses, and moves it back before removing the endpoint. Idempotent.
/// </summary>
/// <param name="Sandbox">The path of the container's namespace, which may not exist yet.</param>
public sealed record HandOverEndpointCommand(EndpointId Endpoint, string Sandbox) : INodeCommand<HandOverReply>
{
    /// <summary>
    /// Whether the container runtime itself chooses among the default routes of a container's networks.
    /// </summary>
    public bool PicksDefault { get; init; }
}

/// <summary>Removes an endpoint that the runtime deleted without notifying the node.</summary>
public sealed record ForgetEndpointCommand(EndpointId Endpoint) : INodeCommand<EndpointReply>;

/// <param name="Routes">Routes that the runtime must install in addition to the connected routes.</param>
public sealed record HandOverReply(EndpointState Endpoint, LinkName Link, ImmutableArray<Route> Routes);

/// <summary>An address with the prefix length of its subnet.</summary>
public sealed record AddressReply(InterfaceAddress Address);

public sealed record SubnetReply(Prefix Subnet);
