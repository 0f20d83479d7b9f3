using System.Collections.Immutable;
using System.Text;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Encodes <see cref="NatRules"/> as an nftables table.</summary>
internal sealed class NatLayout
{
    /// <summary>
    /// The mark bit of translated packets. On output it triggers a second route lookup, because ipvlan considers only
    /// routes through the parent. On a bridge's input it selects the <see cref="BypassLink"/>.
    /// </summary>
    public const uint TranslatedMark = 0x100000;

    private const AddressField Source = AddressField.Source;
    private const AddressField Destination = AddressField.Destination;

    private static readonly Prefix Loopback4 = Prefix.Parse("127.0.0.0/8");
    private static readonly Prefix Loopback6 = Prefix.Parse("::1/128");
    private static readonly IpFamily[] Families = [IpFamily.V4, IpFamily.V6];

    private readonly RuleBuilder _rule = new();
    private readonly NftTable _table = new();
    private readonly List<NftRule> _confine = [];
    private readonly List<NftRule> _isolate = [];
    private readonly List<NftRule> _reroute = [];
    private readonly List<NftRule> _postrouting = [];

    /// <param name="forwarding">The parents that forward IPv4 only because ipvland has turned that on.</param>
    public static NftTable Create(NatRules rules, IReadOnlyCollection<LinkName>? forwarding = null) =>
        new NatLayout().Build(rules, forwarding ?? []);

    /// <summary>The copy's NAT chains run first, to precede an outdated table from a saved firewall.</summary>
    public static NftTable CreateGuard(NftTable original)
    {
        var guard = new NftTable();
        guard.Add(original);
        foreach (var (name, chain) in original.Chains.Where(c => c.Value.Hook is { Type: "nat" }))
            guard.Chains[name] = chain with { Hook = chain.Hook! with { Priority = chain.Hook.Priority - 1 } };
        return guard;
    }

    private static string GetName(string set, IpFamily family) => set + (family == IpFamily.V4 ? 4 : 6);

    private NftTable Build(NatRules rules, IReadOnlyCollection<LinkName> forwarding)
    {
        _confine.AddRange(
            _rule.Direction(IP_CT_DIR_REPLY).Return(),
            IsForwardedPort().Return(),
            _rule.IsLocal(Destination).Return()
        );
        foreach (var (index, hairpin) in rules.Hairpins.Index())
            AddHairpin(hairpin, $"hairpin{index}_", rules);
        foreach (var family in Families)
            AddFamily(rules, family);
        _isolate.Add(IsIn(IpFamily.V6, "sources6", "routed6").Jump("confine"));
        foreach (var (subnet, parent) in rules.Confined)
            _confine.Add(_rule.Address(subnet, isSource: true).Link(NFT_META_OIFNAME, parent, isNegated: true).Drop());
        _postrouting.Add(IsToNatLink().Address(Loopback4, isSource: true).Masquerade());

        var chains = _table.Chains;
        chains["ports"] = new([.. rules.Forwards.Select(Forward)]);

        // Replies to clients that have a route to the container are not translated, and stay on the parent.
        chains["mark_translated"] = new([
            _rule.Direction(IP_CT_DIR_ORIGINAL).AddPacketMark(TranslatedMark),
            IsForwardedPort().AddPacketMark(TranslatedMark),
            _rule.IsLocal(Destination).AddPacketMark(TranslatedMark),
        ]);
        chains["confine"] = new(_confine);

        // Precedes destination NAT, which gives replies to the host's own clients a loopback destination.
        chains["protect_loopback"] = new(
            [ProtectLoopback(Loopback4), ProtectLoopback(Loopback6)],
            new(NF_INET_LOCAL_OUT, -300)
        );

        // Precedes source NAT. Unlike a NAT chain, it also sees the packets of connections that already exist.
        chains["isolate"] = new(_isolate, new(NF_INET_POST_ROUTING, 99));

        // A machine on the segment must not reach ports that are published only on 127.0.0.1.
        chains["prerouting"] = ToPorts(NF_INET_PRE_ROUTING, except: Loopback4, []);

        // The kernel does not route packets from ::1. Leave them to be refused, so that clients try 127.0.0.1.
        chains["output"] = ToPorts(NF_INET_LOCAL_OUT, except: Loopback6, [.. rules.Gateways.SelectMany(ToHost)]);
        chains["reroute"] = new(_reroute, new(NF_INET_LOCAL_OUT, -150) { Type = "route" });
        chains["postrouting"] = new(_postrouting, new(NF_INET_POST_ROUTING, 100) { Type = "nat" });
        if (!rules.Hairpins.IsEmpty)
            chains["bridged"] = MarkBridged(rules.Hairpins.SelectMany(h => h.Subnets));
        if (forwarding.Count > 0 || rules.Hairpins.Any(h => !h.Protected.IsEmpty))
            chains["transit"] = LimitTransit(rules.Hairpins, forwarding);
        if (!rules.ServiceAddresses.IsEmpty)
            chains["services"] = CloseHostPorts(rules.ServiceAddresses);
        return _table;
    }

