using System.Buffers.Binary;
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
    private const string ZoneChain = "separate";
    private const string NatChain = "capture";

    /// <summary>Runs before connection tracking.</summary>
    private const int ZonePriority = -300;

    /// <summary>Runs before Docker's rule for 127.0.0.11, which has the priority -100.</summary>
    private const int NatPriority = -110;

    private const ulong LeaseMilliseconds = 3000;

    /// <summary>The type inet_service, which the kernel only stores for the nft program.</summary>
    private const uint PortType = 13;

    private const uint V4DestinationOffset = 16;
    private const uint V6DestinationOffset = 24;
    private const uint DestinationPortOffset = 2;

    /// <summary>The offset from the UDP header of the byte with QR, the opcode, AA, TC and RD.</summary>
    private const uint DnsFlagsOffset = 10;

    /// <summary>The zone's chain sees every packet, and not only the first of a connection.</summary>
    private static readonly NftRule SkipOtherProtocols = new RuleBuilder()
        .MetaNot(NFT_META_L4PROTO, (byte)PortProtocol.Udp)
        .Accept();

    public static void Create(ref NetlinkWriter writer, uint sequence, IReadOnlyList<CaptureRule> rules, bool hasZones)
    {
        writer.BeginTransaction(sequence);
        writer.BeginChange(NFT_MSG_NEWTABLE, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence, Name);
        writer.Number(NFTA_TABLE_FLAGS, NFT_TABLE_F_OWNER);
        writer.End();
        AddLeaseSet(ref writer, sequence);
        AddLease(ref writer, sequence);
        AddChain(ref writer, sequence, NatChain, "nat", NatPriority);
        foreach (var rule in rules)
            AddRule(ref writer, sequence, NatChain, rule);
        if (hasZones)
        {
            AddChain(ref writer, sequence, ZoneChain, "filter", ZonePriority);
            writer.BeginChange(NFT_MSG_NEWRULE, Nl.NLM_F_CREATE | Nl.NLM_F_APPEND, sequence, Name);
            writer.Text(NFTA_RULE_CHAIN, ZoneChain);
            writer.Bytes(NFTA_RULE_EXPRESSIONS | Nl.NLA_F_NESTED, SkipOtherProtocols.Expressions);
            writer.End();
            foreach (var rule in rules.Where(r => r.Protocol == PortProtocol.Udp))
                AddRule(ref writer, sequence, ZoneChain, rule);
        }

        writer.EndTransaction(sequence);
    }

    /// <summary>Replaces the lease, because older kernels cannot extend an element's timeout.</summary>
    public static void Renew(ref NetlinkWriter writer, uint sequence)
    {
        writer.BeginTransaction(sequence);
        writer.BeginChange(NFT_MSG_DELSETELEM, 0, sequence, Name);
        writer.Text(NFTA_SET_ELEM_LIST_SET, LeaseSet);
        writer.End();
        AddLease(ref writer, sequence);
        writer.EndTransaction(sequence);
    }

    public static void Delete(ref NetlinkWriter writer, uint sequence)
    {
        writer.BeginTransaction(sequence);
        writer.BeginChange(NFT_MSG_DELTABLE, 0, sequence, Name);
        writer.End();
        writer.EndTransaction(sequence);
    }

    private static void AddLeaseSet(ref NetlinkWriter writer, uint sequence)
    {
        writer.BeginChange(NFT_MSG_NEWSET, Nl.NLM_F_CREATE, sequence, Name);
        writer.Text(NFTA_SET_NAME, LeaseSet);
        writer.Number(NFTA_SET_FLAGS, NFT_SET_TIMEOUT);
        writer.Number(NFTA_SET_KEY_TYPE, PortType);
        writer.Number(NFTA_SET_KEY_LEN, sizeof(ushort));
        writer.Number(NFTA_SET_ID, 1);
        writer.End();
    }

    private static void AddLease(ref NetlinkWriter writer, uint sequence)
    {
        writer.BeginChange(NFT_MSG_NEWSETELEM, Nl.NLM_F_CREATE, sequence, Name);
        writer.Text(NFTA_SET_ELEM_LIST_SET, LeaseSet);
        var elements = writer.Open(NFTA_SET_ELEM_LIST_ELEMENTS);
        var element = writer.Open(NFTA_LIST_ELEM);
        writer.Data(NFTA_SET_ELEM_KEY, [0, (byte)DnsCapture.Port]);
        writer.Struct(NFTA_SET_ELEM_TIMEOUT, BinaryPrimitives.ReverseEndianness(LeaseMilliseconds));
        writer.Close(element);
        writer.Close(elements);
        writer.End();
    }

    private static void AddChain(ref NetlinkWriter writer, uint sequence, string chain, string type, int priority)
    {
        writer.BeginChange(NFT_MSG_NEWCHAIN, Nl.NLM_F_CREATE, sequence, Name);
        writer.Text(NFTA_CHAIN_NAME, chain);
        writer.Text(NFTA_CHAIN_TYPE, type);
        var hook = writer.Open(NFTA_CHAIN_HOOK);
        writer.Number(NFTA_HOOK_HOOKNUM, NF_INET_LOCAL_OUT);
        writer.Number(NFTA_HOOK_PRIORITY, unchecked((uint)priority));
        writer.Close(hook);
        writer.End();
    }

    private static void AddRule(ref NetlinkWriter writer, uint sequence, string chain, CaptureRule rule)
    {
        writer.BeginChange(NFT_MSG_NEWRULE, Nl.NLM_F_CREATE | Nl.NLM_F_APPEND, sequence, Name);
        writer.Text(NFTA_RULE_CHAIN, chain);
        var expressions = writer.Open(NFTA_RULE_EXPRESSIONS);
        writer.LoadMeta(NFT_META_L4PROTO);
        writer.Compare(NFT_CMP_EQ, [(byte)rule.Protocol]);
        writer.LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, DestinationPortOffset, sizeof(ushort));
        writer.Lookup(LeaseSet);
        writer.LoadMeta(NFT_META_MARK);
        writer.Compare(NFT_CMP_NEQ, BitConverter.GetBytes(ContainerSockets.RelayMark));
        MatchServer(ref writer, rule);
        if (chain == ZoneChain)
            writer.SetOriginalZone(rule.Listener.Port);
        else
            writer.Dnat(rule.Listener);
        writer.Close(expressions);
        writer.End();
    }

    private static void MatchServer(ref NetlinkWriter writer, CaptureRule rule)
    {
        var family = rule.Listener.Address.Family;
        var offset = family == IpFamily.V4 ? V4DestinationOffset : V6DestinationOffset;
        writer.LoadMeta(NFT_META_NFPROTO);
        writer.Compare(NFT_CMP_EQ, [(byte)family]);
        if (rule.Server is { } server)
        {
            writer.LoadPayload(NFT_PAYLOAD_NETWORK_HEADER, offset, server.BitWidth / 8);
            writer.Compare(NFT_CMP_EQ, server.ToIPAddress().GetAddressBytes());
            return;
        }

        if (family == IpFamily.V6)
        {
            // A socket for fe80::/10 is bound to a link, so it cannot be redirected to lo.
            writer.LoadPayload(NFT_PAYLOAD_NETWORK_HEADER, offset, 2);
            writer.Mask([0xff, 0xc0]);
            writer.Compare(NFT_CMP_NEQ, [0xfe, 0x80]);
        }

        if (rule.Protocol == PortProtocol.Udp)
        {
            writer.LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, DnsFlagsOffset, 1);
            writer.Mask([0xf9]); // QR, the opcode and RD
            writer.Compare(NFT_CMP_EQ, [0x01]);
        }
    }
}
