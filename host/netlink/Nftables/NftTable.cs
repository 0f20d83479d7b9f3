using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Policy;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>
/// The desired or installed contents of an nftables table. A name determines its object's definition.
/// </summary>
internal sealed class NftTable
{
    public Dictionary<string, NftChain> Chains { get; private init; } = [];

    public Dictionary<string, NftSet> Sets { get; private init; } = [];

    /// <summary>The sets that keep their installed elements.</summary>
    public HashSet<string> KeptSets { get; private init; } = [];

    /// <summary>The sets of groups in which a new member can lose a connection.</summary>
    public HashSet<string> RestrictingSets { get; private init; } = [];

    /// <summary>Whether installed chains, sets and map keys remain even if they are not listed.</summary>
    public bool KeepsOthers { get; set; }

    /// <summary>Whether a previous process's members of groups remain, and so do its map elements.</summary>
    public bool KeepsPeers { get; private init; }

    public bool IsEmpty => Chains.Count == 0;

    /// <summary>Adds the chains and sets of another table.</summary>
    public void Add(NftTable part)
    {
        foreach (var (name, chain) in part.Chains)
            Chains[name] = chain;
        foreach (var (name, set) in part.Sets)
            Sets[name] = set;
        RestrictingSets.UnionWith(part.RestrictingSets);
    }

    /// <summary>Returns this table with the members in the sets of groups. It shares the chains.</summary>
    public NftTable With(GroupMembers members, bool keepsPeers) =>
        new()
        {
            Chains = Chains,
            Sets = Sets.ToDictionary(
                set => set.Key,
                set => set.Value.Group is { } group ? set.Value with { Members = members.Groups[group] } : set.Value
            ),
            KeptSets = KeptSets,
            RestrictingSets = RestrictingSets,
            KeepsPeers = keepsPeers,
        };

    /// <summary>Returns a table that has only the names of the chains.</summary>
    public NftTable WithoutContents() => new() { Chains = Chains.ToDictionary(c => c.Key, _ => new NftChain([])) };

    /// <summary>Returns this table with the installed parts that it keeps.</summary>
    public NftTable Keep(NftTable installed)
    {
        if (KeptSets.Count == 0 && !KeepsOthers && !KeepsPeers)
            return this;
        var result = new NftTable
        {
            Chains = [with(Chains)],
            Sets = [with(Sets)],
            RestrictingSets = RestrictingSets,
        };
        var keepsOthers = KeepsOthers;
        foreach (var (name, set) in Sets.Where(set => installed.Sets.ContainsKey(set.Key)))
        {
            var old = installed.Sets[name];
            if (KeptSets.Contains(name))
            {
                result.Sets[name] = set with { Elements = old.Elements };
            }
            else if (KeepsPeers && set.Group is not null)
            {
                // A member that this process has known needs no protection, so its removal is not delayed.
                var known = set.GetElements();
                HashSet<NftElement> unknown = [.. (old.Group is null ? old.Elements : old.Unknown).Except(known)];
                result.Sets[name] = set with { Members = null, Elements = [.. known, .. unknown], Unknown = unknown };
            }
            else if (KeepsPeers && set.Predecessors.Where(old.Elements.Contains).ToList() is { Count: > 0 } kept)
            {
                result.Sets[name] = set with { Elements = [.. kept.UnionBy(set.Elements, e => e.Key)] };
                keepsOthers = true;
            }
        }

        if (!keepsOthers)
            return result;
        foreach (var (name, chain) in installed.Chains)
            result.Chains.TryAdd(name, chain);
        foreach (var (name, set) in installed.Sets)
        {
            if (!result.Sets.TryAdd(name, set) && result.Sets[name] is { KeepsOthers: true } map)
                result.Sets[name] = map with { Elements = [.. map.Elements.UnionBy(set.Elements, e => e.Key)] };
        }

        return result;
    }
}

