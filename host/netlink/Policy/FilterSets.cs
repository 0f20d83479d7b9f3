using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Nftables.RuleBuilder;

namespace IpvlanActors.Netlink.Policy;

/// <summary>
/// Encodes the matches for peers and ports, and adds the sets that they need to a table. Single values go into hash
/// sets, because the kernel's sets of ranges are slow to change. A set with fixed contents is named by their hash, so
/// filters share it and a change replaces it. A large one is named by its purpose instead, and is changed in place.
/// </summary>
/// <param name="shared">Replaces the sets of shareable groups, or null.</param>
internal sealed class FilterSets(SharedGroups? shared)
{
    /// <summary>With more grants than this, the small ones share one set instead of having a rule each.</summary>
    private const int MaxUnfoldedGrants = 8;

    private const int MaxFoldedElements = 16;
    private const int MaxReplacedElements = 64;

    private readonly ConditionalWeakTable<AddressSet, Parts<AddressRange>> _addresses = [];
    private readonly ConditionalWeakTable<Grant, PortParts> _ports = [];
    private readonly ConditionalWeakTable<DirectionFilter, Parts<Grant>> _grants = [];

    /// <summary>Returns a name that identifies some contents.</summary>
    public static string GetName(string prefix, IEnumerable<ReadOnlyMemory<byte>> contents)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var part in contents)
        {
            hash.AppendData(BitConverter.GetBytes(part.Length));
            hash.AppendData(part.Span);
        }

        return $"{prefix}_{Convert.ToHexStringLower(hash.GetHashAndReset().AsSpan(0, 16))}";
    }

    /// <summary>Encodes <c>PROTOCOL . PORT</c>. Each field is padded to four bytes.</summary>
    public static byte[] ToKey(byte protocol, ushort port) => [protocol, 0, 0, 0, .. ToKey(port), 0, 0];

    /// <summary>
    /// Returns the alternatives that match the allowed packets. The caller finishes each rule before it takes the next.
    /// </summary>
    /// <param name="start">Begins a rule.</param>
    /// <param name="port">The offset of the server's port.</param>
    public IEnumerable<RuleBuilder> Allowed(Func<RuleBuilder> start, PeerField peer, DirectionFilter filter, uint port)
    {
        var (table, family, field) = peer;
        var grants = _grants.GetValue(filter, _ => Fold(filter.Grants, family));
        if (grants.Singles is { } folded)
            yield return start().Family(family).Flow(family, field, port, folded.AddTo(table));
        foreach (var grant in grants.Inline)
        {
            var ports = _ports.GetValue(grant, SplitPorts);
            List<Func<RuleBuilder, RuleBuilder>> services =
            [
                .. ports.Inline.Select(
                    Func<RuleBuilder, RuleBuilder> (range) =>
                        rule => rule.Service(range with { Protocol = GetProtocol(range, family) }, port)
                ),
                .. ports.Ranges.Select(
                    Func<RuleBuilder, RuleBuilder> (ranges) =>
                        rule => rule.PortIn(ranges.Protocol, port, ranges.Set.AddTo(table))
                ),
            ];
            if (ports.Singles is { } singles)
                services.Add(rule => rule.ServiceIn(port, singles.AddTo(table)));
            foreach (var service in services)
            {
                foreach (var match in GetMatches(peer, grant.Peers, isRestricting: false, grant))
                    yield return match(service(start().Family(family)), false);
            }
        }
    }

    /// <summary>Like <see cref="Allowed"/>, for peers whose connections are denied or recorded.</summary>
    public IEnumerable<RuleBuilder> Among(Func<RuleBuilder> start, PeerField peer, PeerSet peers) =>
        GetMatches(peer, peers, isRestricting: true).Select(match => match(start().Family(peer.Family), false));

    /// <summary>
    /// Matches all other addresses. The rule must match the family, and the set must exclude no group.
    /// </summary>
    public RuleBuilder NotAmong(RuleBuilder rule, PeerField peer, PeerSet peers, bool isRestricting) =>
        GetMatches(peer, peers, isRestricting).Aggregate(rule, (all, match) => match(all, true));

    /// <param name="isRestricting">Whether a new member of the group can lose a connection by it.</param>
    private IEnumerable<Func<RuleBuilder, bool, RuleBuilder>> GetMatches(
        PeerField peer,
        PeerSet peers,
        bool isRestricting,
        Grant? grant = null
    )
    {
        var (table, family, field) = peer;
        if (peers.Group is { } group)
            yield return (rule, isNegated) => IsMember(rule, group, isRestricting, isNegated);
        var parts = _addresses.GetValue(peers.Fixed, _ => Split(peers.Fixed, family, grant));
        foreach (var range in parts.Inline)
            yield return (rule, isNegated) => Exclude(rule.Address(field, range, isNegated));
        foreach (var set in new[] { parts.Singles, parts.Ranges }.OfType<NamedSet>())
            yield return (rule, isNegated) => Exclude(rule.AddressIn(family, field, set.AddTo(table), isNegated));

        RuleBuilder Exclude(RuleBuilder rule) =>
            peers.Excluded is { } excluded ? IsMember(rule, excluded, restricts: true, isNegated: true) : rule;

        RuleBuilder IsMember(RuleBuilder rule, GroupId id, bool restricts, bool isNegated)
        {
            if (shared is not null && id.IsShareable)
                return rule.Runs(shared.GetProgram(id, family, field, isNegated));
            var name = $"members_{id}_{(family == IpFamily.V4 ? "v4" : "v6")}";
            table.Sets[name] = new(NftSetKind.Keys, family, []) { Fields = RecordFields.Source, Group = id };
            if (restricts)
                table.RestrictingSets.Add(name);
            return rule.AddressIn(family, field, name, isNegated);
        }
    }

    /// <summary>A lone address or range needs no set.</summary>
    private static Parts<AddressRange> Split(AddressSet addresses, IpFamily family, Grant? grant)
    {
        var (all, singles) = (addresses.Ranges, addresses.Ranges.Count(a => a.IsSingle));
        var ranges = all.Length - singles;
        return new(
            [.. all.Where(a => (a.IsSingle ? singles : ranges) == 1)],
            singles > 1
                ? Create(
                    "addresses",
                    family,
                    RecordFields.Source,
                    all.Where(a => a.IsSingle).Select(a => ToBytes(a.First)),
                    () => grant is null ? null : GetPurpose(grant, grant.Ports.Ranges)
                )
                : null,
            ranges > 1
                ? CreateRanges(
                    "addresses",
                    family,
                    RecordFields.Source,
                    all.Where(a => !a.IsSingle).Select(a => (ToBytes(a.First), ToBytes(a.Last)))
                )
                : null
        );
    }

    /// <summary>
    /// Each protocol has its own set of ranges, because some versions of nft cannot load a saved ruleset in which such
    /// a set includes the protocol.
    /// </summary>
    private static PortParts SplitPorts(Grant grant)
    {
        var (peers, ports) = grant;
        var singles = ports.Ranges.Where(range => range.First == range.Last).ToList();
        var byProtocol = ports.Ranges.Where(range => range.First != range.Last).ToLookup(range => range.Protocol);
        return new(
            [
                .. byProtocol
                    .Append(singles.AsEnumerable())
                    .Where(values => values.Count() == 1)
                    .SelectMany(values => values),
            ],
            singles.Count > 1
                ? Create("ports", default, RecordFields.Service, singles.Select(p => ToKey(p.Protocol, p.First)), () =>
                    GetPurpose(grant, peers.Fixed.Ranges.Select(r => $"{r}").Append($"{peers.Group}"))
                )
                : null,
            [
                .. from ranges in byProtocol
                where ranges.Count() > 1
                let ends = ranges.Select(p => (ToKey(p.First), ToKey(p.Last)))
                select (ranges.Key, CreateRanges("ports", default, RecordFields.Port, ends)),
            ]
        );
    }

    private static Parts<Grant> Fold(ValueList<Grant> grants, IpFamily family)
    {
        var isFolded = grants.ToLookup(grant =>
            grants.Count > MaxUnfoldedGrants
            && grant.Peers is { Group: null, Excluded: null, Fixed.Ranges: var addresses }
            && addresses.Length * grant.Ports.Ranges.Length <= MaxFoldedElements
            && addresses.All(a => a.IsSingle)
            && grant.Ports.Ranges.All(p => p.First == p.Last)
        );
        var flows =
            from grant in isFolded[true]
            from address in grant.Peers.Fixed.Ranges
            from port in grant.Ports.Ranges
            select (byte[])[.. ToBytes(address.First), .. ToKey(port.Protocol, port.First)];
        return new(
            [.. isFolded[false]],
            isFolded.Contains(true)
                ? Create("flows", family, RecordFields.Source | RecordFields.Service, flows, GetOrigin)
                : null,
            null
        );

        string? GetOrigin() => isFolded[true].Select(g => g.Origin).Distinct().ToList() is [var only] ? only : null;
    }

    /// <param name="others">The grant's other half, so that an older chain with this set cannot allow more.</param>
    private static string? GetPurpose<T>(Grant grant, IEnumerable<T> others) =>
        grant.Origin is { } origin ? $"{origin}\n{string.Join(' ', others)}" : null;

    /// <param name="getPurpose">Returns a text that identifies the set whatever its contents, or null.</param>
    private static NamedSet Create(
        string prefix,
        IpFamily family,
        RecordFields fields,
        IEnumerable<byte[]> keys,
        Func<string?> getPurpose
    )
    {
        var all = keys.ToList();
        var elements = new HashSet<NftElement>(all.Count);
        elements.UnionWith(all.Select(key => new NftElement(Octets.Wrap(key))));
        return new(
            all.Count > MaxReplacedElements && getPurpose() is { } purpose
                ? GetName($"{prefix}_for", [Encoding.UTF8.GetBytes(purpose)])
                : GetName(prefix, all.Select(key => new ReadOnlyMemory<byte>(key))),
            new(NftSetKind.Keys, family, elements) { Fields = fields }
        );
    }

    private static NamedSet CreateRanges(
        string prefix,
        IpFamily family,
        RecordFields field,
        IEnumerable<(byte[] First, byte[] Last)> ranges
    )
    {
        var set = NftSet.FromRanges(family, ranges) with { Fields = field };
        return new(
            GetName($"{prefix}_ranges", set.Elements.Select(e => new ReadOnlyMemory<byte>(e.Key.Span.ToArray()))),
            set
        );
    }

    private static byte GetProtocol(PortRange ports, IpFamily family) =>
        ports.Protocol == PortRange.Icmp && family == IpFamily.V6 ? PortRange.Icmp6 : ports.Protocol;

    private static byte[] ToKey(ushort port) => [(byte)(port >> 8), (byte)port];

    /// <param name="Inline">The values that a rule compares directly.</param>
    private sealed record Parts<T>(List<T> Inline, NamedSet? Singles, NamedSet? Ranges);

    private sealed record PortParts(
        List<PortRange> Inline,
        NamedSet? Singles,
        List<(byte Protocol, NamedSet Set)> Ranges
    );

    private sealed record NamedSet(string Name, NftSet Set)
    {
        public string AddTo(NftTable table)
        {
            table.Sets[Name] = Set;
            return Name;
        }
    }
}

/// <summary>The address of a packet that is the peer's, and the table that the rule belongs to.</summary>
internal sealed record PeerField(NftTable Table, IpFamily Family, AddressField Field);
