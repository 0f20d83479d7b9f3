using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Networks;

/// <summary>A message for the local actor of one network.</summary>
public interface INetworkMessage : INoSerializationVerificationNeeded
{
    NetworkId Network { get; }
}

/// <summary>A request whose caller is recorded in the journal.</summary>
public abstract record AuditedNetworkRequest<TReply>(NetworkId Network) : INetworkMessage, IRequest<TReply>
    where TReply : notnull
{
    /// <inheritdoc cref="Stamp.Asker"/>
    public string Caller { get; init; } = Stamp.Node;
}

/// <summary>
/// A request for an endpoint. The reply is an <see cref="EndpointState"/> or a <see cref="Refusal"/>.
/// </summary>
public interface IEndpointMessage : INetworkMessage
{
    EndpointId Endpoint { get; }
}

/// <summary>
/// Published on the event stream once this host has applied a catalogue and journaled the resulting changes.
/// </summary>
public sealed record CatalogueCompared(long Version) : INoSerializationVerificationNeeded
{
    /// <summary>The cluster that the version belongs to, or default if it is unknown.</summary>
    public Guid Cluster { get; init; }

    public bool Includes(Guid cluster, long version) =>
        Version >= version && (Cluster == cluster || Cluster == default || cluster == default);
}

/// <summary>
/// Attaches the network to this host. The reply is <see cref="AttachResult"/> once the parent link exists.
/// </summary>
public sealed record Attach(NetworkId Network, NetworkSpec Spec, DateTimeOffset Created) : INetworkMessage;

/// <param name="Refusal">The failure, or null if the network is attached and configured in the kernel.</param>
public sealed record AttachResult(NetworkId Network, Refusal? Refusal) : INoSerializationVerificationNeeded;

/// <summary>Detaches a network that was removed from the cluster. The reply is <see cref="DetachResult"/>.</summary>
public sealed record Detach(NetworkId Network) : INetworkMessage;

/// <summary>Nothing of the network is left in this host's kernel.</summary>
public sealed record DetachResult(NetworkId Network) : INoSerializationVerificationNeeded;

/// <summary>Surrenders all blocks.</summary>
public sealed record Surrender(NetworkId Network) : INetworkMessage, IRequest<SurrenderResult>;

public sealed record SurrenderResult(ImmutableArray<Claim> Claims) : INoSerializationVerificationNeeded;

/// <summary>Lends an address from a local block to another host.</summary>
public sealed record Lend(NetworkId Network, Ip Address, HostId To, long Epoch) : INetworkMessage, IRequest<Done>;

/// <summary>Compares this host's blocks with the new catalogue in the read model. There is no reply.</summary>
public sealed record CompareBlocks(NetworkId Network) : INetworkMessage;

/// <summary>Surrenders all blocks and detaches the network because this host is leaving the cluster.</summary>
public sealed record Depart(NetworkId Network) : INetworkMessage, IRequest<Done>;

/// <summary>Deletes the link of an endpoint whose address this host no longer owns. There is no reply.</summary>
public sealed record FenceEndpoint(NetworkId Network, EndpointId Endpoint) : INetworkMessage;

/// <summary>Joins a container.</summary>
/// <param name="Endpoint">A new ID, used if no endpoint has that name.</param>
/// <param name="RequestedAddresses">One prefix per address. See <see cref="Domain.Ipam.RequestedAddresses"/>.</param>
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

    /// <summary>Whether to refuse the join if an endpoint with this name already exists.</summary>
    public bool MustBeNew { get; init; }

    public ActivityContext Trace { get; init; }
}

/// <summary>Creates an endpoint for a container link that is missing from the journal.</summary>
public sealed record Adopt(OrphanedLink Link) : INetworkMessage, IRequest<EndpointState>
{
    public NetworkId Network => Link.Network;
}

/// <summary>Deletes the endpoint's link but keeps its addresses.</summary>
public sealed record Leave(NetworkId Network, EndpointId Endpoint)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Deletes the endpoint's link and releases its addresses.</summary>
public sealed record Remove(NetworkId Network, EndpointId Endpoint)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Records a local container runtime's key for the network.</summary>
public sealed record Bind(NetworkId Network, string Key, bool IsCreator) : AuditedNetworkRequest<Done>(Network);

/// <summary>Removes the container runtime's binding.</summary>
public sealed record Unbind(NetworkId Network) : AuditedNetworkRequest<Done>(Network);

/// <summary>Reserves an address for a future endpoint.</summary>
public sealed record Reserve(NetworkId Network, IpFamily Family, Ip? RequestedAddress)
    : AuditedNetworkRequest<InterfaceAddress>(Network);

/// <summary>Releases a reserved address.</summary>
public sealed record FreeReservation(NetworkId Network, Ip Address) : AuditedNetworkRequest<Done>(Network);

/// <summary>Creates an endpoint with exactly these addresses.</summary>
public sealed record Create(NetworkId Network, EndpointId Endpoint, Ip? Ip4, Ip? Ip6, bool? BringsDefault)
    : AuditedNetworkRequest<EndpointState>(Network)
{
    /// <inheritdoc cref="Domain.Endpoints.EndpointCreated.Ports"/>
    public string Ports { get; init; } = "";
}

/// <summary>Creates the endpoint's link for a container runtime to move into the sandbox.</summary>
/// <param name="PicksDefault">See <see cref="HandOverEndpointCommand.PicksDefault"/>.</param>
public sealed record HandOver(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox, bool PicksDefault = false)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Removes an endpoint that no longer exists in its container runtime.</summary>
public sealed record Forget(NetworkId Network, EndpointId Endpoint)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Reports that the endpoint's namespace no longer exists. There is no reply.</summary>
public sealed record SandboxGone(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox) : IEndpointMessage;

/// <summary>The timer message on which a network retries failed operations and releases idle resources.</summary>
internal sealed class PeriodicCheck : INoSerializationVerificationNeeded
{
    private PeriodicCheck() { }

    public static PeriodicCheck Instance { get; } = new();
}
