using System.Runtime.CompilerServices;
using System.Text;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Nftables.RuleBuilder;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Policy;

// The host's table. It checks every packet, because a connection can concern two endpoints at different hooks, and
// because the host's connection marks belong to other software.
internal sealed partial class PolicyTables
{
    /// <summary>The parts of the host's table, so that a join encodes only its own.</summary>
    private readonly ConditionalWeakTable<EndpointFilter, HostPart> _hostParts = [];

    private (IReadOnlyList<EndpointFilter> Endpoints, NftTable Table) _host = ([], new());

    public NftTable ForHost(HostFilter host)
    {
        if (!host.Endpoints.SequenceEqual(_host.Endpoints))
            _host = (host.Endpoints, CreateHostTable(host));
        var table = _host.Table.With(host.Members, host.KeepsPeers);
        table.KeepsOthers = host.KeepsOthers;
        return table;
    }

    /// <summary>Returns the table's copy for <see cref="GuardTable"/>. It runs later, and records nothing.</summary>
    public NftTable ForGuard(NftTable host)
    {
        var guard = new NftTable { KeepsOthers = host.KeepsOthers };
        foreach (var (name, set) in host.Sets.Where(set => set.Value.Kind != NftSetKind.Records))
            guard.Sets[name] = set;
        foreach (var (name, chain) in host.Chains)
        {
            guard.Chains[name] =
                name == DenyChain ? new([_rule.Drop()])
                : name == AuditChain ? new([])
                : chain.Hook is { } hook ? chain with { Hook = hook with { Priority = hook.Priority + 1 } }
                : chain;
        }

        return guard;
    }

    private NftTable CreateHostTable(HostFilter host)
    {
        var table = new NftTable();
        if (host.Endpoints.IsEmpty)
            return table;
        var parts = host.Endpoints.Select(e => _hostParts.GetValue(e, CreateHostPart)).ToList();
        foreach (var part in parts)
            table.Add(part.Table);

        // The first endpoint with an address gets it.
        var addresses = parts.SelectMany(part => part.Addresses).OrderBy(a => a.Filter.IsDelegated).ToList();
        var fallbacks = host.Endpoints.Where(e => e.IsFallback).SelectMany(e => e.Addresses).ToList();
        List<AddressFilter> filters = [.. addresses.Select(a => a.Filter), .. fallbacks];
        foreach (var family in filters.Select(f => f.Local.Family).Distinct())
        {
            var own = addresses.Where(a => a.Filter.Local.Family == family).Select(a => a.Self);
            table.Sets[GetSelfSet(family)] = new(NftSetKind.Keys, family, [.. own])
            {
                Fields = RecordFields.Addresses,
                KeepsOthers = true,
            };
        }

        AddVerdicts(table, filters, isOnHost: true);
        if (fallbacks.Count > 0 || addresses.Exists(a => a.Masqueraded is not null))
            AddMasqueradeHooks(table, addresses, fallbacks);
        if (addresses.Exists(a => a.To is not null))
            AddHostHooks(table, addresses);
        return table;
    }

    private HostPart CreateHostPart(EndpointFilter endpoint)
    {
        var table = new NftTable();
        var addresses =
            from address in endpoint.Addresses.Index()
            let filter = address.Item
            where filter.Local.IsSingle && !endpoint.IsFallback
            select new HostAddress(
                filter,
                $"{endpoint.Endpoint.Value}_{address.Index}_v{GetVersion(filter.Local.Family)}"
            )
            {
                To = endpoint.ChecksOnlyMasqueraded ? null : AddCheck(table, filter, isReceived: true, isOnHost: true),
                From = endpoint.ChecksOnlyMasqueraded
                    ? null
                    : AddCheck(table, filter, isReceived: false, isOnHost: true),
                Masqueraded =
                    filter.Inbound.Default == FilterVerdict.Allow
                        ? null
                        : AddCheck(table, filter, CheckKind.Masqueraded, isOnHost: true),
            };
        return new(table, [.. addresses]);
    }

