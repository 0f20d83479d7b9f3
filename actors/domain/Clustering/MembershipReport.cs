namespace IpvlanActors.Domain.Clustering;

/// <summary>The cluster status that a host sends to hosts that it does not currently see as members.</summary>
/// <param name="Cluster">The ID of the sender's cluster, or an empty GUID if there is none yet.</param>
/// <param name="Term">The highest generation number of the cluster registry that the sender has seen.</param>
/// <param name="Version">The latest version of the registry's published state known to the host.</param>
public sealed record MembershipReport(HostId Host, Guid Cluster, long Term, long Version)
{
    /// <summary>
    /// The hosts in the sender's cluster, including the sender. Empty for a new host that is waiting to join its first
    /// cluster rather than create one.
    /// </summary>
    public ValueList<HostId> KnownHosts { get; init; }

    /// <summary>The number of reachable members, including the sender. 0 until it has joined a cluster.</summary>
    public int ReachableCount { get; init; }

    /// <summary>The host that runs the registry. Default if the sender is not a member or cannot reach it.</summary>
    public HostId Registry { get; init; }

    /// <inheritdoc cref="ClusterMemory.Voters"/>
    public ValueList<HostId> Voters { get; init; }

    /// <summary>The ID of the sender's actor system, which changes at each restart.</summary>
    public int InstanceId { get; init; }

    /// <summary>The sender considers the recipient a member.</summary>
    public bool RecipientIsMember { get; init; }

    /// <summary>The recipient is one of the host's seeds or remembered peers.</summary>
    public bool RecipientIsKnown { get; init; }

    /// <summary>The oldest member's address, on which all members agree. Empty from a non-member.</summary>
    public string OldestMember { get; init; } = "";

    /// <summary>
    /// The sender's vote for the host that should re-form the cluster, or default if it has not voted.
    /// </summary>
    public HostId Vote { get; init; }

    /// <summary>Whether the sender is in a cluster, as an Akka.Cluster member or as an agent.</summary>
    public bool IsMember => ReachableCount > 0;

    /// <summary>The sender is an agent, so it cannot admit other hosts.</summary>
    public bool IsAgent { get; init; }

    /// <summary>The cluster has enough members, so the recipient should attach as an agent.</summary>
    public bool IsFull { get; init; }

    /// <summary>
    /// Other addresses to query: an agent's members, or the best candidate that a searching host knows.
    /// </summary>
    public ValueList<string> Referrals { get; init; }

    /// <summary>The sender has seen no networks or peers, so it can join another cluster without loss.</summary>
    public bool IsPristine { get; init; }

    /// <summary>Whether the sender is its cluster's only host. False if it does not report that.</summary>
    public bool IsAlone { get; init; }

    /// <summary>The roles that all members must agree on, space-separated. Empty if not reported.</summary>
    public string Roles { get; init; } = "";

    /// <summary>
    /// Returns whether this report's sender takes priority over the other report's. All hosts use this ranking to agree
    /// on which host re-forms a cluster, or which side of a split cluster survives.
    /// </summary>
    public bool Outranks(MembershipReport other)
    {
        var order = Term.CompareTo(other.Term);
        if (order == 0)
            order = (Registry != default).CompareTo(other.Registry != default);
        if (order == 0)
            order = ReachableCount.CompareTo(other.ReachableCount);
        if (order == 0 && !IsMember)
            order = Version.CompareTo(other.Version);
        if (order == 0)
            order = string.CompareOrdinal(other.OldestMember, OldestMember);

        // One side's oldest member can be an earlier instance of the other side's.
        if (order == 0)
            order = other.Registry.CompareTo(Registry);
        return order == 0 && !IsMember ? Host.CompareTo(other.Host) < 0 : order > 0;
    }

    /// <summary>Returns whether this host's group of members should dissolve and join the other host's group.</summary>
    public bool ShouldYieldTo(MembershipReport other) =>
        ClusterSearch.CanJoin(this, other)
        && (Cluster == other.Cluster || IsPristine == other.IsPristine ? other.Outranks(this) : IsPristine);

    /// <summary>
    /// Returns whether this host takes itself for its whole cluster, although that cluster has moved on. Its disk was
    /// reverted to a time before the other hosts joined.
    /// </summary>
    public bool IsOutdatedAloneAgainst(MembershipReport other) =>
        IsAlone && Cluster != default && Cluster == other.Cluster && other.IsMember && other.Term > Term;
}
