using System.Globalization;

namespace IpvlanActors.Domain.Policy;

/// <summary>
/// Identifies a group of endpoints by a hash of its selectors, so it stays the same when its members change and across
/// restarts.
/// </summary>
/// <param name="IsShareable">
/// Whether it includes a whole network, so that each join there changes it. See <see cref="ISharedGroups"/>.
/// </param>
public readonly record struct GroupId(UInt128 Hash, bool IsShareable = false) : IComparable<GroupId>
{
    public int CompareTo(GroupId other) => Hash.CompareTo(other.Hash);

    public override string ToString() => Hash.ToString("x32", CultureInfo.InvariantCulture);
}

/// <summary>The addresses of the endpoints in some groups. The values of each group's map have no meaning.</summary>
public sealed record GroupMembers(SortedMap<GroupId, SortedMap<Ip, bool>> Groups)
{
    public static GroupMembers None { get; } = new(SortedMap<GroupId, SortedMap<Ip, bool>>.Empty);

    public GroupMembers Restrict(IEnumerable<GroupId> groups) =>
        new(groups.Select(id => KeyValuePair.Create(id, Groups[id])).ToSortedMap());

    /// <summary>Takes the addresses of each shareable group from other members. Any that they lack is empty.</summary>
    public GroupMembers WithShared(GroupMembers shared) =>
        new(
            Groups.SetItems(
                from id in Groups.Keys
                where id.IsShareable
                select KeyValuePair.Create(id, shared.Groups.GetValueOrDefault(id) ?? SortedMap<Ip, bool>.Empty)
            )
        );

    /// <summary>Compares each group's addresses by reference, because they are replaced only by a change.</summary>
    public bool Equals(GroupMembers? other) => other is not null && Groups.ChangedSince(other.Groups).IsEmpty;

    public override int GetHashCode() => Groups.Count;
}

/// <summary>
/// The addresses of one family that a filter matches. Endpoints are named by their group, so that a join changes
/// <see cref="GroupMembers"/> and no filter.
/// </summary>
/// <param name="Group">A group whose addresses match too, or null.</param>
/// <param name="Excluded">A group whose addresses do not match although they are fixed ones, or null.</param>
public sealed record PeerSet(AddressSet Fixed, GroupId? Group = null, GroupId? Excluded = null)
{
    public static PeerSet Empty { get; } = new(AddressSet.Empty);

    /// <summary>Whether it matches nothing, whatever the members of the groups are.</summary>
    public bool IsEmpty => Fixed.Ranges.IsEmpty && Group is null;

    public IEnumerable<GroupId> Groups => new[] { Group, Excluded }.OfType<GroupId>();

    public bool Contains(Ip address, GroupMembers members) =>
        (Group is { } group && members.Groups[group].ContainsKey(address))
        || (Fixed.Contains(address) && !(Excluded is { } excluded && members.Groups[excluded].ContainsKey(address)));
}

/// <summary>Allows the connections of these peers to these destination ports.</summary>
public sealed record Grant(PeerSet Peers, PortSet Ports)
{
    /// <summary>
    /// Identifies the endpoints and the direction, or is null. With it, the peers determine the ports and the reverse,
    /// so a large set of either can keep its name when a rule changes.
    /// </summary>
    public string? Origin { get; init; }

    public bool Allows(Ip peer, PortRange ports, GroupMembers members) =>
        Ports.Contains(ports) && Peers.Contains(peer, members);
}