/// <param name="Hook">The hook of a base chain, or null. It is not read from the kernel.</param>
internal sealed record NftChain(IReadOnlyList<NftRule> Rules, NftHook? Hook = null)
{
    public bool HasSameRules(NftChain other) =>
        ReferenceEquals(this, other) || Rules.Select(r => r.Digest).SequenceEqual(other.Rules.Select(r => r.Digest));
}

internal sealed record NftHook(uint Number, int Priority, LinkName? Device = null)
{
    /// <summary>The chain's type: filter, nat or route.</summary>
    public string Type { get; init; } = "filter";
}

internal enum NftSetKind
{
    /// <summary>Ranges of <c>ADDRESS . PROTOCOL . PORT</c>.</summary>
    Flows,

    /// <summary>Ranges of one field.</summary>
    Ranges,

    /// <summary>Exact values of some fields, in a hash table.</summary>
    Keys,

    /// <summary>Maps an address to a chain.</summary>
    Dispatch,

    /// <summary>Maps a range of addresses to a chain.</summary>
    RangeDispatch,

    /// <summary>Counters that the kernel adds and expires. Their elements are never compared.</summary>
    Records,

    /// <summary>Ports that expire after the set's timeout.</summary>
    Leases,
}

internal sealed record NftSet(NftSetKind Kind, IpFamily Family, HashSet<NftElement> Elements)
{
    /// <summary>The fields of any set other than flows and maps.</summary>
    public RecordFields Fields { get; init; }

    /// <summary>The group whose members the set holds, or null.</summary>
    public GroupId? Group { get; init; }

    /// <summary>The group's addresses in both families. Unless it is null, it replaces the elements.</summary>
    public SortedMap<Ip, bool>? Members { get; init; }

    /// <summary>The members that a previous process installed, and that this one has not listed since.</summary>
    public IEnumerable<NftElement> Unknown { get; init; } = [];

    /// <summary>Whether <see cref="NftTable.KeepsOthers"/> applies to its keys.</summary>
    public bool KeepsOthers { get; init; }

    /// <summary>The elements that an earlier layout had for the same keys.</summary>
    public IEnumerable<NftElement> Predecessors { get; init; } = [];

    public TimeSpan Timeout { get; init; }

    public uint MaxSize { get; init; }

    /// <summary>The kernel stores the start of each range, and the value after its end unless there is none.</summary>
    /// <param name="ranges">Disjoint ranges in ascending order.</param>
    public static NftSet FromRanges(IpFamily family, IEnumerable<(byte[] First, byte[] Last)> ranges)
    {
        var elements = new HashSet<NftElement>();
        foreach (var (first, last) in ranges)
        {
            elements.Add(new(Octets.Wrap(first)));
            if (last.AsSpan().LastIndexOfAnyExcept(byte.MaxValue) is var carry and >= 0)
            {
                byte[] next = [.. last[..carry], (byte)(last[carry] + 1), .. new byte[last.Length - carry - 1]];
                elements.Add(new(Octets.Wrap(next)) { EndsRange = true });
            }
        }

        return new(NftSetKind.Ranges, family, elements);
    }

    public HashSet<NftElement> GetElements() => Members is null ? Elements : [.. Encode(Members.Keys)];

    /// <summary>Returns the elements for the addresses that belong to the set's family.</summary>
    public IEnumerable<NftElement> Encode(IEnumerable<Ip> addresses) =>
        addresses.Where(a => a.Family == Family).Select(a => new NftElement(Octets.Wrap(RuleBuilder.ToBytes(a))));
}

/// <param name="End">The last key of a range, or null.</param>
/// <param name="Chain">The chain to jump to, or null.</param>
internal readonly record struct NftElement(Octets Key, Octets? End = null, string? Chain = null)
{
    /// <summary>Whether the key is the first one after a range of <see cref="NftSetKind.Ranges"/>.</summary>
    public bool EndsRange { get; init; }
}
