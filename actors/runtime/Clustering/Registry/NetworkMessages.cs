using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Reports a network's state and event count to the registry.</summary>
internal sealed record NetworkChanged(NetworkId Network, NetworkState State, long EventCount);

/// <summary>Tells the registry that the network exists, so that it replies to the caller.</summary>
internal sealed record NetworkReady(NetworkId Network, IActorRef ReplyTo);

/// <summary>Tells the registry to free a deleted network's name and reply to the caller.</summary>
internal sealed record NetworkDeleted(NetworkId Network, long EventCount, IActorRef ReplyTo);

/// <summary>Tells a network's actor to take back all of a host's addresses. The reply is <see cref="Done"/>.</summary>
/// <param name="Stamp">The time and the initiator, which is the host itself if it leaves voluntarily.</param>
internal sealed record ReclaimHostBlocks(Stamp Stamp, HostId Host) : IRequest<Done>;

/// <summary>A host's request for an address block, plus the ownership conflicts that may cause its refusal.</summary>
internal sealed record CheckedClaim(ClaimBlockRequest Request, ImmutableArray<Conflict> Conflicts);

/// <summary>
/// Tells a network's actor to persist the changes recovered from the hosts' state. The reply is
/// <see cref="NetworkMergeWritten"/>.
/// </summary>
internal sealed record WriteNetworkMerge(ApplyNetworkMerge Command);

/// <param name="IsAccepted">
/// False if nothing was written because the network changed while recovery computed its new state.
/// </param>
internal sealed record NetworkMergeWritten(NetworkId Network, bool IsAccepted);
