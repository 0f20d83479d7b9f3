using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>From a network to the registry: what it is now, and how many events that took.</summary>
internal sealed record NetworkChanged(NetworkId Network, NetworkState State, long Events)
    : INoSerializationVerificationNeeded;

/// <summary>From a network to the registry: it exists; let the asker know.</summary>
internal sealed record NetworkReady(NetworkId Network, IActorRef Asker) : INoSerializationVerificationNeeded;

/// <summary>From a network to the registry: it exists no more; free its name, and let the asker know.</summary>
internal sealed record NetworkDeleted(NetworkId Network, long Events, IActorRef Asker)
    : INoSerializationVerificationNeeded;

/// <summary>
/// From the registry to a network: whatever the host has is its own no more. Answered by <see cref="Done"/>.
/// </summary>
/// <param name="Stamp">By the host itself, if it gave everything up.</param>
internal sealed record TakeFrom(Stamp Stamp, HostId Host) : INoSerializationVerificationNeeded;

/// <summary>A host's claim, with the conflicts that the registry currently has.</summary>
internal sealed record CheckedClaim(ClaimBlockRequest Request, ImmutableArray<Conflict> Conflicts)
    : INoSerializationVerificationNeeded;

/// <summary>From the registry to a network. Answered by <see cref="NetworkMergeWritten"/>.</summary>
internal sealed record WriteNetworkMerge(ApplyNetworkMerge Command) : INoSerializationVerificationNeeded;

/// <param name="IsAccepted">False if the network changed after the merge was computed.</param>
internal sealed record NetworkMergeWritten(NetworkId Network, bool IsAccepted) : INoSerializationVerificationNeeded;
