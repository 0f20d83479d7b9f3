using Akka.Actor;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Who in the host system hears what comes in from the cluster.</summary>
public sealed record ClusterListeners(IActorRef Networks, IActorRef Routes, IActorRef Host)
{
    /// <summary>Answers services that are clients of the cluster; null: none may.</summary>
    public IActorRef? Commands { get; init; }

    /// <summary>Stores the catalogue for the next start.</summary>
    public IActorRef Catalogue { get; init; } = ActorRefs.Nobody;
}

/// <summary>To the host itself: the read model of members has been written anew.</summary>
internal sealed class MembersShown : INoSerializationVerificationNeeded
{
    public static readonly MembersShown Instance = new();
}

/// <summary>
/// This host has given everything up: leave the cluster, and do not come back before the node is started again.
/// </summary>
public sealed class EndMembership : INoSerializationVerificationNeeded
{
    private EndMembership() { }

    public static EndMembership Instance { get; } = new();
}

/// <summary>
/// An operator wants this host to form the membership, whoever is missing. Answered by whether it does: a member does
/// not.
/// </summary>
public sealed class FormMembership : INoSerializationVerificationNeeded
{
    private FormMembership() { }

    public static FormMembership Instance { get; } = new();
}

/// <summary>To the supervisor: what this host waits for while it is no member.</summary>
/// <param name="IsWaiting">
/// Others answer, and none of them could let this host in: nothing is wrong with the connection.
/// </param>
internal sealed record Searching(string Trouble, bool IsWaiting) : INoSerializationVerificationNeeded;

/// <summary>
/// To the supervisor: the others do not count this host as a member any more, and Akka lets nobody join twice with one
/// actor system.
/// </summary>
internal sealed class Removed : INoSerializationVerificationNeeded
{
    public static readonly Removed Instance = new();
}

/// <summary>
/// To the supervisor: that member takes nothing from this one any more, whatever becomes of the connection.
/// </summary>
internal sealed record CastOut(Address By) : INoSerializationVerificationNeeded;

/// <summary>To the supervisor: there is a membership at this address that this host should be of.</summary>
/// <param name="IsOlder">It is of a version that only answers Akka.</param>
internal sealed record JoinInstead(Address Address, bool IsOlder = false) : INoSerializationVerificationNeeded;

/// <summary>
/// To the supervisor: the registry runs elsewhere, or did since this host was last a member, so this host's own is
/// over.
/// </summary>
/// <param name="Seen">Who said so.</param>
/// <param name="Successor">Set if this is expected, because this host is joining from a cluster of its own.</param>
internal sealed record RegistryReplaced(string Seen, Promotion? Successor) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor that this host has journaled its own promotion and must rejoin.</summary>
internal sealed record RegistryReclaimed : INoSerializationVerificationNeeded;
