using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Clustering;

/// <summary>What a host says of itself to another that is not among the members that it sees.</summary>
/// <param name="Cluster">Default: it was never in one, or in one that has no id yet.</param>
/// <param name="Term">Of the registry, as far as the host has heard.</param>
/// <param name="Version">Of the newest catalogue that it has seen.</param>
public sealed record MembershipReport(HostId Host, Guid Cluster, long Term, long Version)
{
    /// <summary>
    /// The hosts that it takes for those of its cluster, itself among them. None: it was never a member, and founds no
    /// cluster.
    /// </summary>
    public ImmutableArray<HostId> Known { get; init; } = [];

    /// <summary>
    /// How many members it reaches, itself among them; 0: it is no member, and looks for its cluster.
    /// </summary>
    public int Reached { get; init; }

    /// <summary>
    /// The host that runs the registry, if this one is a member and reaches it; default: it does not.
    /// </summary>
    public HostId Registry { get; init; }

    /// <inheritdoc cref="ClusterMemory.RegistryMachine"/>
    public string RegistryMachine { get; init; } = "";

    /// <summary>Of this instance of its actor system: an address has another after each restart.</summary>
    public int InstanceId { get; init; }

    /// <summary>It counts the one that it speaks to among its members.</summary>
    public bool CountsYou { get; init; }

    /// <summary>The recipient is one of the host's seeds or remembered peers.</summary>
    public bool ListsYou { get; init; }

    /// <summary>The address of the oldest member that it sees: the same for all members. Empty: it is none.</summary>
    public string Eldest { get; init; } = "";

    /// <summary>
    /// While it looks: who may form the membership again, as far as this host has a say. Default: nobody now.
    /// </summary>
    public HostId Promise { get; init; }

    public bool IsMember => Reached > 0;

    /// <summary>
    /// It has seen no network, and no host but itself: nothing is lost if it goes to another cluster.
    /// </summary>
    public bool IsBare { get; init; }

    /// <summary>The host's cluster consists of that host only. False from version 0.9 and older.</summary>
    public bool IsAlone { get; init; }

    /// <summary>The roles that all members must agree on, space-separated. Empty from version 0.9 and older.</summary>
    public string Roles { get; init; } = "";

    /// <summary>
    /// Of two hosts that look, whether this one has seen more of the cluster; of two memberships, whether this one is
    /// to stay. Both sides come to the same end.
    /// </summary>
    public bool Outranks(MembershipReport other)
    {
        var order = Term.CompareTo(other.Term);
        if (order == 0)
            order = (Registry != default).CompareTo(other.Registry != default);
        if (order == 0)
            order = Reached.CompareTo(other.Reached);
        if (order == 0 && !IsMember)
            order = Version.CompareTo(other.Version);
        if (order == 0)
            order = string.CompareOrdinal(other.Eldest, Eldest);
        return order == 0 && !IsMember ? Host.CompareTo(other.Host) < 0 : order > 0;
    }

    public bool Equals(MembershipReport? other) =>
        other is not null
        && Known.SequenceEqual(other.Known)
        && RegistryMachine == other.RegistryMachine
        && Facts == other.Facts;

    public override int GetHashCode() => Facts.GetHashCode();

    /// <summary>Whether the members that this one is of are to leave theirs, and join those of the other.</summary>
    public bool GivesWayTo(MembershipReport other) =>
        ClusterSearch.Fits(this, other)
        && (Cluster == other.Cluster || IsBare == other.IsBare ? other.Outranks(this) : IsBare);

    /// <summary>All but the array, of which a record would compare only whether it is the very same.</summary>
    private (HostId, Guid, long, long, int, HostId, int, (bool, string, HostId, bool, bool, string, bool)) Facts =>
        (
            Host,
            Cluster,
            Term,
            Version,
            Reached,
            Registry,
            InstanceId,
            (CountsYou, Eldest, Promise, IsBare, IsAlone, Roles, ListsYou)
        );
}
