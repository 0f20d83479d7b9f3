using System.Text;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Encryption;

/// <summary>Lays out the nftables tables of encrypted networks. See actors/design/encryption.md.</summary>
internal sealed class EncryptionTables(IEnumerable<EncryptedSubnet> subnets)
{
    /// <summary>The packet priority of decrypted and local packets, once the parent has cleared their mark.</summary>
    public const uint AdmittedPriority = (uint)Ownership.RouteProtocol << 24;

    /// <summary>Before conntrack.</summary>
    private const int RawPriority = -300;

    /// <summary>After source NAT.</summary>
    private const int TranslatedPriority = 300;

    /// <summary>The offset of the packet that an ICMP error quotes.</summary>
    private const uint QuoteOffset = 8;

    private static readonly byte[] Icmp4Errors = [3, 5, 11, 12];
    private static readonly byte[] Icmp6Errors = [1, 2, 3, 4];

    private readonly List<EncryptedSubnet> _subnets = [.. subnets.OrderBy(s => s.Prefix)];
    private readonly RuleBuilder _rule = new();

    /// <summary>Returns the netdev table, which diverts packets to WireGuard and drops received plaintext.</summary>
    public NftTable ForParents(int link, IEnumerable<ObservedLink> links, bool hidesLink)
    {
        var table = new NftTable();
        foreach (var parent in links.IntersectBy(_subnets.Select(s => s.Parent), l => l.Name))
        {
            // A chain is bound to its device, so another device needs another chain.
            var name = $"{parent.Index}_{Convert.ToHexStringLower(Encoding.UTF8.GetBytes(parent.Name.Value))}";
            var own = _subnets.FindAll(s => s.Parent == parent.Name);
            table.Chains["plaintext"] = new([.. _subnets.Select(s => To(s).Drop())]);
            table.Chains[$"encrypt_{name}"] = new([
                .. _subnets.Select(s => own.Contains(s) ? To(s).Forward(link, hidesLink) : To(s).Drop()),
            ]);
            table.Chains[$"send_{name}"] = new(
                [.. _subnets.Select(s => From(s).Goto(own.Contains(s) ? $"encrypt_{name}" : "plaintext"))],
                new(NF_NETDEV_EGRESS, 0, parent.Name)
            );
            table.Chains[$"receive_{name}"] = new([.. DropPlaintext()], new(NF_NETDEV_INGRESS, 0, parent.Name));
        }

        return table;
    }

    /// <summary>
    /// Returns the inet table. It drops plaintext that reaches the host's IP stack by any link, and the host's own ICMP
    /// errors about decrypted packets, which would quote their contents.
    /// </summary>
    public NftTable ForHost()
    {
        var table = new NftTable();
        if (_subnets.Count == 0)
            return table;
        table.Chains["plaintext"] = new([.. _subnets.Select(s => To(s).Drop())]);
        table.Chains["receive"] = new(
            [
                _rule.Meta(NFT_META_IIF, BitConverter.GetBytes(1)).Accept(), // lo
                Accept(NFT_META_IIFNAME, Ownership.HostPrefix),
                Accept(NFT_META_IIFNAME, PrivateLink.GatewayPrefix),
                .. DropPlaintext(),
            ],
            new(NF_INET_PRE_ROUTING, RawPriority)
        );
        table.Chains["quoted"] = new([.. _subnets.Select(s => Quotes(s).Drop())]);
        table.Chains["errors"] = new([
            Accept(NFT_META_OIFNAME, PrivateLink.GatewayPrefix),
            .. _subnets.Select(s => From(s).Accept()),
            .. _subnets.Select(s => To(s).Goto("quoted")),
        ]);
        table.Chains["send"] = new(
            [
                .. Icmp4Errors.Select(type => IsIcmp(PortRange.Icmp, type).Goto("errors")),
                .. Icmp6Errors.Select(type => IsIcmp(PortRange.Icmp6, type).Goto("errors")),
            ],
            new(NF_INET_POST_ROUTING, 0)
        );
        if (_subnets.FindAll(s => s.HasNat) is { Count: > 0 } forwarded)
        {
            table.Chains["confine"] = Confine(forwarded);
            table.Chains["masqueraded"] = DropMasqueraded(forwarded);
        }

        return table;
    }

    /// <summary>Only the parent diverts packets to WireGuard, but the host's routes may select another link.</summary>
    private NftChain Confine(List<EncryptedSubnet> forwarded) =>
        new(
            [
                Accept(NFT_META_OIFNAME, Ownership.HostPrefix),
                Accept(NFT_META_OIFNAME, PrivateLink.GatewayPrefix),
                .. forwarded
                    .Where(s => s.Parent is not null)
                    .Select(s => From(s).Link(NFT_META_OIFNAME, s.Parent!.Value).Accept()),
                .. forwarded.Select(s => From(s).Goto("plaintext")),
            ],
            new(NF_INET_FORWARD, 0)
        );

    /// <summary>
    /// Drops what the host would forward to another host's container under its own address, which WireGuard does not
    /// carry. The host's own connections and those to published ports and NodePorts are not covered, and pass.
    /// </summary>
    private NftChain DropMasqueraded(List<EncryptedSubnet> forwarded) =>
        new(
            [
                _rule.Meta(NFT_META_IIF, BitConverter.GetBytes(0)).Accept(),
                Accept(NFT_META_OIFNAME, PrivateLink.GatewayPrefix),
                _rule.HasBits(NFT_CT_STATUS, IPS_DST_NAT).Accept(),
                .. _subnets.Select(s => From(s).Accept()),
                .. forwarded.Select(s => To(s).HasBits(NFT_CT_STATUS, IPS_SRC_NAT).Drop()),
            ],
            new(NF_INET_POST_ROUTING, TranslatedPriority)
        );

    /// <summary>Accepts the packets of every link whose name starts with the prefix.</summary>
    private NftRule Accept(uint key, string prefix) => _rule.Meta(key, Encoding.ASCII.GetBytes(prefix)).Accept();

    private IEnumerable<NftRule> DropPlaintext() =>
        [
            _rule.Meta(NFT_META_PRIORITY, BitConverter.GetBytes(AdmittedPriority)).Accept(),
            .. _subnets.Select(s => From(s).Goto("plaintext")),
        ];

    private RuleBuilder From(EncryptedSubnet subnet) => Match(subnet.Prefix, isSource: true);

    private RuleBuilder To(EncryptedSubnet subnet) => Match(subnet.Prefix, isSource: false);

    private RuleBuilder Match(Prefix prefix, bool isSource) =>
        Protocol(prefix.Family).Address(RuleBuilder.GetOffset(prefix.Family, isSource), prefix);

    private RuleBuilder Quotes(EncryptedSubnet subnet) =>
        Protocol(subnet.Prefix.Family)
            .Address(
                QuoteOffset + RuleBuilder.GetOffset(subnet.Prefix.Family, isSource: false),
                subnet.Prefix,
                NFT_PAYLOAD_TRANSPORT_HEADER
            );

    /// <summary>Matches the EtherType, because nfproto does not tell the families apart in a netdev table.</summary>
    private RuleBuilder Protocol(IpFamily family) =>
        _rule.Meta(NFT_META_PROTOCOL, family == IpFamily.V4 ? [0x08, 0x00] : [0x86, 0xdd]);

    private RuleBuilder IsIcmp(byte protocol, byte type) =>
        _rule.Meta(NFT_META_L4PROTO, protocol).Payload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, type);
}