    private NftChain ToPorts(uint hook, Prefix except, NftRule[] others) =>
        new(
            [_rule.Address(except, isSource: false).Return(), _rule.IsLocal(Destination).Jump("ports"), .. others],
            new(hook, -100) { Type = "nat" }
        );

    /// <summary>Containers reach the host and its published ports at their gateway, as on a bridge.</summary>
    private NftRule[] ToHost((Prefix Subnet, Ip Gateway, Ip Host) gateway)
    {
        return [IsToGateway().Jump("ports"), IsToGateway().Dnat(new(gateway.Host, 0))];

        RuleBuilder IsToGateway() =>
            _rule
                .Address(gateway.Subnet, isSource: true)
                .Address(RuleBuilder.GetOffset(gateway.Host.Family, isSource: false), Prefix.Single(gateway.Gateway));
    }

    /// <summary>
    /// Drops what the host would forward to a protected subnet from links without <see cref="AdmissionFilters"/>, and
    /// unrelated packets that it would forward only because of ipvland.
    /// </summary>
    private NftChain LimitTransit(ImmutableArray<Hairpin> hairpins, IEnumerable<LinkName> forwarding)
    {
        List<NftRule> rules = [_rule.Direction(IP_CT_DIR_REPLY).Return(), IsForwardedPort().Return()];
        foreach (var hairpin in hairpins)
        {
            // With br_netfilter, the frames of other machines on a bridge pass this hook too.
            rules.Add(
                IsFromBridge().Link(NFT_META_IIFNAME, hairpin.Parent).Link(NFT_META_OIFNAME, hairpin.Parent).Return()
            );
            rules.AddRange(
                hairpin
                    .Admitted.OrderBy(a => (a.Subnet!.Value.First, a.Source.First, a.Source.Length))
                    .Select(a =>
                        _rule.Address(a.Subnet!.Value, isSource: false).Address(a.Source, isSource: true).Return()
                    )
            );
            rules.AddRange(
                from subnet in hairpin.Protected
                from link in new[] { hairpin.NatLink, hairpin.Parent }
                select _rule
                    .Address(subnet, isSource: false)
                    .AddressIn(subnet.Family, Source, GetName("routed", subnet.Family), isNegated: true)
                    .Link(NFT_META_OIFNAME, link)
                    .Drop()
            );
        }

        rules.AddRange(
            forwarding.Select(parent =>
                _rule
                    .Link(NFT_META_IIFNAME, parent)
                    .Family(IpFamily.V4)
                    .AddressIn(IpFamily.V4, Destination, "routed4", isNegated: true)
                    .Drop()
            )
        );
        return new(rules, new(NF_INET_FORWARD, 0));
    }

    /// <summary>
    /// Follows destination NAT. With <c>br_netfilter</c>, a bridge runs this hook before its filters and ipvlan.
    /// Bypassed packets do not pass it again, so any from the bypass link were tagged by another machine.
    /// </summary>
    private NftChain MarkBridged(IEnumerable<Prefix> subnets)
    {
        List<NftRule> rules = [_rule.Meta(NFT_META_IIFNAME, Encoding.ASCII.GetBytes(Hairpin.BypassPrefix)).Drop()];
        foreach (var subnet in subnets)
            rules.AddRange(Mark(subnet, IPS_DST_NAT, IP_CT_DIR_ORIGINAL), Mark(subnet, IPS_SRC_NAT, IP_CT_DIR_REPLY));
        return new(rules, new(NF_INET_PRE_ROUTING, -99));

        NftRule Mark(Prefix subnet, uint translation, byte direction) =>
            IsFromBridge()
                .HasBits(NFT_CT_STATUS, translation)
                .Direction(direction)
                .Address(subnet, isSource: false)
                .AddPacketMark(TranslatedMark);
    }

