using System.Text.Json.Serialization;
using IpvlanActors.Domain.Dhcp;

namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// A persisted event in a network's local state. Add new event types instead of changing existing ones.
/// </summary>
public abstract record HostNetworkEvent
{
    private protected HostNetworkEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <param name="Parent">The parent link on this host.</param>
/// <param name="Created">When the network was created in the cluster.</param>
public sealed record NetworkAttached(
    Stamp Stamp,
    NetworkId Network,
    NetworkSpec Spec,
    ParentLink Parent,
    DateTimeOffset Created
) : HostNetworkEvent(Stamp);

/// <param name="Spec">The complete new definition.</param>
/// <param name="Parent">The parent link on this host, which is usually unchanged.</param>
public sealed record NetworkUpdateApplied(Stamp Stamp, NetworkSpec Spec, ParentLink Parent) : HostNetworkEvent(Stamp);

/// <summary>
/// ipvland manages this possibly shared parent link and may delete it. Persisted before the link is created, so that a
/// crash cannot orphan it.
/// </summary>
public sealed record ParentLinkCreated(Stamp Stamp, ParentLink Link) : HostNetworkEvent(Stamp);

/// <summary>
/// The registry assigned an address block to this host. Each repeated assignment is recorded with a new sequence number
/// (epoch).
/// </summary>
public sealed record BlockReceived(Stamp Stamp, Prefix Block, long Epoch) : HostNetworkEvent(Stamp);

public sealed record AddressAllocated(
    Stamp Stamp,
    Ip Address,
    EndpointId Endpoint,
    string EndpointName,
    AddressKind Kind
) : HostNetworkEvent(Stamp)
{
    /// <summary>The container to remember the address for, or null if it is unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Identity { get; init; }

    /// <summary>The DHCP lease of the address, or null if it comes from a block.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Lease? Lease { get; init; }
}

/// <summary>A DHCP server extended an endpoint's lease, or its times were moved back with the system clock.</summary>
public sealed record LeaseRenewed(Stamp Stamp, Ip Address, EndpointId Endpoint, LeaseTerm Term)
    : HostNetworkEvent(Stamp)
{
    /// <summary>The host name that the server accepted with this renewal, or null if it is unchanged.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HostName { get; init; }
}

/// <summary>An endpoint's DHCP lease expired or was refused, so its address may no longer be used.</summary>
public sealed record LeaseLost(Stamp Stamp, Ip Address, EndpointId Endpoint, string Reason) : HostNetworkEvent(Stamp);

/// <summary>A new DHCP lease replaced an endpoint's lost one. Its address may differ.</summary>
public sealed record LeaseRegained(Stamp Stamp, EndpointId Endpoint, Lease Lease) : HostNetworkEvent(Stamp);

public sealed record AddressReleased(Stamp Stamp, Ip Address, EndpointId Endpoint) : HostNetworkEvent(Stamp)
{
    /// <summary>The container to remember the address for, or null if it is unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Identity { get; init; }

    /// <inheritdoc cref="RememberedAddress.Mac"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Mac { get; init; }
}

/// <summary>
/// This host gave up an address block and no longer allocates from it. The registry may not know yet.
/// </summary>
public sealed record BlockSurrendered(Stamp Stamp, Prefix Block, long Epoch) : HostNetworkEvent(Stamp);

/// <summary>
/// The registry revoked the block. Allocation from it stops, and endpoints with addresses in it lose their links.
/// </summary>
/// <param name="Epoch">The sequence number of the block assignment that was revoked.</param>
public sealed record BlockLost(Stamp Stamp, Prefix Block, long Epoch) : HostNetworkEvent(Stamp);

/// <summary>
/// An address was lent to another host. Persisted before replying, so that it cannot also be allocated locally.
/// </summary>
public sealed record AddressLentOut(Stamp Stamp, Ip Address, HostId To, long Epoch) : HostNetworkEvent(Stamp);

public sealed record AddressCameBack(Stamp Stamp, Ip Address, long Epoch) : HostNetworkEvent(Stamp);

/// <summary>The network was bound to a container runtime's network ID on this host.</summary>
/// <param name="IsMaker">
/// Whether the runtime created the network. If so, removing it from the runtime removes it cluster-wide.
/// </param>
public sealed record NetworkBound(Stamp Stamp, string Key, bool IsMaker) : HostNetworkEvent(Stamp)
{
    /// <summary>
    /// Whether the runtime has removed its network, but the registry has not recorded that yet.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRemoved { get; init; }

    /// <summary>
    /// The runtime's address pools if ipvland allocates its addresses. A pool that is not a subnet of the network only
    /// identifies it in the runtime's requests. Empty for other IPAM drivers, and before journal format 4.
    /// </summary>
    [JsonIgnore]
    public ValueList<Prefix> Pools { get; init; }

    /// <summary>The policy and encryption that the runtime's definition asks for, as <c>KEY=VALUE</c>.</summary>
    [JsonIgnore]
    public ValueList<string> Protection { get; init; }
}

public sealed record NetworkUnbound(Stamp Stamp) : HostNetworkEvent(Stamp);

public sealed record NetworkDetached(Stamp Stamp) : HostNetworkEvent(Stamp)
{
    /// <summary>
    /// Whether the network was removed from the cluster. False if this host is leaving, and before journal format 5.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRemoved { get; init; }
}

/// <summary>Replaces the stream's events up to its own sequence number. Only compaction writes it.</summary>
/// <param name="State">The state after the replaced events.</param>
public sealed record NetworkBaseline(Stamp Stamp, HostNetworkState State) : HostNetworkEvent(Stamp);

public enum AddressKind : byte
{
    /// <summary>Allocated automatically. Has a cooldown after release.</summary>
    Dynamic = 1,

    /// <summary>Requested with --ip or --ip6.</summary>
    Explicit = 2,

    /// <summary>
    /// Reserved for an endpoint that does not exist yet, because some container runtimes request the address first. The
    /// address is later transferred to the endpoint atomically, or released if it stays unused.
    /// </summary>
    Reserved = 3,
}
