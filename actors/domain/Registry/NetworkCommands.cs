using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Registry;

/// <summary>A command for a network's cluster-wide state.</summary>
public abstract record NetworkCommand
{
    private protected NetworkCommand(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

public sealed record CreateNetwork(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : NetworkCommand(Stamp);

/// <summary>Requests a block for the calling host.</summary>
/// <param name="Subnet">The subnet in which the host needs addresses.</param>
/// <param name="RequestedAddress">
/// An address outside the host's current blocks that the new block must contain, or null for any block.
/// </param>
/// <param name="Cooldown">The delay before a block released by another host can be claimed.</param>
/// <param name="LastSeenEpoch">
/// The highest epoch the host has ever held. A later grant to the host means that a reply was lost. A registry that has
/// not reached this epoch was restored from an older journal, so its ownership data is unreliable.
/// </param>
public sealed record ClaimBlock(
    Stamp Stamp,
    Prefix Subnet,
    Ip? RequestedAddress,
    TimeSpan Cooldown,
    long LastSeenEpoch = 0
) : NetworkCommand(Stamp)
{
    /// <summary>Nothing is granted within the prefixes of these conflicts.</summary>
    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    public Conflict? FindConflict(Prefix prefix) => Conflicts.FirstOrDefault(c => c.Covers(prefix));
}

/// <summary>
/// Releases claims that the calling host has already surrendered in its journal. A block that has since been claimed
/// again has a new epoch and is unaffected.
/// </summary>
public sealed record ReleaseBlocks(Stamp Stamp, ImmutableArray<Claim> Claims) : NetworkCommand(Stamp);

/// <summary>Frees all blocks of a host that is leaving (if it is the caller) or has been declared dead.</summary>
public sealed record TakeBlocks(Stamp Stamp, HostId Host) : NetworkCommand(Stamp);

/// <summary>Reserves an address in another host's block for the caller, pending the owner's consent.</summary>
public sealed record OfferAddress(Stamp Stamp, ClaimBlock Claim) : NetworkCommand(Stamp);

/// <summary>Confirms a loan after the owner has persisted it.</summary>
public sealed record LendAddress(Stamp Stamp, Ip Address, long Epoch) : NetworkCommand(Stamp);

/// <summary>Ends a loan or cancels a pending offer.</summary>
public sealed record ReturnAddress(Stamp Stamp, Ip Address, long Epoch) : NetworkCommand(Stamp);

/// <summary>Cancels all unconfirmed loan offers after a restart.</summary>
public sealed record CloseOffers(Stamp Stamp) : NetworkCommand(Stamp);

/// <summary>Journals a network's part of a recovery merge. Refused if the network has changed since.</summary>
/// <param name="Basis">The state that the events were computed from.</param>
public sealed record ApplyNetworkMerge(Stamp Stamp, NetworkState Basis, ImmutableArray<NetworkEvent> Events)
    : NetworkCommand(Stamp);

/// <summary>Removes the network. Sent after all hosts have released their blocks.</summary>
public sealed record RemoveNetwork(Stamp Stamp) : NetworkCommand(Stamp);
