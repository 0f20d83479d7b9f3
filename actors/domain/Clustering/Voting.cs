namespace IpvlanActors.Domain.Clustering;

/// <summary>The hosts that replicate the registry's journal during one registry term.</summary>
/// <param name="Term">The registry's term. It does not change when the group elects another leader.</param>
/// <param name="Id">Distinguishes groups that were founded independently in the same term.</param>
public readonly record struct VoterGroup(Guid Cluster, long Term, Guid Id);

/// <summary>A host's right to vote. A host that loses its log needs a new seat, so it cannot break a promise.</summary>
public readonly record struct Seat(HostId Host, Guid Id);

/// <summary>The state of a host's copy of the replicated journal.</summary>
public sealed record ReplicaState
{
    /// <summary>The state of a host without a seat.</summary>
    public static ReplicaState None { get; } = new();

    public VoterGroup Group { get; init; }

    /// <summary>The ID of this host's seat, or default if it has none.</summary>
    public Guid Seat { get; init; }

    /// <summary>The latest voters in this host's log, which may not be committed yet.</summary>
    public ValueList<Seat> Voters { get; init; }

    /// <summary>
    /// The position of the last entry. Of two logs, the one with the greater position wins elections.
    /// </summary>
    public (long Election, long Index) End { get; init; }

    /// <summary>Why the log cannot be read or written, or empty.</summary>
    public string Failure { get; init; } = "";

    /// <summary>
    /// On the leader, the followers that have stopped storing the entries that it sends. Not sent to other hosts.
    /// </summary>
    public ValueList<HostId> Stalled { get; init; }

    public bool HasSeat => Seat != default;
}

/// <summary>A period in which this host may write the registry's journal.</summary>
/// <param name="Number">Changes whenever another host may have written, so that the registry must replay.</param>
/// <param name="Election">The Raft term in which this host leads, or 0 if the journal is not replicated.</param>
public sealed record Tenure(long Number, long Election)
{
    /// <summary>The committed voters. Empty if the journal is not replicated.</summary>
    public ImmutableArray<HostId> Voters { get; init; } = [];

    /// <summary>The log position at which the voters last changed.</summary>
    public long Revision { get; init; }
}

/// <summary>What a leader announces to every host.</summary>
/// <param name="Instance">The ID of the leader's actor system, or 0 once it has stopped leading.</param>
/// <param name="Revision">Orders the voter changes of one leader.</param>
public sealed record Leadership(
    Guid Cluster,
    long Term,
    long Election,
    int Instance,
    long Revision,
    ValueList<HostId> Voters
)
{
    private (long, long, bool, long) Order => (Term, Election, Instance == 0, Revision);

    public bool Supersedes(Leadership? other) => other?.Cluster != Cluster || Order.CompareTo(other.Order) > 0;
}

/// <summary>What a command that runs on a host needs from the leader.</summary>
public enum VoterIntent : byte
{
    None,
    Lead,
    Leave,
}

/// <summary>A host's answer when it is asked about its part in replicating the registry.</summary>
public sealed record VoterStatus(HostId Host, ReplicaState Replica)
{
    public VoterIntent Intent { get; init; }

    /// <summary>The host is registered and confirmed, and can write its journal.</summary>
    public bool IsEligible { get; init; }

    /// <summary>The host is configured to keep the registry on one voter.</summary>
    public bool KeepsOneVoter { get; init; }

    /// <summary>The host is configured not to vote, so that it never gets the CA key.</summary>
    public bool IsExcluded { get; init; }

    public bool HasSlowDisk { get; init; }

    /// <summary>The host has just started, so <see cref="HasSlowDisk"/> is false even if its disk is slow.</summary>
    public bool IsDiskUnmeasured { get; init; }

    /// <summary>The host's clock in seconds, or null if its version does not report it.</summary>
    public long? UnixTime { get; init; }

    /// <summary>The host's rack, or null if it is unknown.</summary>
    public Rack? Rack { get; init; }

    public long CatalogueVersion { get; init; }

    /// <summary>The last announcement that the host has accepted, or null.</summary>
    public Leadership? Leadership { get; init; }
}
