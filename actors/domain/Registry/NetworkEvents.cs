using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Registry;

/// <summary>A persisted cluster-wide network event. Add new event types instead of changing existing ones.</summary>
public abstract record NetworkEvent
{
    private protected NetworkEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

public sealed record NetworkCreated(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : NetworkEvent(Stamp);

/// <param name="Spec">The complete new definition.</param>
public sealed record NetworkUpdated(Stamp Stamp, NetworkSpec Spec) : NetworkEvent(Stamp);

/// <param name="Epoch">Counts block assignments in this network. A reassigned block gets a higher number.</param>
public sealed record BlockClaimed(Stamp Stamp, Prefix Block, HostId Owner, long Epoch) : NetworkEvent(Stamp);

public sealed record BlockReleased(Stamp Stamp, Prefix Block, long Epoch) : NetworkEvent(Stamp);

/// <summary>
/// Advances the block assignment counter to <c>To</c>, so that numbers issued before a data loss are not reused.
/// </summary>
public sealed record EpochsSkipped(Stamp Stamp, long To) : NetworkEvent(Stamp);

/// <summary>An address block was revoked from a host that was declared dead.</summary>
/// <param name="Host">The previous owner.</param>
/// <param name="Epoch">
/// The revocation's sequence number. It is higher than the assignment's, so hosts can tell which came last.
/// </param>
public sealed record BlockFenced(Stamp Stamp, Prefix Block, HostId Host, long Epoch) : NetworkEvent(Stamp);

/// <summary>
/// An address in one host's block was reserved for another host. Persisted before contacting the owner, so that no
/// third host can take it.
/// </summary>
public sealed record LoanOffered(Stamp Stamp, Ip Address, HostId From, HostId To, long Epoch) : NetworkEvent(Stamp);

/// <summary>
/// A block's owner agreed to lend an address to another host. Persisted before notifying the borrower, and repeated
/// with a new sequence number if the reply may have been lost.
/// </summary>
public sealed record AddressLent(Stamp Stamp, Ip Address, HostId From, HostId To, long Epoch) : NetworkEvent(Stamp);

/// <summary>A borrowed address was returned, or a pending request to borrow it was cancelled.</summary>
public sealed record AddressReturned(Stamp Stamp, Ip Address, long Epoch) : NetworkEvent(Stamp)
{
    /// <summary>
    /// Whether the borrower was declared dead and may still use the address.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ByForce { get; init; }
}

public sealed record NetworkRemoved(Stamp Stamp) : NetworkEvent(Stamp);

/// <summary>
/// Registry recovery set the owner of an address block or a single borrowed address. <c>Epoch</c>, the assignment's
/// sequence number, may be lower than the network's latest.
/// </summary>
public sealed record ClaimRecovered(Stamp Stamp, Prefix Block, HostId Owner, long Epoch) : NetworkEvent(Stamp);

/// <summary>Recovery has processed all of the host's block assignments up to this sequence number.</summary>
public sealed record ClaimsMerged(Stamp Stamp, HostId Host, long Epoch) : NetworkEvent(Stamp);

public sealed record BlockContested(Stamp Stamp, Prefix Block, Contest Contest) : NetworkEvent(Stamp);

public sealed record ContestResolved(Stamp Stamp, Prefix Block) : NetworkEvent(Stamp);

/// <inheritdoc cref="RegistryBaseline"/>
public sealed record OwnershipBaseline(Stamp Stamp, NetworkState State) : NetworkEvent(Stamp);
