using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Nftables.RuleBuilder;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Policy;

/// <summary>Lays out filters as chains and sets. See actors/design/policy.md.</summary>
/// <param name="shared">Replaces the sets of shareable groups, or null.</param>
internal sealed partial class PolicyTables(SharedGroups? shared = null)
{
    private const string AuditChain = DenialRecords.AuditChain;
    private const string DenyChain = DenialRecords.DenyChain;

    /// <summary>After conntrack and before the container's own NAT, so that rules see ports as they arrive.</summary>
    private const int ReceivePriority = -150;

    /// <summary>After the container's own NAT.</summary>
    private const int SendPriority = 200;

    /// <summary>NF_CT_STATE_BIT(IP_CT_ESTABLISHED).</summary>
    private const uint Established = 1 << 1;

    /// <summary>NF_CT_STATE_BIT(IP_CT_RELATED), for ICMP errors.</summary>
    private const uint Related = 1 << 2;

    private const byte Igmp = 2;
    private const byte RouterAdvertisement = 134;
    private const byte NeighbourSolicitation = 135;
    private const byte NeighbourAdvertisement = 136;
    private const uint NeighbourTargetOffset = 8;
    private const uint EtherTypeOffset = 12;
    private const uint ArpSenderOffset = 14;

    private static readonly IpFamily[] Families = [IpFamily.V4, IpFamily.V6];
    private static readonly Prefix Multicast = Prefix.Parse("224.0.0.0/4");
    private static readonly Prefix LinkLocal = Prefix.Parse("fe80::/10");
    private static readonly Prefix[] LinkSources = [LinkLocal, Prefix.Parse("::/128")];

    /// <summary>The destinations that every container on a link receives.</summary>
    private static readonly Prefix[] Flooded =
    [
        Multicast,
        Prefix.Parse("255.255.255.255/32"),
        Prefix.Parse("ff00::/8"),
    ];

    private static readonly byte[] LoopbackIndex = BitConverter.GetBytes(1);

    private readonly RuleBuilder _rule = new();
    private readonly FilterSets _sets = new(shared);

    /// <summary>The chains that a new generation or link leaves unchanged.</summary>
    private readonly ConditionalWeakTable<EndpointFilter, Dictionary<bool, ContainerPart>> _containerParts = [];

    /// <summary>Returns whether a container's table has the earlier layout, with one set for each address.</summary>
    public static bool HasUnsharedLayout(NftTable table) =>
        table.Sets.ContainsKey("in_0_v4") || table.Sets.ContainsKey("in_0_v6");

    /// <param name="link">The link's name, or null if it is not known yet.</param>
    /// <param name="generation">See <see cref="ConnectionMarks"/>.</param>
    public NftTable ForContainer(EndpointFilter filter, LinkName? link, bool filtersOutbound, byte generation)
    {
        _rule.Clear(); // Loading a program may have failed in the middle of a rule.
        var parts = _containerParts.GetOrCreateValue(filter);
        var part = parts.GetValueOrDefault(filtersOutbound)
            ?? (parts[filtersOutbound] = CreateContainerPart(filter, filtersOutbound));
        var table = new NftTable();
        table.Add(part.Table);
        table.Chains["receive"] = new(
            [.. Dispatch(filter, part.To, link, isReceived: true, generation)],
            new(NF_INET_PRE_ROUTING, ReceivePriority)
        );
        var sent = Dispatch(filter, part.From, link, isReceived: false, generation);
        List<NftRule> send = filtersOutbound ? [.. sent] : [];
        if (!filtersOutbound && !filter.DirectSubnets.IsEmpty)
        {
            table.Chains["direct"] = new([.. sent]);
            send.AddRange(
                filter.DirectSubnets.Concat(Flooded).Select(to => _rule.Address(to, isSource: false).Jump("direct"))
            );
        }

        if (
            !filtersOutbound
            && link is { } device
            && filter.Addresses.Any(a => a.Outbound.Default == FilterVerdict.Deny)
        )
        {
            send.AddRange(DenyLinkSources(device));
        }
        if (send.Count > 0)
            table.Chains["send"] = new(send, new(NF_INET_POST_ROUTING, SendPriority));
        if (generation == 0)
            return table;

        // With NAT, a connection can belong to two of the container's endpoints. Other programs' marks stay.
        var mark = _rule
            .HasBits(NFT_CT_STATE, Established)
            .LacksBits(NFT_CT_STATUS, IPS_SRC_NAT | IPS_DST_NAT)
            .LacksBits(NFT_CT_MARK, ~ConnectionMarks.Mask)
            .SetMark(ConnectionMarks.GetMark(generation));
        table.Chains[ConnectionMarks.GetChain(generation)] = new([mark]);
        return table;
    }

