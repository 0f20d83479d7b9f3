using System.Text;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Icmp;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Policy;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Encodes <see cref="NatRules"/> as an nftables table. See actors/design/nat.md.</summary>
internal sealed class NatLayout(NatRules rules, TransitLinks links)
{
    private const AddressField Source = AddressField.Source;
    private const AddressField Destination = AddressField.Destination;

    // The sets, each of which exists once per family.
    private const string Nat = "sources";
    private const string Routed = "routed";
    private const string Internal = "internal";
    private const string Closed = "closed";
    private const string Private = "private";
    private const string Hosts = "hosts";
    private const string Multihomed = "multihomed";
    private const string Admit = "admit";
    private const string Clients = "clients";

    /// <summary>The conntrack state bits of established and related packets.</summary>
    private const uint Established = 2 | 4;

    /// <summary>The conntrack state bit of packets that belong to no connection, and so are not translated.</summary>
    private const uint Invalid = 1;

    private const uint ForeignMark = 0x400000;

    private const byte IcmpRedirect = 5;
    private const byte Icmp6Redirect = 137;
    private const byte IcmpEchoRequest = 8;
    private const byte Icmp6EchoRequest = 128;

    private static readonly Prefix Loopback4 = Prefix.Parse("127.0.0.0/8");
    private static readonly Prefix Loopback6 = Prefix.Parse("::1/128");
    private static readonly Prefix LinkLocal6 = Prefix.Parse("fe80::/10");

    private readonly RuleBuilder _rule = new();
    private readonly NftTable _table = new();
    private readonly IpFamily[] _families = [.. rules.Sources.Select(s => s.Family).Distinct()];

    public static NftTable Create(NatRules rules, TransitLinks links) => new NatLayout(rules, links).Build();

    /// <summary>The copy's NAT chains run first, to precede an outdated table from a saved firewall.</summary>
    public static NftTable CreateGuard(NftTable original)
    {
        var guard = new NftTable();
        guard.Add(original);
        foreach (var (name, chain) in original.Chains.Where(c => c.Value.Hook is { Type: "nat" }))
            guard.Chains[name] = chain with { Hook = chain.Hook! with { Priority = chain.Hook.Priority - 1 } };
        return guard;
    }

    /// <summary>Returns the hosts that an installed table admits.</summary>
    public static ValueList<Ip> GetHosts(NftTable installed) =>
        [
            .. new[] { IpFamily.V4, IpFamily.V6 }
                .SelectMany(family => installed.Sets.GetValueOrDefault(GetName(Hosts, family))?.Elements ?? [])
                .Select(element => Ip.FromNetworkBytes(element.Key.Span))
                .Order(),
        ];

    internal static string GetName(string set, IpFamily family) => set + (family == IpFamily.V4 ? 4 : 6);

    private static NftSet ToRanges(IpFamily family, IEnumerable<Prefix> prefixes) =>
        NftSet.FromRanges(
            family,
            prefixes
                .Where(p => p.Family == family)
                .Select(p => (RuleBuilder.ToBytes(p.First), RuleBuilder.ToBytes(p.Last)))
        );

    private NftTable Build()
    {
        foreach (var family in _families)
            AddSets(family);
        AddGatewayChecks();
        AddProbes();
        AddPorts();
        AddIsolation();
        AddSourceTranslation();
        if (!rules.ServiceAddresses.IsEmpty)
            AddServiceAddresses();
        return _table;
    }

    private void AddSets(IpFamily family)
    {
        var sets = _table.Sets;
        sets[GetName(Nat, family)] = ToRanges(family, rules.Sources);
        sets[GetName(Routed, family)] = ToRanges(family, rules.Routed);
        sets[GetName(Internal, family)] = ToRanges(family, rules.Internal);
        sets[GetName(Closed, family)] = ToRanges(family, rules.Closed);
        sets[GetName(Private, family)] = ToRanges(family, rules.Private);
        var hosts = new NftSet(NftSetKind.Keys, family, []) { Fields = RecordFields.Source };
        sets[GetName(Hosts, family)] = hosts with { Elements = [.. hosts.Encode(rules.Hosts)] };
        sets[GetName(Multihomed, family)] = hosts with { Elements = [.. hosts.Encode(rules.Multihomed)] };
        AddMap(Admit, family, rules.Openings, rule => rule.Accept());
        AddMap(Clients, family, rules.GetClients(), rule => rule.Masquerade());
    }

