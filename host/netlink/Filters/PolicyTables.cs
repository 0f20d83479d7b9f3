using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Feeds;
using static IpvlanActors.Netlink.Filters.RuleBuilder;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Filters;

/// <summary>Lays out filters as chains and sets. See actors/design/policy.md.</summary>
internal sealed partial class PolicyTables
{
    private const string AuditChain = DenialRecords.AuditChain;
    private const string DenyChain = DenialRecords.DenyChain;

    /// <summary>After conntrack and before the container's own NAT, so that rules see ports as they arrive.</summary>
    private const int ReceivePriority = -150;

    /// <summary>After the container's own NAT.</summary>
    private const int SendPriority = 200;

    /// <summary>NF_CT_STATE_BIT(IP_CT_RELATED), for ICMP errors.</summary>
    private const uint Related = 1 << 2;

    private const byte Igmp = 2;
    private const byte NeighbourAdvertisement = 136;
    private const uint EtherTypeOffset = 12;
    private const uint ArpSenderOffset = 14;

    private static readonly IpFamily[] Families = [IpFamily.V4, IpFamily.V6];
    private static readonly Prefix Multicast = Prefix.Parse("224.0.0.0/4");
    private static readonly Prefix[] LinkSources = [Prefix.Parse("fe80::/10"), Prefix.Parse("::/128")];

    private static readonly byte[] LoopbackIndex = BitConverter.GetBytes(1);

    private readonly RuleBuilder _rule = new();
    private readonly ConditionalWeakTable<FlowSet, HashSet<NftElement>> _elements = [];

    /// <summary>The parts of the host's table, so that a join encodes only its own.</summary>
    private readonly ConditionalWeakTable<EndpointFilter, NftTable> _hostParts = [];

    /// <param name="link">The link's name, or null if it is not known yet.</param>
    public NftTable ForContainer(EndpointFilter filter, LinkName? link, bool filtersOutbound)
    {
        var table = new NftTable();
        foreach (var (index, address) in filter.Addresses.Index())
        {
            AddAddress(
                table,
                $"{index}_v{GetVersion(address.Local.Family)}",
                address,
                filter.KeepsPeers,
                filtersOutbound ? Chains.To | Chains.From : Chains.To
            );
        }
        AddVerdicts(table, filter.Addresses, isOnHost: false);
        table.Chains["receive"] = new([.. Dispatch(filter, link, true)], new(NF_INET_PRE_ROUTING, ReceivePriority));
        if (filtersOutbound)
            table.Chains["send"] = new([.. Dispatch(filter, link, false)], new(NF_INET_POST_ROUTING, SendPriority));
        else if (link is { } device && filter.Addresses.Any(a => a.Outbound.Default == FilterVerdict.Deny))
            table.Chains["send"] = new([.. DenyLinkSources(device)], new(NF_INET_POST_ROUTING, SendPriority));
        return table;
    }

