using System.Diagnostics;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Domain.Endpoints;

/// <summary>A command for one endpoint.</summary>
public abstract record EndpointCommand
{
    private protected EndpointCommand(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>
/// Creates the endpoint if there is none, and joins it to a namespace. The addresses have been allocated.
/// </summary>
public sealed record JoinEndpoint(
    Stamp Stamp,
    EndpointId Endpoint,
    NetworkId Network,
    string Name,
    ImmutableArray<InterfaceAddress> Addresses,
    Sandbox Sandbox,
    LinkName Interface
) : EndpointCommand(Stamp)
{
    /// <summary>The parent link inside the namespace, or null to use the network's parent on the host.</summary>
    public LinkName? Parent { get; init; }

    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    public EndpointNames Names { get; init; } = EndpointNames.None;

    /// <summary>See <see cref="EndpointJoined.OtherDefaults"/>.</summary>
    public Families OtherDefaults { get; init; }

    /// <inheritdoc cref="EndpointCreated.Lease"/>
    public LeaseOptions? Lease { get; init; }

    /// <summary>The tracing context of the request. It does not affect the decision.</summary>
    public ActivityContext Trace { get; init; }
}

/// <summary>Creates the endpoint with already allocated addresses, without connecting it to a container.</summary>
public sealed record CreateEndpoint(
    Stamp Stamp,
    EndpointId Endpoint,
    NetworkId Network,
    string Name,
    ImmutableArray<InterfaceAddress> Addresses
) : EndpointCommand(Stamp)
{
    /// <inheritdoc cref="EndpointCreated.Ports"/>
    public string Ports { get; init; } = "";

    /// <summary>The endpoint's options. Only those that <see cref="EndpointCreated"/> stores take effect.</summary>
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    /// <inheritdoc cref="EndpointCreated.Lease"/>
    public LeaseOptions? Lease { get; init; }
}

/// <summary>Creates the link in the host namespace for a container runtime to move, rename and configure.</summary>
/// <param name="Sandbox">The target namespace. Its inode is 0 because it may not exist yet.</param>
/// <param name="Link">The link's name until it is moved.</param>
/// <param name="HasDefault">Whether the endpoint provides the container's default route.</param>
public sealed record HandOverEndpoint(Stamp Stamp, Sandbox Sandbox, LinkName Link, bool HasDefault)
    : EndpointCommand(Stamp)
{
    /// <summary>If set, the command only replaces the ports of a link that has been handed over.</summary>
    public PortList? Published { get; init; }

    /// <inheritdoc cref="EndpointHandedOver.Mac"/>
    public string? Mac { get; init; }
}

/// <summary>Sets the names of a link that was handed to a container runtime. Other endpoints are unaffected.</summary>
public sealed record NameEndpoint(Stamp Stamp, EndpointNames Names) : EndpointCommand(Stamp);

/// <summary>Records the SLAAC addresses read from a namespace, if the endpoint is still joined to it.</summary>
public sealed record AutoconfigureEndpoint(Stamp Stamp, Sandbox Sandbox, SlaacAddresses? Addresses)
    : EndpointCommand(Stamp);

/// <summary>Records that a lease was lost or regained. Sent after the link has been changed.</summary>
public sealed record ReaddressEndpoint(Stamp Stamp, Lease Lease) : EndpointCommand(Stamp);

/// <summary>Takes a service address, or releases it if the claim is 0. It has no effect after a leave.</summary>
public sealed record ClaimServiceAddress(Stamp Stamp, Ip Address, long Claim, string Reason) : EndpointCommand(Stamp);

public sealed record FailJoin(Stamp Stamp, string Reason) : EndpointCommand(Stamp);

/// <summary>Records that the endpoint was disconnected from its container. Sent after its link is deleted.</summary>
public sealed record LeaveEndpoint(Stamp Stamp, LeaveReason Reason) : EndpointCommand(Stamp);

/// <summary>Removes the endpoint. Sent after the link has been removed from the kernel.</summary>
public sealed record RemoveEndpoint(Stamp Stamp, LeaveReason Reason) : EndpointCommand(Stamp);