    /// <summary>Maps each routed subnet to a chain with its openings, so that other networks add no cost.</summary>
    private void AddMap(string name, IpFamily family, IEnumerable<NatOpening> openings, Func<RuleBuilder, NftRule> end)
    {
        var (map, subnets) = (
            new NftSet(NftSetKind.RangeDispatch, family, []),
            rules.Routed.Select(s => s.First).ToList()
        );
        foreach (var group in openings.Where(o => o.Destination.Family == family).GroupBy(FindSubnet))
        {
            var chain = $"{GetName(name, family)}_{map.Elements.Count / 2}";
            _table.Chains[chain] = new([.. group.Select(o => end(IsBetween(o.Source, o.Destination)))]);
            map.Elements.UnionWith(
                ToRanges(family, [group.Key]).Elements.Select(e => e.EndsRange ? e : e with { Chain = chain })
            );
        }

        _table.Sets[GetName(name, family)] = map;

        Prefix FindSubnet(NatOpening opening)
        {
            var index = subnets.BinarySearch(opening.Destination.First);
            return rules.Routed[index >= 0 ? index : ~index - 1];
        }
    }

    private void AddGatewayChecks()
    {
        var chains = _table.Chains;

        // Precedes conntrack. Unlike a veth pair into the container, a macvlan link keeps the container's mark.
        chains["raw"] = new(
            [
                IsGateway(NFT_META_IIFNAME).Goto("from_container"),
                _rule.MetaNot(NFT_META_PKTTYPE, Packets.PACKET_HOST).Goto("broadcast"),
            ],
            new(NF_INET_PRE_ROUTING, -310)
        );
        chains["from_container"] = new([
            _rule.Address(Loopback4, isSource: false).Drop(), // The gateway has route_localnet.
            _rule.ClearPacketMark(),
            _rule.FailsReversePath().Goto("foreign_source"),
        ]);
        AddForeignSources();

        // A container that obeyed a redirect would try to reach its sibling directly, which a private link prevents.
        chains["redirects"] = new(
            [
                IsIcmp(IpFamily.V4, IcmpRedirect).Meta(NFT_META_OIFNAME, GatewayPrefix).Drop(),
                links.HasIpv6
                    ? IsIcmp(IpFamily.V6, Icmp6Redirect).Drop()
                    : IsIcmp(IpFamily.V6, Icmp6Redirect).Meta(NFT_META_OIFNAME, GatewayPrefix).Drop(),
            ],
            new(NF_INET_LOCAL_OUT, 0)
        );
        if (rules.TunnelPort is null)
            return;

        // Follows destination NAT. Only packets that keep the container's address may take the tunnel to a host.
        chains["route"] = new(
            ForFamilies(f => [IsGateway(NFT_META_IIFNAME).In(f, Destination, Hosts).Goto("mark_translated")]),
            new(NF_INET_PRE_ROUTING, -99)
        );
        chains["mark_translated"] = new([
            _rule.Direction(IP_CT_DIR_ORIGINAL).AddPacketMark(PolicyRule.TranslatedMark),
            IsTranslated().AddPacketMark(PolicyRule.TranslatedMark),
        ]);
    }

    /// <summary>
    /// Drops packets whose source does not belong to their gateway. The exception is a container in two networks, which
    /// replies through its default route, also from its other address. Only conntrack can identify
    /// such a reply, so the candidates get a mark for a later chain.
    /// </summary>
    private void AddForeignSources()
    {
        var chains = _table.Chains;
        chains["foreign_source"] = new([
            .. ForFamilies(f => [_rule.In(f, Source, Nat).NotIn(f, Destination, Routed).AddPacketMark(ForeignMark)]),
            .. ForFamilies(f => [_rule.In(f, Source, Multihomed).AddPacketMark(ForeignMark)]),
            _rule.HasPacketMark(ForeignMark).Accept(),
            _rule.Drop(),
        ]);
        chains["tracked"] = new(
            [_rule.HasPacketMark(ForeignMark).Meta(NFT_META_IIFNAME, GatewayPrefix).Goto("direct_replies")],
            new(NF_INET_PRE_ROUTING, -199)
        );
        chains["direct_replies"] = new([
            IsTranslated().Drop(),
            _rule.Direction(IP_CT_DIR_REPLY).Accept(),
            _rule.Drop(),
        ]);
    }