    /// <summary>
    /// Returns the netdev table that checks source addresses. It also sees frames from packet sockets.
    /// </summary>
    public NftTable ForLink(EndpointFilter filter, ObservedLink link)
    {
        var rules = new List<NftRule>();
        foreach (var source in filter.Addresses.Select(a => a.Local).Concat(LinkSources))
        {
            // A packet without a route comes from a packet socket, and so has bypassed the rules.
            var rule = From(source);
            rules.Add((filter.IsClosed ? rule.Meta(NFT_META_RTCLASSID, new byte[4]) : rule).Accept());
            if (source.Family == IpFamily.V4)
                rules.Add(Frame(0x08, 0x06).Address(ArpSenderOffset, source).Accept());
            else if (filter.IsClosed && !LinkSources.Contains(source))
                rules.Add(IsAnnouncement(From(source)).Accept());
        }

        var table = new NftTable();
        foreach (var family in filter.Addresses.Select(a => a.Local.Family).Distinct())
        {
            // A packet that gets here from an own address came from a packet socket, and needs no rule.
            var own = filter.Addresses.Select(a => a.Local).Concat(LinkSources).Where(p => p.Family == family);
            if (filter.IsClosed)
                rules.AddRange(own.Select(source => From(source).Drop()));
            var record = DenialRecords.RecordSource(IpFrame(family), table, family, filter.AuditsSources);
            rules.Add(filter.AuditsSources ? record.Accept() : record.Drop());
        }

        // A chain is bound to its device, so another device needs another chain.
        var name =
            $"sources_{link.Index}_{Convert.ToHexStringLower(System.Text.Encoding.UTF8.GetBytes(link.Name.Value))}";
        rules.Add(filter.AuditsSources ? _rule.Accept() : _rule.Drop());
        table.Chains[name] = new(rules, new(NF_NETDEV_EGRESS, 0, link.Name));
        return table;

        RuleBuilder IpFrame(IpFamily family) => family == IpFamily.V4 ? Frame(0x08, 0x00) : Frame(0x86, 0xdd);

        RuleBuilder From(Prefix source) =>
            IpFrame(source.Family).Address(GetOffset(source.Family, isSource: true), source);

        // The sender chooses both the protocol that the kernel assumes and the one in the frame.
        RuleBuilder Frame(params byte[] type) =>
            _rule.Meta(NFT_META_PROTOCOL, type).Payload(NFT_PAYLOAD_LL_HEADER, EtherTypeOffset, type);

        static RuleBuilder IsAnnouncement(RuleBuilder rule) =>
            rule.Meta(NFT_META_L4PROTO, PortRange.Icmp6)
                .Payload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, NeighbourAdvertisement);
    }

    public NftTable ForHost(HostFilter host)
    {
        var table = new NftTable { KeepsOthers = host.KeepsOthers };
        if (host.Endpoints.IsEmpty)
            return table;
        foreach (var part in host.Endpoints.Select(e => _hostParts.GetValue(e, CreateHostPart)))
        {
            foreach (var (name, chain) in part.Chains)
                table.Chains[name] = chain;
            foreach (var (name, set) in part.Sets)
                table.Sets[name] = set;
            table.KeptSets.UnionWith(part.KeptSets);
        }

        var addresses = host.Endpoints.SelectMany(GetHostAddresses).OrderBy(a => a.Filter.IsDelegated).ToList();
        AddVerdicts(table, [.. addresses.Select(a => a.Filter)], isOnHost: true);
        AddMasqueradeHooks(table, addresses);
        var behindHost = host.Endpoints.Where(e => !e.ChecksOnlyMasqueraded).SelectMany(GetHostAddresses);
        if (behindHost.OrderBy(a => a.Filter.IsDelegated).ToList() is { Count: > 0 } own)
            AddHostHooks(table, own);
        return table;
    }

    private void AddHostHooks(NftTable table, List<(string Name, AddressFilter Filter)> addresses)
    {
        List<NftRule> input = [_rule.HasBits(NFT_CT_STATE, Related).Accept()];
        List<NftRule> output = [.. input];
        List<NftRule> forward = [.. input];
        foreach (var family in Families)
        {
            var (to, from) = ($"to_v{GetVersion(family)}", $"from_v{GetVersion(family)}");
            AddMap(table, to, family, "to_", addresses);
            AddMap(table, from, family, "from_", addresses);
            input.Add(_rule.Dispatch(family, isSource: false, to));
            output.Add(_rule.Dispatch(family, isSource: true, from));

            // The link of host_access is a sibling, so its packets skip the output hook. Those on lo have passed it.
            input.Add(_rule.MetaNot(NFT_META_IIF, LoopbackIndex).Dispatch(family, isSource: true, from));
            forward.Add(_rule.Dispatch(family, isSource: true, from));

            // Check a local client of a published port before masquerading gives it the host's address.
            output.Add(
                _rule.HasBits(NFT_CT_STATUS, IPS_DST_NAT).Direction(IP_CT_DIR_ORIGINAL).Dispatch(family, false, to)
            );
        }

        table.Chains["input"] = new(input, new(NF_INET_LOCAL_IN, 0));
        table.Chains["output"] = new(output, new(NF_INET_LOCAL_OUT, 0));
        table.Chains["forward"] = new(forward, new(NF_INET_FORWARD, 0));
    }

    /// <summary>Maps each address of a family to its chain. The first endpoint with an address gets it.</summary>
    private static void AddMap(
        NftTable table,
        string map,
        IpFamily family,
        string chainPrefix,
        List<(string Name, AddressFilter Filter)> addresses
    )
    {
        var elements = addresses
            .Where(a => a.Filter.Local.Family == family)
            .DistinctBy(a => a.Filter.Local)
            .Select(a => new NftElement(Octets.Wrap(ToBytes(a.Filter.Local.First)), null, chainPrefix + a.Name));
        table.Sets[map] = new(NftSetKind.Dispatch, family, [.. elements]);
    }

    private static int GetVersion(IpFamily family) => family == IpFamily.V4 ? 4 : 6;

    private static IEnumerable<(string Name, AddressFilter Filter)> GetHostAddresses(EndpointFilter endpoint) =>
        endpoint
            .Addresses.Select((a, index) => ($"{endpoint.Endpoint.Value}_{index}_v{GetVersion(a.Local.Family)}", a))
            .Where(a => a.a.Local.IsSingle);

    private NftTable CreateHostPart(EndpointFilter endpoint)
    {
        var part = new NftTable();
        var chains = endpoint.ChecksOnlyMasqueraded ? Chains.Masqueraded : Chains.To | Chains.From | Chains.Masqueraded;
        foreach (var (name, address) in GetHostAddresses(endpoint))
            AddAddress(part, name, address, endpoint.KeepsPeers, chains);
        return part;
    }

    /// <summary>Denies connections from link-local addresses, which the host cannot attribute to an endpoint.</summary>
    private IEnumerable<NftRule> DenyLinkSources(LinkName link)
    {
        yield return _rule.HasBits(NFT_CT_STATE, Related | NF_CT_STATE_UNTRACKED_BIT).Accept();
        yield return _rule.Direction(IP_CT_DIR_REPLY).Accept();
        foreach (var source in LinkSources)
            yield return _rule.Link(NFT_META_OIFNAME, link).Address(source, isSource: true).Goto(DenyChain);
    }

    /// <summary>
    /// Selects by address, which works before the link exists, and then by link for all other packets.
    /// </summary>
    private IEnumerable<NftRule> Dispatch(EndpointFilter filter, LinkName? link, bool isReceived)
    {
        var (index, name, prefix) = isReceived
            ? (NFT_META_IIF, NFT_META_IIFNAME, "to_")
            : (NFT_META_OIF, NFT_META_OIFNAME, "from_");
        var chains = filter
            .Addresses.Select((a, n) => (Filter: a, Name: $"{prefix}{n}_v{GetVersion(a.Local.Family)}"))
            .ToList();
        yield return _rule.Meta(index, LoopbackIndex).Accept();

        // Conntrack leaves neighbour discovery and MLD untracked.
        yield return _rule.HasBits(NFT_CT_STATE, Related | NF_CT_STATE_UNTRACKED_BIT).Accept();
        yield return _rule.Address(Multicast, isSource: false).Meta(NFT_META_L4PROTO, Igmp).Accept();
        foreach (var chain in chains.Where(c => !c.Filter.IsDelegated))
            yield return _rule.Address(chain.Filter.Local, isSource: !isReceived).Goto(chain.Name);
        if (link is not { } device)
            yield break;
        foreach (var chain in chains.Where(c => c.Filter.IsDelegated))
            yield return _rule.Link(name, device).Address(chain.Filter.Local, isSource: !isReceived).Goto(chain.Name);
        foreach (var chain in chains.DistinctBy(c => c.Filter.Local.Family))
            yield return _rule.Link(name, device).Family(chain.Filter.Local.Family).Goto(chain.Name);
        if (filter.IsClosed)
            yield return _rule.Link(name, device).Drop();
    }

    private void AddAddress(NftTable table, string name, AddressFilter filter, bool keepsPeers, Chains chains)
    {
        var (family, isOnHost) = (filter.Local.Family, chains.HasFlag(Chains.Masqueraded));
        var inbound = (filter.Inbound.Default, Set: AddSet($"in_{name}", filter.Inbound.Allowed));
        var closed = filter.ClosedPeers.Ranges.IsEmpty
            ? null
            : AddSet($"closed_v{GetVersion(family)}", filter.ClosedPeers);
        if (isOnHost && IsProtected(filter))
            table.Chains[MasqueradePrefix + name] = new([.. GetMasqueradeRules(filter, inbound.Set, closed)]);
        if (!chains.HasFlag(Chains.To))
            return;
        var outbound = (filter.Outbound.Default, Set: AddSet($"out_{name}", filter.Outbound.Allowed));
        var audited = filter.AuditedPeers.Ranges.IsEmpty
            ? null
            : AddSet($"audited_v{GetVersion(family)}", filter.AuditedPeers);
        table.Chains[$"to_{name}"] = new([.. GetRules(inbound, outbound, isPeerSource: true)]);
        if (chains.HasFlag(Chains.From))
            table.Chains[$"from_{name}"] = new([.. GetRules(outbound, inbound, isPeerSource: false)]);

        string AddSet(string set, FlowSet flows)
        {
            table.Sets[set] = CreateSet(family, flows);
            if (keepsPeers)
                table.KeptSets.Add(set);
            return set;
        }

        // Every packet is checked, so removing a rule ends its connections. A reply belongs to the opposite direction.
        IEnumerable<NftRule> GetRules(
            (FilterVerdict Default, string Set) own,
            (FilterVerdict Default, string Set) opposite,
            bool isPeerSource
        )
        {
            yield return _rule.Direction(IP_CT_DIR_REPLY).Flow(family, isPeerSource, SourcePort, opposite.Set).Return();
            if (opposite.Default != FilterVerdict.Deny)
            {
                var reply = _rule.Direction(IP_CT_DIR_REPLY);
                yield return (
                    closed is null ? reply : reply.Flow(family, isPeerSource, SourcePort, closed, true)
                ).Return();
            }

            yield return _rule.Flow(family, isPeerSource, DestinationPort, own.Set).Return();
            if (isOnHost) // A container may reach itself through a Service or a published port.
                yield return _rule.Address(filter.Local, isPeerSource).Return();
            if (own.Default != FilterVerdict.Deny && closed is not null)
                yield return _rule.Flow(family, isPeerSource, DestinationPort, closed).Goto(DenyChain);
            if (own.Default != FilterVerdict.Allow)
                yield return _rule.Goto(own.Default == FilterVerdict.Deny ? DenyChain : AuditChain);
            else if (audited is not null)
                yield return _rule.Flow(family, isPeerSource, DestinationPort, audited).Goto(AuditChain);
        }
    }

    private void AddVerdicts(NftTable table, IReadOnlyList<AddressFilter> filters, bool isOnHost)
    {
        var clusterSets = new SortedDictionary<IpFamily, string>();
        foreach (var filter in filters.DistinctBy(f => f.Local.Family))
        {
            var name = clusterSets[filter.Local.Family] = $"cluster_v{GetVersion(filter.Local.Family)}";
            table.Sets[name] = CreateSet(filter.Local.Family, filter.ClusterAddresses);
        }

        var records = new DenialRecords(_rule);
        records.AddChain(table, DenyChain, clusterSets, isOnHost);
        if (
            filters.Any(f =>
                !f.AuditedPeers.Ranges.IsEmpty
                || f.Inbound.Default == FilterVerdict.Audit
                || f.Outbound.Default == FilterVerdict.Audit
            )
        )
        {
            records.AddChain(table, AuditChain, clusterSets, isOnHost);
        }
    }

    private NftSet CreateSet(IpFamily family, FlowSet flows) =>
        new(NftSetKind.Flows, family, _elements.GetValue(flows, f => [.. f.Ranges.Select(Encode)]));

    private static NftElement Encode(FlowRange range)
    {
        var (protocol, first, last) = range.Ports;
        if (protocol == PortRange.Icmp && range.First.IsV6)
            protocol = PortRange.Icmp6;
        return new(
            ToKey(range.First, protocol, first),
            ToKey(range.Last, protocol == 0 ? byte.MaxValue : protocol, last)
        );

        // Each field is padded to four bytes.
        static Octets ToKey(Ip address, byte protocol, ushort port) =>
            Octets.Wrap([.. ToBytes(address), protocol, 0, 0, 0, (byte)(port >> 8), (byte)port, 0, 0]);
    }

    /// <summary>The chains of one address.</summary>
    [Flags]
    private enum Chains
    {
        None = 0,
        To = 1,
        From = 2,
        Masqueraded = 4,
    }
}
