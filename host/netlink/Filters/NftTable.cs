using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Netlink.Filters;

/// <summary>
/// The desired or installed contents of an nftables table. A name determines its object's definition.
/// </summary>
internal sealed class NftTable
{
    public Dictionary<string, NftChain> Chains { get; private init; } = [];

    public Dictionary<string, NftSet> Sets { get; private init; } = [];

    /// <summary>The sets that keep their installed elements.</summary>
    public HashSet<string> KeptSets { get; } = [];

    /// <summary>Whether installed chains, sets and map keys remain even if they are not listed.</summary>
    public bool KeepsOthers { get; init; }

    public bool IsEmpty => Chains.Count == 0;

    /// <summary>Returns this table with the installed parts that it keeps.</summary>
    public NftTable Keep(NftTable installed)
    {
        if (KeptSets.Count == 0 && !KeepsOthers)
            return this;
        var result = new NftTable { Chains = new(Chains), Sets = new(Sets) };
        foreach (var name in KeptSets.Where(installed.Sets.ContainsKey))
            result.Sets[name] = Sets[name] with { Elements = installed.Sets[name].Elements };
        if (!KeepsOthers)
            return result;
        foreach (var (name, chain) in installed.Chains)
            result.Chains.TryAdd(name, chain);
        foreach (var (name, set) in installed.Sets)
        {
            if (!result.Sets.TryAdd(name, set) && Sets[name] is { Kind: NftSetKind.Dispatch } map)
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

internal sealed record NftHook(uint Number, int Priority, LinkName? Device = null);

internal enum NftSetKind
{
    /// <summary>Ranges of <c>ADDRESS . PROTOCOL . PORT</c>.</summary>
    Flows,

    /// <summary>Maps an address to a chain.</summary>
    Dispatch,

    /// <summary>Counters that the kernel adds and expires. Their elements are never compared.</summary>
    Records,
}

internal sealed record NftSet(NftSetKind Kind, IpFamily Family, HashSet<NftElement> Elements)
{
    /// <summary>The key of a set of records.</summary>
    public RecordFields Fields { get; init; }

    public TimeSpan Timeout { get; init; }

    public uint MaxSize { get; init; }
}

/// <param name="End">The last key of a range, or null.</param>
/// <param name="Chain">The chain to jump to, or null.</param>
internal readonly record struct NftElement(Octets Key, Octets? End = null, string? Chain = null);
