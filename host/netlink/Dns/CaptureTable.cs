using IpvlanActors.Domain.Feeds;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Dns;

/// <summary>Redirects a container's DNS queries of one protocol and IP family to a listener.</summary>
/// <param name="Server">
/// The server whose queries to redirect, or null for all servers. In that case UDP is limited to recursive queries, so
/// that responses, updates and a recursive resolver's own queries pass.
/// </param>
public sealed record CaptureRule(PortProtocol Protocol, Ip? Server, SocketEnd Listener);

/// <summary>Encodes the nftables table that captures DNS queries in a container. See actors/design/dns.md.</summary>
internal static class CaptureTable
{
    public const string Name = "ipvland_dns";

    private const string LeaseSet = "lease";

    /// <summary>Runs before connection tracking.</summary>
    private const int ZonePriority = -300;

    /// <summary>Runs before Docker's rule for 127.0.0.11, which has the priority -100.</summary>
    private const int NatPriority = -110;

    /// <summary>The offset from the UDP header of the byte with QR, the opcode, AA, TC and RD.</summary>
    private const uint DnsFlagsOffset = 10;

    private static readonly NftSet Lease = new(
        NftSetKind.Leases,
        default,
        [new(Octets.Wrap([0, (byte)DnsCapture.Port]))]
    )
    {
        Timeout = TimeSpan.FromSeconds(3),
    };

    public static NftTransaction Create(IReadOnlyList<CaptureRule> rules, bool hasZones)
    {
        var (table, rule) = (new NftTable { Sets = { [LeaseSet] = Lease } }, new RuleBuilder());
        table.Chains["capture"] = new(
            [.. rules.Select(r => Match(rule, r).Dnat(r.Listener))],
            new(NF_INET_LOCAL_OUT, NatPriority) { Type = "nat" }
        );

        // No packet passes this chain. Counting must start with the tracking, or early connections would have no bytes.
        table.Chains["count"] = new([rule.HasBytes().Accept()]);
        if (hasZones)
        {
            // This chain sees every packet, and not only the first of a connection.
            table.Chains["separate"] = new(
                [
                    rule.MetaNot(NFT_META_L4PROTO, (byte)PortProtocol.Udp).Accept(),
                    .. rules
                        .Where(r => r.Protocol == PortProtocol.Udp)
                        .Select(r => Match(rule, r).SetOriginalZone(r.Listener.Port)),
                ],
                new(NF_INET_LOCAL_OUT, ZonePriority)
            );
        }

        return new NftTransaction(NFPROTO_INET, Name) { TableFlags = NFT_TABLE_F_OWNER }.Update(null, table);
    }

    public static NftTransaction Renew() => new NftTransaction(NFPROTO_INET, Name).Renew(LeaseSet, Lease);

    public static NftTransaction Delete() => new NftTransaction(NFPROTO_INET, Name).Delete();

    private static RuleBuilder Match(RuleBuilder rule, CaptureRule capture)
    {
        var family = capture.Listener.Address.Family;
        var offset = RuleBuilder.GetOffset(family, isSource: false);
        rule.PortIn((byte)capture.Protocol, RuleBuilder.DestinationPort, LeaseSet)
            .MetaNot(NFT_META_MARK, BitConverter.GetBytes(ContainerSockets.RelayMark))
            .Family(family);
        if (capture.Server is { } server)
            return rule.Address(offset, Prefix.Single(server));

        // A socket for fe80::/10 is bound to a link, so it cannot be redirected to lo.
        if (family == IpFamily.V6)
            rule.Bits(NFT_PAYLOAD_NETWORK_HEADER, offset, [0xff, 0xc0], [0xfe, 0x80], isNegated: true);
        return capture.Protocol == PortProtocol.Udp
            ? rule.Bits(NFT_PAYLOAD_TRANSPORT_HEADER, DnsFlagsOffset, mask: [0xf9], [0x01]) // QR, the opcode and RD
            : rule;
    }
}
