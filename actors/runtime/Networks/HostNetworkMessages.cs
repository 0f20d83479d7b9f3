using System.Diagnostics;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Endpoints;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Attaches the network to this host, or applies a later revision of it. The reply is <see cref="AttachResult"/> once
/// the parent link exists.
/// </summary>
public sealed record Attach(NetworkId Network, NetworkSpec Spec, DateTimeOffset Created) : INetworkMessage;

/// <param name="Refusal">The failure, or null if the network is attached and configured in the kernel.</param>
public sealed record AttachResult(NetworkId Network, Refusal? Refusal);

/// <summary>Detaches a network that was removed from the cluster. The reply is <see cref="DetachResult"/>.</summary>
public sealed record Detach(NetworkId Network) : INetworkMessage;

/// <summary>Nothing of the network is left in this host's kernel.</summary>
public sealed record DetachResult(NetworkId Network);

/// <summary>Releases all of this host's address blocks in a network that is being removed.</summary>
public sealed record Surrender(NetworkId Network) : INetworkMessage, IRequest<SurrenderResult>
{
    /// <summary>A proposed update. If set, only the blocks that it affects are released.</summary>
    public PrepareUpdateRequest? Update { get; init; }

    /// <summary>An address that another host requests. If set, only that address is released.</summary>
    public Ip? Address { get; init; }
}

public sealed record SurrenderResult(ImmutableArray<Claim> Claims);

/// <summary>Lets another host use one address from an address block that this host owns.</summary>
public sealed record Lend(NetworkId Network, Ip Address, HostId To, long Epoch) : INetworkMessage, IRequest<Done>;

/// <summary>Checks this host's blocks against the registry's latest assignments. There is no reply.</summary>
public sealed record CompareBlocks(NetworkId Network) : INetworkMessage;

/// <summary>Does the work that this host's first container would otherwise wait for. There is no reply.</summary>
public sealed record ExpectContainers(NetworkId Network) : INetworkMessage;

/// <summary>Releases this host's address blocks and detaches the network before the host leaves the cluster.</summary>
public sealed record Depart(NetworkId Network) : INetworkMessage, IRequest<Done>;

/// <summary>Connects a container to the network.</summary>
/// <param name="Endpoint">The ID to use if a new endpoint is created.</param>
/// <param name="RequestedAddresses">
/// The prefix to allocate each address from. See <see cref="Domain.Ipam.RequestedAddresses"/>.
/// </param>
public sealed record Join(
    NetworkId Network,
    EndpointId Endpoint,
    string Name,
    ImmutableArray<Prefix> RequestedAddresses,
    Sandbox Sandbox,
    LinkName Interface
) : AuditedNetworkRequest<EndpointState>(Network)
{
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    public EndpointNames Names { get; init; } = EndpointNames.None;

    /// <summary>Prefixes whose length the link uses for the addresses in them, instead of the subnet's.</summary>
    public ImmutableArray<Prefix> LinkPrefixes { get; init; } = [];

    /// <summary>Whether the request fails if an endpoint with the same name already exists.</summary>
    public bool MustBeNew { get; init; }

    public ActivityContext Trace { get; init; }
}

/// <summary>Creates an endpoint for a container link that is missing from the journal.</summary>
public sealed record Adopt(OrphanedLink Link) : INetworkMessage, IRequest<EndpointState>
{
    public NetworkId Network => Link.Network;
}

/// <summary>Records the ID by which a local container runtime, such as Docker, knows the network.</summary>
public sealed record Bind(NetworkId Network, string Key, bool IsCreator) : AuditedNetworkRequest<Done>(Network)
{
    /// <inheritdoc cref="Domain.Ipam.NetworkBound.Protection"/>
    public ValueList<string> Protection { get; init; }

    /// <inheritdoc cref="Domain.Ipam.NetworkBound.Pools"/>
    public ImmutableArray<Prefix> Pools { get; init; } = [];

    /// <inheritdoc cref="Runtimes.BindNetworkCommand.ExpectsContainers"/>
    public bool ExpectsContainers { get; init; }
}

/// <summary>Removes the container runtime's binding.</summary>
public sealed record Unbind(NetworkId Network) : AuditedNetworkRequest<Done>(Network)
{
    /// <inheritdoc cref="Domain.Ipam.UnbindNetwork.IsDeferred"/>
    public bool IsDeferred { get; init; }
}

/// <inheritdoc cref="Domain.Ipam.ConfirmBinding"/>
public sealed record BindingRecorded(NetworkId Network) : AuditedNetworkRequest<Done>(Network);

/// <summary>Reserves an address for a future endpoint.</summary>
public sealed record Reserve(NetworkId Network, IpFamily Family, Ip? RequestedAddress)
    : AuditedNetworkRequest<InterfaceAddress>(Network)
{
    /// <inheritdoc cref="Domain.Ipam.AllocateAddresses.Identity"/>
    public string? Identity { get; init; }

    /// <inheritdoc cref="Domain.Ipam.AllocateAddresses.HostName"/>
    public string? HostName { get; init; }

    /// <inheritdoc cref="Domain.Ipam.AllocateAddresses.Mac"/>
    public string? Mac { get; init; }
}

/// <summary>Removes an endpoint if its namespace is gone.</summary>
public sealed record RemoveIfDead(NetworkId Network, EndpointId Endpoint) : AuditedNetworkRequest<Done>(Network);

/// <summary>Releases a reserved address.</summary>
public sealed record FreeReservation(NetworkId Network, Ip Address) : AuditedNetworkRequest<Done>(Network);

/// <summary>Creates an endpoint with exactly these addresses.</summary>
public sealed record Create(NetworkId Network, EndpointId Endpoint, Ip? Ip4, Ip? Ip6)
    : AuditedNetworkRequest<EndpointState>(Network)
{
    /// <inheritdoc cref="Domain.Endpoints.EndpointCreated.Ports"/>
    public string Ports { get; init; } = "";

    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;
}

/// <summary>The timer message on which a network retries failed operations and releases idle resources.</summary>
internal sealed record PeriodicCheck;

/// <summary>The timer message for a reservation that no endpoint has used in time.</summary>
internal sealed record ReservationExpired(EndpointId Reservation);
