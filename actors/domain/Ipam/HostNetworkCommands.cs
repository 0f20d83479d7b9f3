using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>A command for a network's local state.</summary>
public abstract record HostNetworkCommand
{
    private protected HostNetworkCommand(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

public sealed record AttachNetwork(
    Stamp Stamp,
    NetworkId Network,
    NetworkSpec Spec,
    ParentLink Parent,
    DateTimeOffset Created
) : HostNetworkCommand(Stamp);

/// <summary>Agrees to a proposed update, unless it would affect an endpoint on this host.</summary>
public sealed record PrepareUpdate(Stamp Stamp, NetworkSpec Spec, string HostName) : HostNetworkCommand(Stamp);

/// <summary>Applies an update that the registry has published.</summary>
public sealed record ApplyUpdate(Stamp Stamp, NetworkSpec Spec, ParentLink Parent, string HostName)
    : HostNetworkCommand(Stamp);

/// <summary>Records a block that the registry granted to this host.</summary>
public sealed record ReceiveBlock(Stamp Stamp, Prefix Block, long Epoch) : HostNetworkCommand(Stamp)
{
    /// <summary>
    /// Whether containers already use the block although the journal lacks it. If so, an old assignment number (epoch)
    /// is accepted instead of being treated as a stale reply.
    /// </summary>
    public bool IsRecovered { get; init; }
}

/// <summary>
/// Records an address that the registry lists as lent to another host, but that the local journal does not.
/// </summary>
public sealed record RecordLoan(Stamp Stamp, Ip Address, HostId To, long Epoch) : HostNetworkCommand(Stamp);

/// <summary>Allocates addresses for one endpoint.</summary>
/// <param name="RequestedAddresses">One entry per address to allocate. See <see cref="RequestedAddresses"/>.</param>
/// <param name="ExcludedAddresses">
/// The host's own addresses. The kernel would silently allow a container to duplicate them.
/// </param>
/// <param name="ExhaustedSubnets">Subnets for which the registry just reported no free block.</param>
/// <param name="Cooldown">
/// The delay before a released address is reallocated automatically, so that stale neighbour cache entries do not send
/// an old container's traffic to a new one.
/// </param>
public sealed record AllocateAddresses(
    Stamp Stamp,
    EndpointId Endpoint,
    string EndpointName,
    ImmutableArray<Prefix> RequestedAddresses,
    ImmutableArray<Ip> ExcludedAddresses,
    ImmutableArray<Prefix> ExhaustedSubnets,
    TimeSpan Cooldown
) : HostNetworkCommand(Stamp)
{
    /// <summary>Other hosts' own addresses. Assigning one to a container would make that host unreachable.</summary>
    public ImmutableDictionary<Ip, HostId> OtherHosts { get; init; } = [];

    /// <summary>Addresses in use without an endpoint in the journal, each with a description of its holder.</summary>
    public ImmutableDictionary<Ip, string> Held { get; init; } = [];

    /// <summary>Addresses that may be borrowed when a subnet is exhausted. See <see cref="Lendable"/>.</summary>
    public ImmutableArray<Ip> Lendable { get; init; } = [];

    /// <summary>The container whose previous addresses are preferred, or null if it is unknown.</summary>
    public string? Identity { get; init; }

    /// <summary>The host name for a DHCP server, or null to derive it from <see cref="Identity"/>.</summary>
    public string? HostName { get; init; }

    /// <summary>The MAC address for a DHCP server, or null to use the parent's.</summary>
    public string? Mac { get; init; }

    /// <summary>The lease obtained for this command on a network with <c>addresses=dhcp</c>.</summary>
    public Lease? Lease { get; init; }

    /// <summary>Whether to reserve the address for a future endpoint, which takes it over on creation.</summary>
    public bool IsReservation { get; init; }

    /// <summary>Whether to take over existing reservations of the requested addresses.</summary>
    public bool ConsumesReservation { get; init; }

    /// <summary>Whether to fail if the endpoint already has addresses. Otherwise it keeps them.</summary>
    public bool MustBeNew { get; init; }

    /// <summary>Unresolved ownership conflicts. No address is allocated within their prefixes.</summary>
    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    public Conflict? FindConflict(Prefix prefix) =>
        Conflicts.IsEmpty ? null : Conflicts.FirstOrDefault(c => c.Covers(prefix));

    /// <summary>
    /// Whether multiple addresses of one family are requested, so each choice must exclude the earlier ones.
    /// </summary>
    public bool HasMultiplePerFamily =>
        RequestedAddresses.Length > 2
        || (RequestedAddresses.Length == 2 && RequestedAddresses[0].Family == RequestedAddresses[1].Family);
}

/// <summary>Records a lease's new term. Has no effect if the lease has changed in the meantime.</summary>
public sealed record RenewLease(Stamp Stamp, Lease Lease, LeaseTerm Term) : HostNetworkCommand(Stamp)
{
    /// <inheritdoc cref="LeaseRenewed.HostName"/>
    public string? HostName { get; init; }
}

/// <summary>Records that a lease has ended. Has no effect if the lease has changed in the meantime.</summary>
public sealed record LoseLease(Stamp Stamp, Lease Lease, string Reason) : HostNetworkCommand(Stamp);

/// <summary>Replaces a lost lease. Has no effect if the endpoint is gone or another one has the address.</summary>
public sealed record RegainLease(Stamp Stamp, EndpointId Endpoint, Lease Lease) : HostNetworkCommand(Stamp);

/// <summary>Cancels a reservation. Has no effect if an endpoint holds the address.</summary>
public sealed record ReleaseReservation(Stamp Stamp, Ip Address) : HostNetworkCommand(Stamp);

/// <summary>Binds the network to a container runtime's network on this host.</summary>
/// <param name="Key">The runtime's ID for the network.</param>
/// <param name="IsCreator">
/// Whether the runtime created the network. If so, removing it there removes it cluster-wide.
/// </param>
public sealed record BindNetwork(Stamp Stamp, string Key, bool IsCreator) : HostNetworkCommand(Stamp)
{
    /// <inheritdoc cref="NetworkBound.Protection"/>
    public ValueList<string> Protection { get; init; }

    /// <inheritdoc cref="NetworkBound.Pools"/>
    public ImmutableArray<Prefix> Pools { get; init; } = [];
}

/// <summary>Removes the binding after the container runtime has deleted its network.</summary>
public sealed record UnbindNetwork(Stamp Stamp) : HostNetworkCommand(Stamp)
{
    /// <summary>Whether to only mark the binding as removed, because the registry has yet to record it.</summary>
    public bool IsDeferred { get; init; }
}

/// <summary>Records that the registry lists the bound runtime network as a user, in place of any it replaced.</summary>
public sealed record ConfirmBinding(Stamp Stamp) : HostNetworkCommand(Stamp);

/// <summary>Releases all addresses of an endpoint.</summary>
public sealed record ReleaseAddresses(Stamp Stamp, EndpointId Endpoint) : HostNetworkCommand(Stamp)
{
    /// <inheritdoc cref="AddressReleased.Identity"/>
    public string? Identity { get; init; }

    /// <inheritdoc cref="RememberedAddress.Mac"/>
    public string? Mac { get; init; }
}

/// <summary>Releases the given blocks if they are still idle.</summary>
/// <param name="Cooldown">See <see cref="AllocateAddresses"/>.</param>
/// <param name="ExhaustedSubnets">Subnets that have no free block.</param>
public sealed record SurrenderIdle(
    Stamp Stamp,
    ImmutableArray<Prefix> Blocks,
    TimeSpan Cooldown,
    ImmutableArray<Prefix> ExhaustedSubnets
) : HostNetworkCommand(Stamp);

/// <summary>Gives up an address block that the registry has revoked, even if it is in use.</summary>
public sealed record LoseBlock(Stamp Stamp, Prefix Block, long Epoch) : HostNetworkCommand(Stamp);

/// <summary>Lends an address to another host. It is not allocated locally until it is returned.</summary>
/// <param name="ExcludedAddresses">Addresses of the host itself.</param>
public sealed record LendOutAddress(
    Stamp Stamp,
    Ip Address,
    HostId To,
    long Epoch,
    ImmutableArray<Ip> ExcludedAddresses
) : HostNetworkCommand(Stamp)
{
    /// <inheritdoc cref="AllocateAddresses.OtherHosts"/>
    public ImmutableDictionary<Ip, HostId> OtherHosts { get; init; } = [];

    /// <inheritdoc cref="AllocateAddresses.Held"/>
    public ImmutableDictionary<Ip, string> Held { get; init; } = [];
}

/// <summary>Records that the registry has returned an address that was lent to another host.</summary>
public sealed record TakeBackAddress(Stamp Stamp, Ip Address, long Epoch) : HostNetworkCommand(Stamp);

/// <summary>Releases all blocks. Rejected while any endpoint holds an address.</summary>
public sealed record SurrenderBlocks(Stamp Stamp) : HostNetworkCommand(Stamp);

/// <param name="IsRemoved">See <see cref="NetworkDetached.IsRemoved"/>.</param>
public sealed record DetachNetwork(Stamp Stamp, bool IsRemoved = false) : HostNetworkCommand(Stamp);
