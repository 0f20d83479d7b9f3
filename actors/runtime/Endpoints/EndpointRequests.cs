using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>A message for the local actor of one network.</summary>
public interface INetworkMessage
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

/// <summary>Deletes the endpoint's link but keeps its addresses.</summary>
public sealed record Leave(NetworkId Network, EndpointId Endpoint)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Deletes the endpoint's link and releases its addresses.</summary>
public sealed record Remove(NetworkId Network, EndpointId Endpoint)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Creates the endpoint's link for a container runtime to move into the sandbox.</summary>
/// <param name="PicksDefault">See <see cref="Runtimes.HandOverEndpointCommand.PicksDefault"/>.</param>
public sealed record HandOver(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox, bool PicksDefault = false)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage
{
    /// <inheritdoc cref="HandOverEndpoint.Published"/>
    public PortList? Published { get; init; }

    /// <inheritdoc cref="EndpointHandedOver.Mac"/>
    public string? Mac { get; init; }
}

/// <summary>
/// Replies once the earlier requests for the named endpoint have ended, and the host's view shows their outcome.
/// </summary>
public sealed record AwaitOutcome(NetworkId Network, string Name) : AuditedNetworkRequest<Done>(Network);

/// <summary>Records the names that a container runtime has for the endpoint.</summary>
public sealed record SetNames(NetworkId Network, EndpointId Endpoint, EndpointNames Names)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <inheritdoc cref="Slaac.RecordSlaacCommand"/>
public sealed record RecordSlaac(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox, SlaacAddresses? Addresses)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Applies a lost or regained DHCP lease to the endpoint and its link.</summary>
public sealed record Readdress(NetworkId Network, EndpointId Endpoint, Lease Lease)
    : IEndpointMessage,
        IRequest<EndpointState>;

/// <summary>Removes an endpoint that no longer exists in its container runtime.</summary>
public sealed record Forget(NetworkId Network, EndpointId Endpoint)
    : AuditedNetworkRequest<EndpointState>(Network),
        IEndpointMessage;

/// <summary>Deletes the link of an endpoint whose address this host no longer owns. There is no reply.</summary>
public sealed record FenceEndpoint(NetworkId Network, EndpointId Endpoint) : INetworkMessage;

/// <summary>Reports that the endpoint's namespace no longer exists, which removes the endpoint.</summary>
public sealed record SandboxGone(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox)
    : IEndpointMessage,
        IRequest<EndpointState>;

/// <inheritdoc cref="ClaimServiceAddress"/>
public sealed record RecordClaim(NetworkId Network, EndpointId Endpoint, Ip Address, long Claim, string Reason)
    : IEndpointMessage,
        IRequest<EndpointState>;
