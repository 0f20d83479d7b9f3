using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Ipam;

/// <summary>What can be asked of this host's part of a network.</summary>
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

/// <summary>The registry says that the block is this host's.</summary>
public sealed record ReceiveBlock(Stamp Stamp, Prefix Block, long Epoch) : HostNetworkCommand(Stamp)
{
    /// <summary>The block is in use but missing from the journal, so an old epoch does not mean a late reply.</summary>
    public bool IsRecovered { get; init; }
}

/// <summary>The catalogue lists a loan from one of this host's blocks that the journal lacks.</summary>
public sealed record RecordLoan(Stamp Stamp, Ip Address, HostId To, long Epoch) : HostNetworkCommand(Stamp);

/// <summary>Addresses for one endpoint.</summary>
/// <param name="Wishes">One address for each: see <see cref="RequestedAddresses"/>.</param>
/// <param name="Avoid">
/// Addresses of the host itself: the kernel would let a container have them, and nobody would find out.
/// </param>
/// <param name="Exhausted">Subnets without a free block, as the registry just said.</param>
/// <param name="Cooldown">How long a released address waits before it is given out again by itself, so that nobody's
/// neighbour cache sends a new container what was meant for an old one.</param>
public sealed record AllocateAddresses(
    Stamp Stamp,
    EndpointId Endpoint,
    string EndpointName,
    ImmutableArray<Prefix> Wishes,
    ImmutableArray<Ip> Avoid,
    ImmutableArray<Prefix> Exhausted,
    TimeSpan Cooldown
) : HostNetworkCommand(Stamp)
{
    /// <summary>Addresses of other hosts, and whose each is: a container with one would cut that host off.</summary>
    public ImmutableDictionary<Ip, HostId> OtherHosts { get; init; } = [];

    /// <summary>
    /// Addresses that somebody has though the journal knows of no endpoint with them, and who that is.
    /// </summary>
    public ImmutableDictionary<Ip, string> Held { get; init; } = [];

    /// <summary>
    /// Addresses of others' blocks that may be borrowed where a subnet is exhausted: see <see cref="Lendable"/>.
    /// </summary>
    public ImmutableArray<Ip> Lendable { get; init; } = [];

    /// <summary>For an endpoint that does not exist yet: whoever creates one with the address takes it over.</summary>
    public bool IsReservation { get; init; }

    /// <summary>The addresses wanted may be reserved, and are taken over then.</summary>
    public bool TakesOver { get; init; }

    /// <summary>An endpoint that holds addresses already is a refusal; otherwise it keeps them.</summary>
    public bool MustBeNew { get; init; }

    /// <summary>No address is allocated within the prefixes of these conflicts.</summary>
    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    public Conflict? ConflictAt(Prefix prefix) =>
        Conflicts.IsEmpty ? null : Conflicts.FirstOrDefault(c => c.Covers(prefix));

    /// <summary>More than one address of a family: what one wish gets, the next cannot have.</summary>
    public bool HasSeveralOfAFamily =>
        Wishes.Length > 2 || (Wishes.Length == 2 && Wishes[0].Family == Wishes[1].Family);
}

/// <summary>Nobody will create an endpoint with this address. What an endpoint holds stays its own.</summary>
public sealed record ReleaseReservation(Stamp Stamp, Ip Address) : HostNetworkCommand(Stamp);

/// <summary>A container runtime has the network on this host too, and calls it so.</summary>
/// <param name="Key">Its own id of it.</param>
/// <param name="IsMaker">It made the network, and removes it from the cluster when it removes its own.</param>
public sealed record BindNetwork(Stamp Stamp, string Key, bool IsMaker) : HostNetworkCommand(Stamp);

/// <summary>The runtime has it no more.</summary>
public sealed record UnbindNetwork(Stamp Stamp) : HostNetworkCommand(Stamp);

/// <summary>Everything that the endpoint holds.</summary>
public sealed record ReleaseAddresses(Stamp Stamp, EndpointId Endpoint) : HostNetworkCommand(Stamp);

/// <summary>Those of these blocks that are of no use now.</summary>
/// <param name="Cooldown">See <see cref="AllocateAddresses"/>.</param>
/// <param name="Gone">Subnets of which no block is free.</param>
public sealed record SurrenderIdle(
    Stamp Stamp,
    ImmutableArray<Prefix> Blocks,
    TimeSpan Cooldown,
    ImmutableArray<Prefix> Gone
) : HostNetworkCommand(Stamp);

/// <summary>The registry says that this claim is over, whatever this host thinks.</summary>
public sealed record LoseBlock(Stamp Stamp, Prefix Block, long Epoch) : HostNetworkCommand(Stamp);

/// <summary>Another host wants this address of ours: do not give it out until it is back.</summary>
/// <param name="Avoid">Addresses of the host itself.</param>
public sealed record LendOutAddress(Stamp Stamp, Ip Address, HostId To, long Epoch, ImmutableArray<Ip> Avoid)
    : HostNetworkCommand(Stamp)
{
    /// <inheritdoc cref="AllocateAddresses.OtherHosts"/>
    public ImmutableDictionary<Ip, HostId> OtherHosts { get; init; } = [];

    /// <inheritdoc cref="AllocateAddresses.Held"/>
    public ImmutableDictionary<Ip, string> Held { get; init; } = [];
}

/// <summary>The registry says that the loan is over.</summary>
public sealed record TakeBackAddress(Stamp Stamp, Ip Address, long Epoch) : HostNetworkCommand(Stamp);

/// <summary>All blocks; refused while an endpoint holds an address.</summary>
public sealed record SurrenderBlocks(Stamp Stamp) : HostNetworkCommand(Stamp);

public sealed record DetachNetwork(Stamp Stamp) : HostNetworkCommand(Stamp);
