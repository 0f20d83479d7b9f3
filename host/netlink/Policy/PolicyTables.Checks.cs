using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Nftables.RuleBuilder;
using static IpvlanActors.Netlink.Uapi.NfFilters;

namespace IpvlanActors.Netlink.Policy;

// The chains that check packets against a filter. They name no address of the endpoint, so equal filters share them.
internal sealed partial class PolicyTables
{
    /// <summary>The last check for each shared filter, so that the other endpoints with it need no encoding.</summary>
    private readonly ConditionalWeakTable<DirectionFilter, Dictionary<(IpFamily, CheckKind, bool), Check>> _checks = [];

    /// <summary>The last verdict chains for each set of cluster addresses, in containers and on the host.</summary>
    private readonly ConditionalWeakTable<PeerSet, Dictionary<bool, Verdicts>> _verdicts = [];

    /// <summary>
    /// Adds the chain that checks the packets to or from an address. It returns if it allows a packet. In a container
    /// it accepts the packet instead if its connection must be checked again.
    /// </summary>
    private string AddCheck(NftTable table, AddressFilter filter, bool isReceived, bool isOnHost) =>
        AddCheck(table, filter, isReceived ? CheckKind.Received : CheckKind.Sent, isOnHost);

    private string AddCheck(NftTable table, AddressFilter filter, CheckKind kind, bool isOnHost)
    {
        var (checks, key) = (_checks.GetOrCreateValue(filter.Inbound), (filter.Local.Family, kind, isOnHost));
        if (!checks.TryGetValue(key, out var check) || check.Filter with { Local = filter.Local } != filter)
        {
            var part = new NftTable();
            var chain =
                kind == CheckKind.Masqueraded
                    ? EncodeMasqueradeCheck(part, filter)
                    : EncodeCheck(part, filter, kind == CheckKind.Received, isOnHost);
            checks[key] = check = new(filter, part, chain);
        }

        table.Add(check.Table);
        return check.Chain;
    }

    private string EncodeCheck(NftTable table, AddressFilter filter, bool isReceived, bool isOnHost)
    {
        var peer = new PeerField(
            table,
            filter.Local.Family,
            isReceived ? AddressField.Source : AddressField.Destination
        );
        var (own, opposite) = isReceived ? (filter.Inbound, filter.Outbound) : (filter.Outbound, filter.Inbound);
        var requests = AddChain(table, "requests", CheckRequests(peer, filter, own, isOnHost));

        // A reply belongs to the opposite direction. It may also be a request that conntrack has misjudged.
        var replies = AddChain(
            table,
            "replies",
            [
                .. CheckReplies(peer, filter, opposite, isOnHost),
                .. isOnHost ? [_rule.Goto(requests)] : (NftRule[])[_rule.Jump(requests), _rule.Accept()],
            ]
        );
        return AddChain(
            table,
            isReceived ? "to" : "from",
            [_rule.Direction(IP_CT_DIR_REPLY).Goto(replies), _rule.Goto(requests)]
        );
    }

    private IEnumerable<NftRule> CheckRequests(PeerField peer, AddressFilter filter, DirectionFilter own, bool isOnHost)
    {
        if (own.Default == FilterVerdict.Allow && filter.ClosedPeers.IsEmpty && filter.AuditedPeers.IsEmpty)
            yield break;
        foreach (var allowed in _sets.Allowed(() => _rule, peer, own, DestinationPort))
            yield return allowed.Return();
        if (isOnHost) // A container may reach itself through a Service or a published port.
            yield return IsSelf(_rule, peer.Family, AddressField.Source, AddressField.Destination).Return();
        if (own.Default != FilterVerdict.Deny)
        {
            foreach (var closed in _sets.Among(() => _rule, peer, filter.ClosedPeers))
                yield return closed.Goto(DenyChain);
        }

        if (own.Default != FilterVerdict.Allow)
        {
            yield return _rule.Goto(own.Default == FilterVerdict.Deny ? DenyChain : AuditChain);
            yield break;
        }

        foreach (var audited in _sets.Among(() => _rule, peer, filter.AuditedPeers))
            yield return audited.Goto(AuditChain);
    }

    private IEnumerable<NftRule> CheckReplies(
        PeerField peer,
        AddressFilter filter,
        DirectionFilter opposite,
        bool isOnHost
    )
    {
        // The requests of an audited connection must go on being recorded.
        var mayBeAudited = opposite.Default == FilterVerdict.Audit || !filter.AuditedPeers.IsEmpty;
        if (opposite.Default == FilterVerdict.Deny || mayBeAudited || !filter.ClosedPeers.IsEmpty)
        {
            foreach (var allowed in _sets.Allowed(() => _rule, peer, opposite, SourcePort))
                yield return allowed.Return();
        }

        if (opposite.Default == FilterVerdict.Deny)
            yield break;
        var open = _sets.NotAmong(_rule.Family(peer.Family), peer, filter.ClosedPeers, isRestricting: true);
        yield return mayBeAudited && !isOnHost ? open.Accept() : open.Return();
    }

    /// <summary>Matches if both addresses are the same one of an endpoint. Only the host's table has the set.</summary>
    private static RuleBuilder IsSelf(RuleBuilder rule, IpFamily family, AddressField first, AddressField second) =>
        rule.Family(family).PairIn(family, first, second, GetSelfSet(family));

    private static string GetSelfSet(IpFamily family) => $"self_v{GetVersion(family)}";

    private static string AddChain(NftTable table, string prefix, IEnumerable<NftRule> rules)
    {
        var all = rules.ToList();
        var name = FilterSets.GetName(prefix, all.Select(rule => new ReadOnlyMemory<byte>(rule.Expressions)));
        table.Chains[name] = new(all);
        return name;
    }

    private void AddVerdicts(NftTable table, IReadOnlyList<AddressFilter> filters, bool isOnHost)
    {
        var cluster = filters.DistinctBy(f => f.Local.Family).OrderBy(f => f.Local.Family).ToList();
        var isAudited = filters.Any(f =>
            !f.AuditedPeers.IsEmpty
            || f.Inbound.Default == FilterVerdict.Audit
            || f.Outbound.Default == FilterVerdict.Audit
        );
        var addresses = cluster.ConvertAll(f => (f.Local.Family, f.ClusterAddresses));
        var key = addresses is [var first, ..] ? first.ClusterAddresses : PeerSet.Empty;
        var verdicts = _verdicts.GetOrCreateValue(key);
        if (
            !verdicts.TryGetValue(isOnHost, out var known)
            || known.IsAudited != isAudited
            || !known.Addresses.SequenceEqual(addresses)
        )
        {
            known = new(addresses, isAudited, new());
            var records = new DenialRecords(_rule, _sets);
            records.AddChain(known.Table, DenyChain, cluster, isOnHost);
            if (isAudited)
                records.AddChain(known.Table, AuditChain, cluster, isOnHost);
            verdicts[isOnHost] = known;
        }

        table.Add(known.Table);
    }

    private enum CheckKind
    {
        Received,
        Sent,
        Masqueraded,
    }

    private sealed record Check(AddressFilter Filter, NftTable Table, string Chain);

    private sealed record Verdicts(List<(IpFamily, PeerSet)> Addresses, bool IsAudited, NftTable Table);
}