    /// <summary>
    /// Passes other hosts' address probes to local containers. They come in broadcast frames, which the kernel would
    /// not forward. The mark admits them later. See actors/design/routes.md#address-probes.
    /// </summary>
    private void AddProbes()
    {
        _table.Chains["broadcast"] = new(ForFamilies(f => [IsProbe(f).IsRoutedTo(GatewayPrefix).Goto("probe")]));
        _table.Chains["probe"] = new([
            _rule.AddPacketMark(PolicyRule.TranslatedMark),
            _rule.SetPacketType(Packets.PACKET_HOST),
        ]);
    }

    private void AddPorts()
    {
        _table.Chains["ports"] = new([.. rules.Forwards.Select(Forward)]);

        // A machine on the segment must not reach ports that are published only on 127.0.0.1.
        _table.Chains["prerouting"] = ToPorts(NF_INET_PRE_ROUTING, except: Loopback4, [.. AnswerProbes()]);

        // The kernel does not route packets from ::1, so they are left to the relay.
        _table.Chains["output"] = ToPorts(NF_INET_LOCAL_OUT, except: Loopback6, []);

        NftChain ToPorts(uint hook, Prefix except, NftRule[] others) =>
            new(
                [_rule.Address(except, isSource: false).Return(), _rule.IsLocal(Destination).Jump("ports"), .. others],
                new(hook, -100) { Type = "nat" }
            );
    }

    /// <summary>The kernel forwards nothing from a link-local source, so the host replies for its container.</summary>
    private IEnumerable<NftRule> AnswerProbes() =>
        _families
            .Where(f => f == IpFamily.V6)
            .Select(f => IsAdmittedProbe(f).Address(LinkLocal6, isSource: true).Redirect());

    private void AddIsolation()
    {
        _table.Chains["forward"] = new(
            [
                .. rules.TunnelPort is { } port ? ForFamilies(f => [CloseTunnelPort(f, port)]) : [],
                _rule.HasBits(NFT_CT_STATE, Established).Accept(),
                .. ForFamilies(Isolate),
                IsGateway(NFT_META_IIFNAME).Goto("outbound"),
                .. ForFamilies(f => [_rule.In(f, Source, Nat).Jump("outbound")]),
                .. LimitTransit(),
            ],
            new(NF_INET_FORWARD, 0)
        );
        _table.Chains["outbound"] = new([
            .. ForFamilies(f => [_rule.HasBits(NFT_CT_STATE, Invalid).NotIn(f, Destination, Routed).Drop()]),
            IsTranslated().Return(),
            .. ForFamilies(f =>
                [_rule.In(f, Destination, Routed).NotIn(f, Destination, Closed).NotIn(f, Source, Closed).Drop()]
            ),
            .. links.RuntimeBridges.Select(link => _rule.Link(NFT_META_OIFNAME, link).Drop()),
            .. links.Lookalikes.Select(link => _rule.Link(NFT_META_OIFNAME, link).Return()),
            .. HostRouting.RuntimePrefixes.Select(p => _rule.Meta(NFT_META_OIFNAME, Encoding.ASCII.GetBytes(p)).Drop()),
        ]);

        // Applies to replies too, so it precedes the rule for established connections.
        NftRule CloseTunnelPort(IpFamily f, ushort port) =>
            _rule
                .Service(new(PortRange.Udp, port, port), RuleBuilder.DestinationPort)
                .In(f, Source, Nat)
                .NotIn(f, Destination, Routed)
                .Drop();
    }

