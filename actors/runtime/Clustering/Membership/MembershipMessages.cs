using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>Makes this host leave the cluster until it restarts. Sent after it has released its addresses.</summary>
public sealed record EndMembership;

/// <summary>
/// A request to form the cluster without waiting for missing hosts. The reply is whether it was accepted.
/// A host that is already a cluster member declines.
/// </summary>
public sealed record FormMembership(string Reason);

/// <summary>Tells the cluster supervisor why this host has not joined the cluster yet.</summary>
internal sealed record SearchStatusChanged(string Problem);

/// <summary>Tells the supervisor that peers have removed this member. Rejoining needs a new actor system.</summary>
internal sealed record RemovedFromCluster;

/// <summary>Tells the supervisor that a member permanently rejects this actor system (Akka quarantine).</summary>
internal sealed record QuarantinedByPeer(Address By);

/// <summary>Tells the cluster supervisor to leave this side of a split cluster and join the given peer.</summary>
internal sealed record JoinInstead(Address Address);

/// <summary>Tells the cluster supervisor that another host now runs the registry instead of this one.</summary>
/// <param name="ReportedBy">The source of this information.</param>
/// <param name="Successor">
/// The new registry. Set only for an expected change: this host is leaving its own cluster for another.
/// </param>
internal sealed record RegistryReplaced(string ReportedBy, Promotion? Successor);

/// <summary>Tells the connection's actors what a running command needs from the voters' leader.</summary>
internal sealed record IntentChanged(VoterIntent Intent);

/// <summary>Tells the host actor which cluster it is about to join.</summary>
internal sealed record ClusterDiscovered(Guid Id, long Term, ImmutableArray<HostId> Voters);

/// <summary>Tells the host actor to journal the voters that their leader has announced.</summary>
internal sealed record VotersAnnounced(Leadership Leadership);

/// <summary>
/// Tells the host actor that 'ipvlanctl cluster forget' removed a host while no registry was running.
/// </summary>
internal sealed record MemberGone(HostId Host);

/// <summary>Tells the host actor whether the registry may run here.</summary>
internal sealed record SetRegistryAllowed(bool IsAllowed);

/// <summary>Reports a peer in a different cluster, which this host can join only by merging the clusters.</summary>
/// <param name="Id">The ID of the peer's cluster, or empty if it has none.</param>
/// <param name="IsListed">Whether this host or the peer lists the other as a seed or a known member.</param>
internal sealed record OtherCluster(string Address, Guid Id, bool IsListed, bool RunsRegistry = false);

/// <summary>Tells the membership actor to contact the given hosts, so that they discover this cluster.</summary>
internal sealed record Announce(ImmutableArray<string> Addresses)
{
    public IEnumerable<string> ToAkkaAddresses(Address self) =>
        Addresses.Except([""]).Select(a => MembershipSettings.ToAkkaAddress(a, self));
}

/// <summary>
/// Asks the host actor to persist which host now runs the registry. The reply is <see cref="Done"/> or a refusal.
/// </summary>
internal sealed record PersistPromotion(RecordPromotion Command) : IRequest<Done>;