    private void AddHostHooks(NftTable table, List<HostAddress> addresses)
    {
        List<NftRule> input = [_rule.HasBits(NFT_CT_STATE, Related).Accept()];
        List<NftRule> output = [.. input];
        List<NftRule> forward = [.. input];

        // A NAT container resolves its gateway from its own address.
        input.Add(IsIcmp6(_rule.Family(IpFamily.V6), NeighbourSolicitation).Accept());
        input.Add(IsIcmp6(_rule.Family(IpFamily.V6), NeighbourAdvertisement).Accept());
        foreach (var family in Families)
        {
            var to = AddMap(table, "to", family, addresses, a => a.To);
            var from = AddMap(table, "from", family, addresses, a => a.From);
            input.Add(_rule.Dispatch(family, isSource: false, to));
            output.Add(_rule.Dispatch(family, isSource: true, from));
            var fromOtherHolders = AcceptOtherHolders(family, addresses);
            input.AddRange(fromOtherHolders);
            forward.AddRange(fromOtherHolders);

            // Packets from a private link or the link of host_access skip the output hook. Those on lo have passed it.
            input.Add(_rule.MetaNot(NFT_META_IIF, LoopbackIndex).Dispatch(family, isSource: true, from));
            forward.Add(_rule.Dispatch(family, isSource: true, from));
        }

        table.Chains["input"] = new(input, new(NF_INET_LOCAL_IN, 0));
        table.Chains["output"] = new(output, new(NF_INET_LOCAL_OUT, 0));
        table.Chains["forward"] = new(forward, new(NF_INET_FORWARD, 0));
    }

    /// <summary>
    /// Keeps a standby's rules from applying to the holder on another host, whose rules may differ. The standby's own
    /// packets reach these hooks only through the link of <c>host_access</c>.
    /// </summary>
    private List<NftRule> AcceptOtherHolders(IpFamily family, List<HostAddress> addresses) =>
        [
            .. addresses
                .Where(a => a is { Filter.IsStandby: true, From: not null } && a.Filter.Local.Family == family)
                .Select(a => a.Filter.Local)
                .Distinct()
                .Select(address =>
                    _rule
                        .Address(address, isSource: true)
                        .MetaNot(NFT_META_IIFNAME, Encoding.ASCII.GetBytes(Ownership.HostPrefix))
                        .Accept()
                ),
        ];

    /// <summary>Maps each address of a family to its chain, and returns the map's name.</summary>
    private static string AddMap(
        NftTable table,
        string prefix,
        IpFamily family,
        List<HostAddress> addresses,
        Func<HostAddress, string?> getChain
    )
    {
        var mapped = addresses
            .Where(a => a.Filter.Local.Family == family && getChain(a) is not null)
            .DistinctBy(a => a.Filter.Local)
            .ToList();
        var name = $"{prefix}_v{GetVersion(family)}";
        table.Sets[name] = new(
            NftSetKind.Dispatch,
            family,
            [.. mapped.Select(a => new NftElement(a.Key, null, getChain(a)))]
        )
        {
            KeepsOthers = true,
            Predecessors = mapped.Select(a => new NftElement(a.Key, null, $"{prefix}_{a.UnsharedName}")),
        };
        return name;
    }

    private sealed record HostPart(NftTable Table, List<HostAddress> Addresses);

    /// <summary>An endpoint's address and the names of its chains.</summary>
    /// <param name="UnsharedName">The suffix of the chains that an earlier layout had for each address.</param>
    private sealed record HostAddress(AddressFilter Filter, string UnsharedName)
    {
        public Octets Key { get; } = Octets.Wrap(ToBytes(Filter.Local.First));

        public NftElement Self { get; } =
            new(Octets.Wrap([.. ToBytes(Filter.Local.First), .. ToBytes(Filter.Local.First)]));

        public string? To { get; init; }

        public string? From { get; init; }

        public string? Masqueraded { get; init; }
    }
}
