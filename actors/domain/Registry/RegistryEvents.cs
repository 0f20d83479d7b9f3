using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Registry;

/// <summary>A persisted registry event. Add new event types instead of changing existing ones.</summary>
public abstract record RegistryEvent
{
    private protected RegistryEvent(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>A host registered for the first time, changed its name or restarted.</summary>
/// <param name="Incarnation">The host's start count, or 0 if the event does not record it.</param>
public sealed record HostRegistered(Stamp Stamp, HostId Id, string Name, long Incarnation = 0) : RegistryEvent(Stamp)
{
    /// <summary>A hash of the machine's identity, or empty if the event does not record it.</summary>
    public string Machine { get; init; } = "";

    /// <summary>Set for a registry of version 1.2, which otherwise refuses network updates.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FollowsUpdates { get; init; }

    /// <summary>Set for a registry of version 1.2, which otherwise waits for the host to choose voters.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool CanVote { get; init; }

    /// <summary>The process that first reported this start count, or default if it is unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Guid InstanceId { get; init; }
}

/// <summary>
/// Sets the permanent cluster ID and the leadership term, which lasts until another host takes over the registry.
/// </summary>
public sealed record ClusterFounded(Stamp Stamp, Guid Id, long Term) : RegistryEvent(Stamp);

/// <summary>A host left or was removed by an operator. Persisted before its blocks are freed.</summary>
public sealed record HostForgotten(Stamp Stamp, HostId Id) : RegistryEvent(Stamp);

/// <summary>The holder's certificates and tokens were revoked on all hosts.</summary>
/// <param name="Holder">
/// A name, which matches all its credentials, or the hex SHA-256 of one certificate or token.
/// </param>
public sealed record AccessRevoked(Stamp Stamp, string Holder) : RegistryEvent(Stamp);

/// <summary>An earlier revocation of certificates or tokens was lifted.</summary>
/// <param name="Holder">The credential name or hash, as in <see cref="AccessRevoked"/>.</param>
public sealed record AccessAllowed(Stamp Stamp, string Holder) : RegistryEvent(Stamp);

/// <summary>
/// The registry's journal may be stale, for example after a restore. No address blocks are assigned until every known
/// host has reported its state.
/// </summary>
/// <param name="Version">The version of the registry's published state according to this journal.</param>
public sealed record RegistryDoubted(Stamp Stamp, string Why, long Version) : RegistryEvent(Stamp)
{
    private const string NetworkRecovery = " is being recovered";

    public static RegistryDoubted ForNetwork(Stamp stamp, string network, long version) =>
        new(stamp, $"network {network}{NetworkRecovery}", version);

    /// <summary>Returns whether the journal may lack events, which is not so for <c>network recover</c>.</summary>
    public bool FollowsLoss() => !Why.EndsWith(NetworkRecovery, StringComparison.Ordinal);
}

/// <summary>The registry imported a host's state during recovery. Occurs only in journal formats 1 and 2.</summary>
/// <param name="Version">The latest version of the registry's state that the host had seen.</param>
public sealed record TestimonyAdopted(Stamp Stamp, HostId From, long Version) : RegistryEvent(Stamp);

/// <summary>Recovery is complete: all hosts have sent their state, and the registry assigns blocks again.</summary>
/// <param name="Lost">
/// The number of lost events. Added to the registry's state version to keep it above any that hosts have seen.
/// </param>
public sealed record RegistryTrusted(Stamp Stamp, long Lost) : RegistryEvent(Stamp);

/// <summary>A name and subnets, including any default subnet, were reserved for a network.</summary>
public sealed record NetworkNameReserved(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : RegistryEvent(Stamp);

/// <summary>
/// A network's reservation was replaced. While an update is in progress, it has both the old and the new subnets.
/// </summary>
public sealed record NetworkRedefined(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : RegistryEvent(Stamp);

/// <param name="Events">
/// The removed network's event count. It stays part of the registry's state version, which must never decrease.
/// </param>
public sealed record NetworkNameFreed(Stamp Stamp, NetworkId Network, long Events) : RegistryEvent(Stamp);

/// <summary>
/// Records a removal that has no event of its own, such as one that a host reported during registry recovery.
/// </summary>
public sealed record TombstoneRecorded(Stamp Stamp, Tombstone Tombstone) : RegistryEvent(Stamp);

/// <summary>Adds Count to the registry's state version, so that no host sees the version decrease.</summary>
public sealed record VersionsSkipped(Stamp Stamp, long Count) : RegistryEvent(Stamp);

/// <param name="Conflicts">All conflicts that are open from now on.</param>
public sealed record ConflictsChanged(Stamp Stamp, ValueList<Conflict> Conflicts) : RegistryEvent(Stamp);

/// <summary>An operator created a token with which hosts can join the cluster.</summary>
/// <param name="Hash">The token's SHA-256 in hex. The token itself is never stored.</param>
/// <param name="Replaces">The only name that may use the token, even if a lost host has it. Empty for any.</param>
public sealed record JoinTokenCreated(Stamp Stamp, string Hash, DateTimeOffset Expires, string Replaces)
    : RegistryEvent(Stamp);

public sealed record JoinTokenRevoked(Stamp Stamp, string TokenId) : RegistryEvent(Stamp);

/// <summary>A host presented a valid join token. Persisted before its certificate is issued.</summary>
/// <param name="KeyHash">The SHA-256 of the host's public key, in hex.</param>
public sealed record HostEnrolled(Stamp Stamp, string Name, string KeyHash, string TokenId) : RegistryEvent(Stamp)
{
    /// <summary>The host that has the name now, or null. It is retired when another ID registers under it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public HostId? Replaces { get; init; }

    /// <summary>The ID of the enrolling host if it has never had peers, or null. Its clones have the same ID.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public HostId? NewHost { get; init; }
}

/// <summary>The cluster signed a client certificate. Persisted before the certificate is handed out.</summary>
/// <param name="Role"><c>reader</c>, <c>client</c> or <c>admin</c>.</param>
/// <param name="Networks">Comma-separated patterns of the networks that it may change, or empty for all.</param>
/// <param name="Fingerprint">The certificate's SHA-256 in hex.</param>
/// <param name="KeyHash">The SHA-256 of its public key, in hex.</param>
public sealed record CredentialIssued(
    Stamp Stamp,
    string Name,
    string Role,
    string Networks,
    string Fingerprint,
    string KeyHash,
    DateTimeOffset Expires
) : RegistryEvent(Stamp);

/// <summary>Policy rules were added and removed. See <see cref="Policy.RuleSet"/>.</summary>
public sealed record PolicyChanged(
    Stamp Stamp,
    long Term,
    long Revision,
    ValueList<string> Added,
    ValueList<string> Removed
) : RegistryEvent(Stamp)
{
    /// <summary>The new claims. See <see cref="Policy.RuleClaim"/>.</summary>
    public ValueList<string> Claimed { get; init; }

    /// <summary>The claims that end although their rule remains. Those of a removed rule end with it.</summary>
    public ValueList<string> Released { get; init; }
}

/// <summary>Replaces the stream's events up to its own sequence number, in a snapshot or after compaction.</summary>
/// <param name="State">The state after the replaced events.</param>
public sealed record RegistryBaseline(Stamp Stamp, RegistryState State) : RegistryEvent(Stamp);