    private NftRule[] Isolate(IpFamily f) =>
        [
            IsAdmittedProbe(f).Accept(),
            _rule.In(f, Source, Internal).NotIn(f, Destination, Internal).Drop(),
            _rule.Dispatch(f, isSource: false, GetName(Admit, f)),
            _rule.In(f, Destination, Nat).In(f, Source, Hosts).Accept(),
            _rule.In(f, Destination, Internal).Drop(),
            IsTranslated().In(f, Destination, Nat).Accept(),
            _rule.In(f, Destination, Nat).In(f, Destination, Closed).Accept(),
            _rule.In(f, Destination, Nat).Drop(),
        ];

    /// <summary>Drops the other packets that the host would forward only because of ipvland.</summary>
    private IEnumerable<NftRule> LimitTransit()
    {
        // Docker may start while the daemon is stopped, and its published ports must work then.
        yield return IsTranslated().Accept();
        foreach (var bridge in links.Bridges)
            yield return _rule.Link(NFT_META_IIFNAME, bridge).Link(NFT_META_OIFNAME, bridge).Accept();
        foreach (var link in links.Ipv4)
            yield return _rule.Family(IpFamily.V4).Link(NFT_META_IIFNAME, link).Drop();
        foreach (var link in links.ForcedIpv6)
            yield return _rule.Link(NFT_META_IIFNAME, link).Accept();
        if (links.HasIpv6)
            yield return _rule.Family(IpFamily.V6).Drop();
    }

    private void AddSourceTranslation()
    {
        var chains = _table.Chains;

        // Precedes iptables, where a rule for everything on the parent would give containers their host's rights.
        chains["keep_source"] = new(
            [
                IsTranslated().Return(),
                _rule.IsLocal(Source).Return(),
                .. ForFamilies(f =>
                    [
                        _rule.In(f, Source, Nat).In(f, Destination, Routed).KeepSource(f),
                        _rule.In(f, Source, Routed).In(f, Destination, Nat).KeepSource(f),
                    ]
                ),
            ],
            new(NF_INET_POST_ROUTING, 90) { Type = "nat" }
        );

        // Follows iptables, because the first chain that translates a connection decides.
        chains["postrouting"] = new(
            [
                IsGateway(NFT_META_OIFNAME).Goto("to_container"),
                _rule.HasPacketMark(NatRules.ExemptMark).Return(),
                _rule.IsLocal(Destination).Return(),
                .. ForFamilies(f =>
                    [
                        _rule.In(f, Destination, Nat).Goto("to_other_host"),
                        _rule.In(f, Source, Nat).NotIn(f, Destination, Routed).Goto("to_outside"),
                    ]
                ),
            ],
            new(NF_INET_POST_ROUTING, 110) { Type = "nat" }
        );
        chains["to_outside"] = new([
            .. rules.Outgoing.Select(o => _rule.Address(o.Subnet, isSource: true).Snat(o.Address)),
            _rule.Masquerade(),
        ]);
        chains["to_container"] = new([.. HideLocalClients()]);
        chains["as_gateway"] = new([
            .. rules.Gateways.Select(g => _rule.Address(g.Subnet, isSource: false).Snat(g.Address)),
            _rule.Masquerade(),
        ]);
        chains["to_other_host"] = new([.. _families.SelectMany(HideRemoteClients)]);
        chains["to_closed"] = new([
            .. rules.Parents.Select(parent => _rule.Link(NFT_META_IIFNAME, parent).Accept()),
            _rule.Masquerade(),
        ]);
    }

    /// <summary>Gives the gateway's address to the clients that a local container cannot reply to through it.</summary>
    private IEnumerable<NftRule> HideLocalClients()
    {
        yield return _rule.Address(Loopback4, isSource: true).Goto("as_gateway");
        foreach (var target in rules.Forwards.Select(f => Prefix.Single(f.Target)).Distinct())
        {
            if (rules.Private.Any(subnet => subnet.Contains(target)))
                yield return IsBetween(target, target).Goto("as_gateway");
        }

        foreach (var f in _families)
        {
            // A pod's reply passes the host, so a Service keeps the client's address for NetworkPolicies.
            yield return _rule.In(f, Source, Private).In(f, Destination, Private).Return();
            yield return IsTranslated().In(f, Source, Nat).Goto("as_gateway");
            yield return _rule.In(f, Destination, Internal).NotIn(f, Source, Internal).Goto("as_gateway");
        }
    }