    /// <summary>
    /// Returns the netdev table that checks source addresses. It also sees frames from packet sockets.
    /// </summary>
    public NftTable ForLink(EndpointFilter filter, ObservedLink link)
    {
        var (table, rules) = (new NftTable(), new List<NftRule>());
        if (!filter.Gateways.IsEmpty && !filter.AuditsSources)
        {
            // A valid source address does not keep a container from advertising a sibling's, or itself as a router.
            var targets = filter.Addresses.Select(a => a.Local).Where(p => p.Family == IpFamily.V6).Append(LinkLocal);
            var gateways = filter.Gateways.Where(g => g.IsV6).Select(Prefix.Single).ToList();
            table.Chains["advertisements"] = new([
                .. gateways.Select(gateway => Advertises(gateway).Drop()),
                .. targets.Select(target => Advertises(target).Return()),
                _rule.Drop(),
            ]);
            rules.Add(IsIcmp6(IpFrame(IpFamily.V6), NeighbourAdvertisement).Jump("advertisements"));
            rules.Add(IsIcmp6(IpFrame(IpFamily.V6), RouterAdvertisement).Drop());
            rules.AddRange(gateways.Where(LinkLocal.Overlaps).Select(gateway => From(gateway).Drop()));
        }

        foreach (var source in filter.Addresses.Select(a => a.Local).Concat(LinkSources))
        {
            // A packet without a route comes from a packet socket, and so has bypassed the rules.
            rules.Add((filter.IsClosed ? RoutedFrom(source) : From(source)).Accept());
            if (source.Family == IpFamily.V4)
                rules.Add(Frame(0x08, 0x06).Address(ArpSenderOffset, source).Accept());
            else if (filter.IsClosed && !LinkSources.Contains(source))
                rules.Add(IsIcmp6(From(source), NeighbourAdvertisement).Accept());
        }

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

        // The kernel has built the frame of a packet that has a route.
        RuleBuilder RoutedFrom(Prefix source) =>
            _rule
                .Meta(NFT_META_PROTOCOL, source.Family == IpFamily.V4 ? [0x08, 0x00] : [0x86, 0xdd])
                .Address(GetOffset(source.Family, isSource: true), source)
                .Meta(NFT_META_RTCLASSID, new byte[4]);

        // The sender chooses both the protocol that the kernel assumes and the one in the frame.
        RuleBuilder Frame(params byte[] type) =>
            _rule.Meta(NFT_META_PROTOCOL, type).Payload(NFT_PAYLOAD_LL_HEADER, EtherTypeOffset, type);

        RuleBuilder Advertises(Prefix target) =>
            _rule.Address(NeighbourTargetOffset, target, NFT_PAYLOAD_TRANSPORT_HEADER);
    }

    private static RuleBuilder IsIcmp6(RuleBuilder rule, byte type) =>
        rule.Meta(NFT_META_L4PROTO, PortRange.Icmp6).Payload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, type);

    private static int GetVersion(IpFamily family) => family == IpFamily.V4 ? 4 : 6;

    private ContainerPart CreateContainerPart(EndpointFilter filter, bool filtersOutbound)
    {
        var table = new NftTable();
        AddVerdicts(table, filter.Addresses, isOnHost: false);
        var checksSent = filtersOutbound || !filter.DirectSubnets.IsEmpty;
        return new(table, AddChecks(isReceived: true), checksSent ? AddChecks(isReceived: false) : []);

        List<string> AddChecks(bool isReceived) =>
            [.. filter.Addresses.Select(address => AddCheck(table, address, isReceived, isOnHost: false))];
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
    /// <param name="checks">The chain for each of the filter's addresses.</param>
    private IEnumerable<NftRule> Dispatch(
        EndpointFilter filter,
        List<string> checks,
        LinkName? link,
        bool isReceived,
        byte generation
    )
    {
        var (index, name) = isReceived ? (NFT_META_IIF, NFT_META_IIFNAME) : (NFT_META_OIF, NFT_META_OIFNAME);
        var chains = filter.Addresses.Zip(checks, (address, check) => (Filter: address, Name: check)).ToList();
        var own = chains.FindAll(c => !c.Filter.IsDelegated);

        // Another endpoint of the container can have the same generation, so the address must match too.
        foreach (var chain in generation == 0 ? [] : own)
        {
            yield return _rule
                .HasMark(ConnectionMarks.GetMark(generation))
                .Address(chain.Filter.Local, !isReceived)
                .Accept();
        }

        yield return _rule.Meta(index, LoopbackIndex).Accept();
        if (isReceived && filter.IgnoresRouters && link is { } receiver)
            yield return IsIcmp6(_rule.Link(name, receiver).Family(IpFamily.V6), RouterAdvertisement).Drop();

        // Conntrack leaves neighbour discovery and MLD untracked.
        yield return _rule.HasBits(NFT_CT_STATE, Related | NF_CT_STATE_UNTRACKED_BIT).Accept();
        yield return _rule.Address(Multicast, isSource: false).Meta(NFT_META_L4PROTO, Igmp).Accept();
        foreach (var chain in own)
        {
            yield return _rule.Address(chain.Filter.Local, isSource: !isReceived).Jump(chain.Name);
            var allowed = _rule.Address(chain.Filter.Local, isSource: !isReceived);
            yield return generation == 0 ? allowed.Accept() : allowed.Goto(ConnectionMarks.GetChain(generation));
        }

        if (link is not { } device)
            yield break;
        foreach (var chain in chains.Where(c => c.Filter.IsDelegated))
            yield return _rule.Link(name, device).Address(chain.Filter.Local, isSource: !isReceived).Goto(chain.Name);
        foreach (var chain in chains.DistinctBy(c => c.Filter.Local.Family))
            yield return _rule.Link(name, device).Family(chain.Filter.Local.Family).Goto(chain.Name);
        if (filter.IsClosed)
            yield return _rule.Link(name, device).Drop();
    }

    private sealed record ContainerPart(NftTable Table, List<string> To, List<string> From);
}
