using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Registry;

/// <summary>A persisted cluster-wide network event. Add new event types instead of changing existing ones.</summary>
public abstract record NetworkEvent
{
    private protected NetworkEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

public sealed record NetworkCreated(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : NetworkEvent(Stamp);

/// <param name="Epoch">Counts claims in this network; a block claimed again has a higher one.</param>
public sealed record BlockClaimed(Stamp Stamp, Prefix Block, HostId Owner, long Epoch) : NetworkEvent(Stamp);

public sealed record BlockReleased(Stamp Stamp, Prefix Block, long Epoch) : NetworkEvent(Stamp);

/// <summary>Epochs up to this value were used in lost history and must not be reused.</summary>
public sealed record EpochsSkipped(Stamp Stamp, long To) : NetworkEvent(Stamp);

/// <summary>The block was revoked from a host that was declared dead.</summary>
/// <param name="Host">The previous owner.</param>
/// <param name="Epoch">
/// An epoch above the revoked claim's, so that any host that sees it knows the claim has ended.
/// </param>
public sealed record BlockFenced(Stamp Stamp, Prefix Block, HostId Host, long Epoch) : NetworkEvent(Stamp);

/// <summary>
/// An address in one host's block was reserved for another host. Persisted before contacting the owner, so that no
/// third host can take it.
/// </summary>
public sealed record LoanOffered(Stamp Stamp, Ip Address, HostId From, HostId To, long Epoch) : NetworkEvent(Stamp);

/// <summary>
/// The owner agreed to the loan. Persisted before notifying the borrower, and repeated with a new epoch if the reply
/// may have been lost.
/// </summary>
public sealed record AddressLent(Stamp Stamp, Ip Address, HostId From, HostId To, long Epoch) : NetworkEvent(Stamp);

/// <summary>A loan ended or an offer was cancelled.</summary>
public sealed record AddressReturned(Stamp Stamp, Ip Address, long Epoch) : NetworkEvent(Stamp);

public sealed record NetworkRemoved(Stamp Stamp) : NetworkEvent(Stamp);

/// <summary>Recovery restored or reassigned a block or a loan. The epoch may be lower than the last one.</summary>
public sealed record ClaimRecovered(Stamp Stamp, Prefix Block, HostId Owner, long Epoch) : NetworkEvent(Stamp);

/// <summary>Recovery has accounted for all of the host's claims up to this epoch.</summary>
public sealed record ClaimsMerged(Stamp Stamp, HostId Host, long Epoch) : NetworkEvent(Stamp);

public sealed record BlockContested(Stamp Stamp, Prefix Block, Contest Contest) : NetworkEvent(Stamp);

public sealed record ContestResolved(Stamp Stamp, Prefix Block) : NetworkEvent(Stamp);
