namespace IpvlanActors.Domain.Registry;

/// <summary>A command for a network's cluster-wide state.</summary>
public abstract record NetworkCommand
{
    private protected NetworkCommand(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

public sealed record CreateNetwork(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : NetworkCommand(Stamp);

/// <summary>Replaces the definition with its next revision. Sent after the affected hosts have agreed.</summary>
public sealed record UpdateNetwork(Stamp Stamp, NetworkSpec Spec) : NetworkCommand(Stamp);

/// <summary>Requests a block for the calling host.</summary>
/// <param name="Subnet">The subnet in which the host needs addresses.</param>
/// <param name="RequestedAddress">
/// An address outside the host's current blocks that the new block must contain, or null for any block.
/// </param>
/// <param name="Cooldown">The delay before a block released by another host can be claimed.</param>
/// <param name="LastSeenEpoch">
/// The highest block assignment number (epoch) the host has ever held. If the registry gave the host a higher one, that
/// reply was lost. If the registry has not reached this number, it was restored from an older journal and is
/// unreliable.
/// </param>
public sealed record ClaimBlock(
    Stamp Stamp,
    Prefix Subnet,
    Ip? RequestedAddress,
    TimeSpan Cooldown,
    long LastSeenEpoch = 0
) : NetworkCommand(Stamp)
{
    /// <summary>Unresolved ownership conflicts. Nothing is granted within their prefixes.</summary>
    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    /// <summary>The time since the registry's clock was last set. No cooldown from the future is younger.</summary>
    public TimeSpan ClockSteadyFor { get; init; }

    public Conflict? FindConflict(Prefix prefix) => Conflicts.FirstOrDefault(c => c.Covers(prefix));
}

/// <summary>
/// Frees blocks that the calling host has already given up in its journal. A block that has since been assigned again
/// has a new assignment number (epoch) and is unaffected.
/// </summary>
public sealed record ReleaseBlocks(Stamp Stamp, ImmutableArray<Claim> Claims) : NetworkCommand(Stamp);

/// <summary>Frees all address blocks of a host that is leaving the cluster or was declared dead.</summary>
public sealed record TakeBlocks(Stamp Stamp, HostId Host) : NetworkCommand(Stamp);

/// <summary>Reserves an address in another host's block for the caller, pending the owner's consent.</summary>
public sealed record OfferAddress(Stamp Stamp, ClaimBlock Claim) : NetworkCommand(Stamp);

/// <summary>Confirms lending an address to another host, after the block's owner has persisted its consent.</summary>
public sealed record LendAddress(Stamp Stamp, Ip Address, long Epoch) : NetworkCommand(Stamp);

/// <summary>Returns a borrowed address to its block's owner, or cancels a pending request to borrow it.</summary>
public sealed record ReturnAddress(Stamp Stamp, Ip Address, long Epoch) : NetworkCommand(Stamp);

/// <summary>Takes a single address from the host that has just given it up, on behalf of the caller.</summary>
/// <param name="From">The claim that its holder has ended. Any other claim on the address is unaffected.</param>
public sealed record TransferAddress(Stamp Stamp, Ip Address, BlockOwner From) : NetworkCommand(Stamp);

/// <summary>Cancels all unconfirmed requests to borrow an address. Sent after a restart.</summary>
public sealed record CloseOffers(Stamp Stamp) : NetworkCommand(Stamp);

/// <summary>Persists the events that recovery computed for a network. Rejected if it has changed since.</summary>
/// <param name="Basis">The state that the events were computed from.</param>
public sealed record ApplyNetworkMerge(Stamp Stamp, NetworkState Basis, ImmutableArray<NetworkEvent> Events)
    : NetworkCommand(Stamp);

/// <summary>Removes the network. Sent after all hosts have released their blocks.</summary>
/// <param name="ExpectedRevision">The revision that the network must have, or null for any.</param>
public sealed record RemoveNetwork(Stamp Stamp, long? ExpectedRevision = null) : NetworkCommand(Stamp);
