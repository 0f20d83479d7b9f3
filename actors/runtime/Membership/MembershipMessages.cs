using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Runtime.Membership;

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

/// <summary>Tells the supervisor that a member rejects this actor system for good (Akka quarantine).</summary>
internal sealed record QuarantinedByPeer(Address By) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor to leave its cluster partition and join the one at this address.</summary>
/// <param name="IsLegacy">The peer runs an older version that responds only to Akka's own messages.</param>
internal sealed record JoinInstead(Address Address, bool IsLegacy = false) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor that this host's registry has been superseded by one on another host.</summary>
/// <param name="ReportedBy">The source of this information.</param>
/// <param name="Successor">Set if this is expected, because this host is joining from a cluster of its own.</param>
internal sealed record RegistryReplaced(string ReportedBy, Promotion? Successor) : INoSerializationVerificationNeeded;

/// <summary>Tells the supervisor that this host has taken the registry back and must rejoin to run it.</summary>
internal sealed record RegistryReclaimed : INoSerializationVerificationNeeded;

/// <summary>Tells the host actor which cluster it is about to join.</summary>
internal sealed record ClusterDiscovered(Guid Id, long Term, string RegistryMachine = "")
    : INoSerializationVerificationNeeded;

/// <summary>
/// Tells the host actor that 'ipvlanctl cluster forget' removed a host while no registry was running.
/// </summary>
internal sealed record MemberGone(HostId Host) : INoSerializationVerificationNeeded;

/// <summary>Tells the host actor whether the registry may run here.</summary>
internal sealed record SetRegistryAllowed(bool IsAllowed) : INoSerializationVerificationNeeded;

/// <summary>The host at this address is a member of a cluster that this host cannot join without a merge.</summary>
/// <param name="Id">Default if that cluster has no ID.</param>
/// <param name="IsListed">One of the two hosts has the other as a seed or a remembered peer.</param>
internal sealed record OtherCluster(string Address, Guid Id, bool IsListed) : INoSerializationVerificationNeeded;

/// <summary>Makes the membership actor query these hosts, so that they notice this host's cluster.</summary>
internal sealed record Announce(ImmutableArray<string> Addresses) : INoSerializationVerificationNeeded
{
    public IEnumerable<string> ToAkkaAddresses(Address self) =>
        Addresses.Except([""]).Select(a => MembershipSettings.ToAkkaAddress(a, self));
}

/// <summary>
/// Asks the host actor to journal the registry's new host. The reply is <see cref="Done"/> or a refusal.
/// </summary>
internal sealed record PersistPromotion(RecordPromotion Command) : INoSerializationVerificationNeeded, IRequest<Done>;