    /// <summary>Connections to published ports have another destination by the time they reach this hook.</summary>
    private NftChain CloseHostPorts(IEnumerable<Ip> addresses) =>
        new(
            [
                _rule.Meta(NFT_META_L4PROTO, PortRange.Icmp).Return(),
                _rule.Meta(NFT_META_L4PROTO, PortRange.Icmp6).Return(),
                _rule.Direction(IP_CT_DIR_REPLY).Return(),
                .. addresses.Select(a => _rule.Address(Prefix.Single(a), isSource: false).Drop()),
            ],
            new(NF_INET_LOCAL_IN, 0)
        );

    private void AddFamily(NatRules rules, IpFamily family)
    {
        var (sources, routed) = (AddSet("sources", family, rules.Sources), AddSet("routed", family, rules.Routed));
        _reroute.Add(IsOutbound().Jump("mark_translated"));
        _postrouting.Add(IsOutbound().IsLocal(Destination, isNegated: true).Masquerade());

        // Hides a client that the container would reply to directly. Such a reply would bypass the host, and so keep
        // the container's address and port.
        _postrouting.Add(IsToNatLink().Family(family).AddressIn(family, Source, routed).Masquerade());
        if (rules.TunnelPort is { } port)
        {
            _rule.Service(new(PortRange.Udp, port, port), RuleBuilder.DestinationPort);
            _isolate.Add(IsOutbound().IsLocal(Destination, isNegated: true).Drop());
        }

        RuleBuilder IsOutbound() =>
            _rule
                .Family(family)
                .AddressIn(family, Source, sources)
                .AddressIn(family, Destination, routed, isNegated: true);
    }

    /// <summary>
    /// Routes traffic between the containers of a parent through its NAT link, and keeps its source address. Only a
    /// container that reaches its own published port is masqueraded, because its reply would not leave the container.
    /// </summary>
    private void AddHairpin(Hairpin hairpin, string name, NatRules rules)
    {
        var targets = rules
            .Forwards.Select(f => f.Target)
            .Distinct()
            .Where(t => hairpin.Subnets.Any(s => s.Contains(t)));
        foreach (var own in targets.Select(Prefix.Single))
        {
            _postrouting.Add(
                _rule
                    .Address(own, isSource: true)
                    .Address(RuleBuilder.GetOffset(own.Family, isSource: false), own)
                    .Masquerade()
            );
        }

        foreach (var family in hairpin.Subnets.Select(s => s.Family).Distinct())
        {
            var set = AddSet(name, family, hairpin.Subnets);
            _postrouting.Add(IsIn(family, set, set).Return());

            // IPv6 finds the route through the NAT link in the first lookup.
            if (family == IpFamily.V4)
                _reroute.Add(IsIn(family, set, set).AddPacketMark(TranslatedMark));
            else
                _confine.Add(IsIn(family, set, set).Link(NFT_META_OIFNAME, hairpin.NatLink).Return());
        }
    }

    /// <summary>Drops containers' packets for a loopback address, which the host would route like its own.</summary>
    private NftRule ProtectLoopback(Prefix loopback) =>
        _rule.Address(loopback, isSource: false).IsLocal(Source, isNegated: true).Drop();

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

    private string AddSet(string name, IpFamily family, IEnumerable<Prefix> prefixes)
    {
        var own = prefixes.Where(p => p.Family == family).OrderBy(p => p.First);
        name = GetName(name, family);
        _table.Sets[name] = NftSet.FromRanges(
            family,
            own.Select(p => (RuleBuilder.ToBytes(p.First), RuleBuilder.ToBytes(p.Last)))
        );
        return name;
    }

    private RuleBuilder IsIn(IpFamily family, string sources, string destinations) =>
        _rule.Family(family).AddressIn(family, Source, sources).AddressIn(family, Destination, destinations);

    /// <summary>A physical link has no kind, so a negated match could not exclude it.</summary>
    private RuleBuilder IsFromBridge() => _rule.Meta(NFT_META_IIFKIND, [.. "bridge"u8, .. new byte[10]]);

    private RuleBuilder IsForwardedPort() => _rule.HasBits(NFT_CT_STATUS, IPS_DST_NAT);

    /// <summary>Matches a connection to a published port as it leaves for its container.</summary>
    private RuleBuilder IsToNatLink() =>
        IsForwardedPort().Meta(NFT_META_OIFNAME, Encoding.ASCII.GetBytes(CreateNatLink.NamePrefix));
}
