using System.Text.Json.Serialization;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Domain.Endpoints;

/// <summary>A persisted endpoint event. Add new event types instead of changing existing ones.</summary>
public abstract record EndpointEvent
{
    private protected EndpointEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <param name="Addresses">The addresses with their subnets' prefix lengths, IPv4 first.</param>
public sealed record EndpointCreated(
    Stamp Stamp,
    EndpointId Endpoint,
    NetworkId Network,
    string Name,
    ValueList<InterfaceAddress> Addresses
) : EndpointEvent(Stamp)
{
    /// <summary>Whether to provide the default route, or null to use the network's setting.</summary>
    public bool? BringsDefault { get; init; }

    /// <summary>The runtime's port mappings (8080:80/tcp) on a network without NAT. They are not applied.</summary>
    public string Ports { get; init; } = "";

    /// <inheritdoc cref="EndpointSpec.Published"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PortList? Published { get; init; }

    /// <summary>The settings from the DHCP lease of the IPv4 address, or null if that address is not leased.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public LeaseOptions? Lease { get; init; }

    /// <summary>The MAC address of a runtime's macvlan link, or null. A join records it in its options.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Mac { get; init; }
}

/// <summary>The endpoint should have a link in this namespace. Persisted before the kernel is changed.</summary>
/// <param name="Interface">The interface name inside the container.</param>
public sealed record EndpointJoined(Stamp Stamp, Sandbox Sandbox, LinkName Interface) : EndpointEvent(Stamp)
{
    /// <summary>
    /// The parent link inside the namespace, recorded so that it stays fixed, or null to use the network's parent on
    /// the host.
    /// </summary>
    public LinkName? Parent { get; init; }

    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    public EndpointNames Names { get; init; } = EndpointNames.None;

    /// <summary>The address families for which the container already had a default route, so none is added.</summary>
    public Families OtherDefaults { get; init; }

    /// <summary>
    /// Whether the event repeats the join only to change <see cref="Names"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRenaming { get; init; }
}

/// <summary>
/// A container runtime requested a link in the host namespace, which it will move, rename and configure itself.
/// Persisted before the link is created.
/// </summary>
/// <remarks>
/// The event is repeated with <see cref="Names"/> when they become known or change.
/// </remarks>
/// <param name="Sandbox">The target namespace. Its inode is 0 because it may not exist yet.</param>
/// <param name="Link">The link's name until it is moved.</param>
/// <param name="HasDefault">Whether the endpoint provides the container's default route.</param>
public sealed record EndpointHandedOver(Stamp Stamp, Sandbox Sandbox, LinkName Link, bool HasDefault)
    : EndpointEvent(Stamp)
{
    /// <summary>The container's new names, or empty to keep the current ones.</summary>
    public EndpointNames Names { get; init; } = EndpointNames.None;

    /// <summary>The new published ports, or null to keep the current ones.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PortList? Published { get; init; }

    /// <summary>The MAC address that replaces a temporary one, or null to keep the current one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Mac { get; init; }
}

/// <summary>The link's SLAAC addresses changed.</summary>
/// <param name="Addresses">All current addresses, or null if there are none.</param>
public sealed record EndpointAutoconfigured(Stamp Stamp, SlaacAddresses? Addresses) : EndpointEvent(Stamp);

/// <summary>
/// The endpoint lost or regained its leased address. Persisted after the link is changed, so that an interrupted change
/// is repeated.
/// </summary>
/// <param name="Address">The leased address, or null if the endpoint has none now.</param>
public sealed record EndpointReaddressed(Stamp Stamp, InterfaceAddress? Address, LeaseOptions Lease)
    : EndpointEvent(Stamp);

/// <summary>
/// The endpoint holds a service address until it releases it or leaves. A move does not wait for a slow disk.
/// </summary>
/// <param name="Claim">See <see cref="HeldAddress.Claim"/>.</param>
public sealed record ServiceAddressTaken(Stamp Stamp, Ip Address, long Claim, string Reason) : EndpointEvent(Stamp);

public sealed record ServiceAddressReleased(Stamp Stamp, Ip Address, string Reason) : EndpointEvent(Stamp);

/// <summary>The kernel failed to set up the endpoint's link, and the attempt was rolled back.</summary>
public sealed record EndpointJoinFailed(Stamp Stamp, string Reason) : EndpointEvent(Stamp);

/// <summary>The endpoint's link was removed. Persisted after the kernel change, so that links cannot leak.</summary>
public sealed record EndpointLeft(Stamp Stamp, LeaveReason Reason) : EndpointEvent(Stamp);

public sealed record EndpointRemoved(Stamp Stamp) : EndpointEvent(Stamp);

/// <summary>A set of address families. The numeric values are persisted.</summary>
[Flags]
public enum Families : byte
{
    None = 0,
    V4 = 1,
    V6 = 2,
}

public enum LeaveReason : byte
{
    Asked = 1,

    /// <summary>The namespace and its link disappeared because the container exited or the machine rebooted.</summary>
    SandboxGone = 2,

    /// <summary>The endpoint lost an address, because the registry revoked it.</summary>
    Fenced = 3,

    /// <summary>The container runtime no longer knows the endpoint.</summary>
    Forgotten = 4,
}
