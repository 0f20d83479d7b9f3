using Akka.Actor;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>The actors in the host system that receive cluster messages.</summary>
public sealed record ClusterListeners(IActorRef Networks, IActorRef Routes, IActorRef Host)
{
    /// <summary>Handles requests from cluster client services. Null if they are not allowed.</summary>
    public IActorRef? Commands { get; init; }

    /// <summary>Stores the catalogue for the next start.</summary>
    public IActorRef Catalogue { get; init; } = ActorRefs.Nobody;
}

/// <summary>Tells the host actor that the membership read model was updated.</summary>
internal sealed class MembersUpdated : INoSerializationVerificationNeeded
{
    public static readonly MembersUpdated Instance = new();
}

/// <summary>Leaves the cluster until the next restart. Sent after the host has released everything.</summary>
public sealed class EndMembership : INoSerializationVerificationNeeded
{
    private EndMembership() { }

    public static EndMembership Instance { get; } = new();
}

/// <summary>
/// An operator's request to form the cluster regardless of missing hosts. The reply indicates whether the host does so.
/// An existing member does not.
/// </summary>
public sealed class FormMembership : INoSerializationVerificationNeeded
{
    private FormMembership() { }

    public static FormMembership Instance { get; } = new();
}

/// <summary>Tells the supervisor why this host has not joined yet.</summary>
/// <param name="IsWaiting">Peers respond but cannot admit this host, so the connection is healthy.</param>
internal sealed record SearchStatusChanged(string Problem, bool IsWaiting) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor that peers have removed this member. Rejoining needs a new actor system.</summary>
internal sealed class RemovedFromCluster : INoSerializationVerificationNeeded
{
    public static readonly RemovedFromCluster Instance = new();
}

/// <summary>Tells the supervisor that a member has quarantined this actor system.</summary>
internal sealed record QuarantinedByPeer(Address By) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor to join the membership at this address.</summary>
/// <param name="IsLegacy">The peer runs an older version that responds only to Akka's own messages.</param>
internal sealed record JoinInstead(Address Address, bool IsLegacy = false) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor that this host's registry has been superseded by one on another host.</summary>
/// <param name="ReportedBy">The source of this information.</param>
/// <param name="Successor">Set if this is expected, because this host is joining from a cluster of its own.</param>
internal sealed record RegistryReplaced(string ReportedBy, Promotion? Successor) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor that this host has journaled its own promotion and must rejoin.</summary>
internal sealed record RegistryReclaimed : INoSerializationVerificationNeeded;