    /// <summary>
    /// Gives this host's address to the clients that another host cannot reply to, or would not admit. Each rule needs
    /// its own proof of admission, because the packets of ipvlan links arrive here without passing the forward hook.
    /// </summary>
    private NftRule[] HideRemoteClients(IpFamily f) =>
        [
            _rule.IsLocal(Source).In(f, Source, Nat).Masquerade(),
            _rule
                .IsLocal(Source, isNegated: true)
                .NotIn(f, Source, Routed)
                .In(f, Destination, Closed)
                .Goto("to_closed"),
            _rule
                .IsLocal(Source, isNegated: true)
                .NotIn(f, Source, Routed)
                .Dispatch(f, isSource: false, GetName(Clients, f)),
            _rule.Dispatch(f, isSource: false, GetName(Admit, f)),
            IsTranslated().NotIn(f, Destination, Closed).Masquerade(),
        ];

    /// <summary>Connections to published ports have another destination, and do not reach this hook.</summary>
    private void AddServiceAddresses() =>
        _table.Chains["services"] = new(
            [
                _rule.Meta(NFT_META_L4PROTO, PortRange.Icmp).Return(),
                _rule.Meta(NFT_META_L4PROTO, PortRange.Icmp6).Return(),
                _rule.Direction(IP_CT_DIR_REPLY).Return(),
                .. rules.ServiceAddresses.Select(a => _rule.Address(Prefix.Single(a), isSource: false).Drop()),
            ],
            new(NF_INET_LOCAL_IN, 0)
        );

    private NftRule Forward(PortForward forward)
    {
        var (port, target) = forward;
        if (port.HostAddress is { IsUnspecified: false } address)
            _rule.Address(Prefix.Single(address), isSource: false);
        else
            _rule.Family(target.Family);
        return _rule
            .Service(new((byte)port.Protocol, port.HostPort, (ushort)port.LastHostPort), RuleBuilder.DestinationPort)
            .Dnat(new(target, port.Following == 0 ? port.Port : default));
    }

    private List<NftRule> ForFamilies(Func<IpFamily, NftRule[]> create) => [.. _families.SelectMany(create)];

    private RuleBuilder IsBetween(Prefix source, Prefix destination) =>
        _rule
            .Address(destination, isSource: false)
            .Address(RuleBuilder.GetOffset(source.Family, isSource: true), source);

    private RuleBuilder IsIcmp(IpFamily family, byte type) =>
        _rule
            .Meta(NFT_META_L4PROTO, family == IpFamily.V4 ? PortRange.Icmp : PortRange.Icmp6)
            .Payload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, type);

    private RuleBuilder IsProbe(IpFamily family) =>
        IsIcmp(family, family == IpFamily.V4 ? IcmpEchoRequest : Icmp6EchoRequest)
            .Payload(NFT_PAYLOAD_TRANSPORT_HEADER, IcmpEcho.HeaderLength, [.. IcmpEcho.Signature])
            .In(family, Destination, Nat);

    private RuleBuilder IsAdmittedProbe(IpFamily family) => IsProbe(family).HasPacketMark(PolicyRule.TranslatedMark);

    private static byte[] GatewayPrefix => Encoding.ASCII.GetBytes(PrivateLink.GatewayPrefix);

    private RuleBuilder IsGateway(uint key) => _rule.Meta(key, GatewayPrefix);

    /// <summary>Matches a connection to a published port or a Service.</summary>
    private RuleBuilder IsTranslated() => _rule.HasBits(NFT_CT_STATUS, IPS_DST_NAT);
}

/// <summary>Looks up addresses in the NAT table's sets.</summary>
file static class SetLookups
{
    public static RuleBuilder In(this RuleBuilder rule, IpFamily family, AddressField field, string set) =>
        rule.Family(family).AddressIn(family, field, NatLayout.GetName(set, family));

    public static RuleBuilder NotIn(this RuleBuilder rule, IpFamily family, AddressField field, string set) =>
        rule.Family(family).AddressIn(family, field, NatLayout.GetName(set, family), isNegated: true);
}
