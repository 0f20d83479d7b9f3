using System.Globalization;
using IpvlanActors.Netlink.Policy;
using Microsoft.Win32.SafeHandles;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>An encoded rule.</summary>
/// <param name="Digest">
/// A hash of the expressions. It is stored as the rule's comment, to compare installed rules.
/// </param>
/// <param name="Expressions">Empty for a rule that was read from the kernel.</param>
internal sealed record NftRule(string Digest, byte[] Expressions)
{
    /// <summary>A program that the rule runs, and the place for its descriptor, which the digest must omit.</summary>
    public (NftFilterProgram Program, int Offset)? Filter { get; init; }

    public byte[] Encode()
    {
        if (Filter is not var (program, offset))
            return Expressions;
        byte[] bytes = [.. Expressions];
        BitConverter.TryWriteBytes(bytes.AsSpan(offset), BpfCalls.GetNumber(program.File));
        return bytes;
    }
}

/// <summary>A loaded BPF socket filter.</summary>
/// <param name="Description">Equal texts must mean programs that do the same.</param>
internal sealed record NftFilterProgram(string Description, SafeFileHandle File);

internal enum AddressField
{
    Source,
    Destination,

    /// <summary>The address from which the connection was opened, before any source NAT.</summary>
    Client,
}

/// <summary>
/// Encodes rules one at a time. Matches return the builder, and a statement returns the finished rule.
/// </summary>
internal sealed class RuleBuilder
{
    public const uint SourcePort = 0;
    public const uint DestinationPort = 2;

    private const int NameLength = 16;

    private readonly byte[] _buffer = new byte[2048];
    private int _length;
    private (NftFilterProgram, int)? _filter;

    private delegate void Write(ref NetlinkWriter writer);

    public RuleBuilder Meta(uint key, params byte[] value) =>
        Add((ref w) => w.LoadMeta(key)).Compare(NFT_CMP_EQ, value);

    public RuleBuilder MetaNot(uint key, params byte[] value) =>
        Add((ref w) => w.LoadMeta(key)).Compare(NFT_CMP_NEQ, value);

    public RuleBuilder Family(IpFamily family) => Meta(NFT_META_NFPROTO, (byte)family);

    public RuleBuilder Link(uint key, LinkName link, bool isNegated = false)
    {
        var name = new byte[NameLength];
        System.Text.Encoding.UTF8.GetBytes(link.Value, name);
        return isNegated ? MetaNot(key, name) : Meta(key, name);
    }

    public RuleBuilder Payload(uint header, uint offset, params byte[] value) =>
        Add((ref w) => w.LoadPayload(header, offset, value.Length)).Compare(NFT_CMP_EQ, value);

    /// <summary>Compares some of the bits at an offset in a header.</summary>
    public RuleBuilder Bits(uint header, uint offset, byte[] mask, byte[] value, bool isNegated = false) =>
        Add((ref w) => w.LoadPayload(header, offset, mask.Length))
            .Add((ref w) => w.Mask(mask))
            .Compare(isNegated ? NFT_CMP_NEQ : NFT_CMP_EQ, value);

    /// <summary>Matches if the packet's source or destination is an address of this namespace.</summary>
    public RuleBuilder IsLocal(AddressField field, bool isNegated = false) =>
        Expression("fib", (ref w) =>
            {
                w.Number(NFTA_FIB_DREG, NFT_REG_1);
                w.Number(NFTA_FIB_RESULT, NFT_FIB_RESULT_ADDRTYPE);
                w.Number(NFTA_FIB_FLAGS, field == AddressField.Source ? NFTA_FIB_F_SADDR : NFTA_FIB_F_DADDR);
            })
            .Compare(isNegated ? NFT_CMP_NEQ : NFT_CMP_EQ, BitConverter.GetBytes(RTN_LOCAL));

    /// <summary>Matches if the route to the packet's source does not use the link on which it arrived.</summary>
    public RuleBuilder FailsReversePath() =>
        Expression("fib", (ref w) =>
            {
                w.Number(NFTA_FIB_DREG, NFT_REG_1);
                w.Number(NFTA_FIB_RESULT, NFT_FIB_RESULT_OIF);
                w.Number(NFTA_FIB_FLAGS, NFTA_FIB_F_SADDR | NFTA_FIB_F_IIF);
            })
            .Compare(NFT_CMP_EQ, new byte[sizeof(int)]);

    /// <summary>Matches if the route to the destination uses a link whose name starts with the prefix.</summary>
    public RuleBuilder IsRoutedTo(byte[] prefix) =>
        Expression("fib", (ref w) =>
            {
                w.Number(NFTA_FIB_DREG, NFT_REG_1);
                w.Number(NFTA_FIB_RESULT, NFT_FIB_RESULT_OIFNAME);
                w.Number(NFTA_FIB_FLAGS, NFTA_FIB_F_DADDR);
            })
            .Compare(NFT_CMP_EQ, prefix);

    public RuleBuilder HasPacketMark(uint bits) =>
        Add((ref w) => w.LoadMeta(NFT_META_MARK))
            .Add((ref w) => w.Mask(BitConverter.GetBytes(bits)))
            .Compare(NFT_CMP_NEQ, new byte[sizeof(uint)]);

    public RuleBuilder Dscp(IpFamily family, byte value)
    {
        // The six bits follow the version and, in IPv4, the header length.
        var shift = family == IpFamily.V4 ? 2 : 6;
        return Bits(NFT_PAYLOAD_NETWORK_HEADER, 0, Place(0x3f), Place(value));

        byte[] Place(int bits) => [(byte)((bits << shift) >> 8), (byte)(bits << shift)];
    }

    public RuleBuilder Compare(uint operation, params byte[] value) => Add((ref w) => w.Compare(operation, value));

    /// <summary>Matches an address at an offset in a header.</summary>
    public RuleBuilder Address(uint offset, Prefix prefix, uint header = NFT_PAYLOAD_NETWORK_HEADER)
    {
        if (prefix.IsDefault)
            return this;
        Add((ref w) => w.LoadPayload(header, offset, prefix.First.BitWidth / 8));
        return ComparePrefix(prefix);
    }

    public RuleBuilder Address(Prefix prefix, bool isSource) =>
        Family(prefix.Family).Address(GetOffset(prefix.Family, isSource), prefix);

    /// <summary>Compares an address. The rule must match its family, as for the lookups below.</summary>
    public RuleBuilder Address(AddressField field, AddressRange range, bool isNegated = false)
    {
        if (!isNegated && range == AddressRange.FromPrefix(Prefix.Create(Ip.FromBits(0, 0, range.First.Family), 0)))
            return this;
        Load(NFT_REG32_00, range.First.Family, field);
        return CompareRange(ToBytes(range.First), ToBytes(range.Last), isNegated);
    }

    /// <summary>Matches a protocol and the port at an offset.</summary>
    public RuleBuilder Service(PortRange ports, uint port)
    {
        if (ports.Protocol != 0)
            Meta(NFT_META_L4PROTO, ports.Protocol);
        return ports.IsWhole
            ? this
            : Add((ref w) => w.LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, port, sizeof(ushort)))
                .CompareRange(Encode(ports.First), Encode(ports.Last), isNegated: false);

        static byte[] Encode(ushort number) => [(byte)(number >> 8), (byte)number];
    }

    public RuleBuilder Icmp6Types(byte first, byte last) =>
        Meta(NFT_META_L4PROTO, PortRange.Icmp6)
            .Add((ref w) => w.LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1))
            .CompareRange([first], [last], isNegated: false);

    public RuleBuilder HasMark(uint mark) =>
        LoadConntrack(NFT_CT_MARK).Compare(NFT_CMP_EQ, BitConverter.GetBytes(mark));

    /// <summary>Matches if a conntrack status or mark has none of the bits.</summary>
    public RuleBuilder LacksBits(uint key, uint bits) =>
        LoadConntrack(key).Add((ref w) => w.Mask(BitConverter.GetBytes(bits))).Compare(NFT_CMP_EQ, new byte[4]);

    /// <summary>Matches if a conntrack state or status has one of the bits.</summary>
    public RuleBuilder HasBits(uint key, uint bits) =>
        LoadConntrack(key).Add((ref w) => w.Mask(BitConverter.GetBytes(bits))).Compare(NFT_CMP_NEQ, new byte[4]);

    /// <summary>Loading a rule with this match makes the namespace count the bytes of its connections.</summary>
    public RuleBuilder HasBytes() => LoadConntrack(NFT_CT_BYTES).Compare(NFT_CMP_NEQ, new byte[8]);

    /// <summary>Matches a direction of a tracked connection. An invalid packet has neither.</summary>
    public RuleBuilder Direction(byte direction) => LoadConntrack(NFT_CT_DIRECTION).Compare(NFT_CMP_EQ, direction);

    public RuleBuilder AddressIn(IpFamily family, AddressField field, string set, bool isNegated = false)
    {
        Load(NFT_REG32_00, family, field);
        return Lookup(set, isNegated);
    }

    /// <summary>Matches if a program does, by way of xt_bpf. A rule can have only one.</summary>
    public RuleBuilder Runs(NftFilterProgram program)
    {
        // struct xt_bpf_info_v1: the mode, the descriptor at offset 4, and at 8 a path that this mode ignores.
        const byte DescriptorMode = 2;
        var info = new byte[528];
        info[0] = DescriptorMode;
        System.Text.Encoding.ASCII.GetBytes(program.Description, info.AsSpan(8));
        Expression("match", (ref w) =>
        {
            w.Text(NFTA_MATCH_NAME, "bpf");
            w.Number(NFTA_MATCH_REV, 1);
            w.Bytes(NFTA_MATCH_INFO, info);
        });
        _filter = (program, _length - info.Length + 4);
        return this;
    }

    /// <summary>Drops a rule that could not be finished.</summary>
    public void Clear() => (_length, _filter) = (0, null);

    /// <summary>Looks up <c>ADDRESS . ADDRESS</c> in a set.</summary>
    public RuleBuilder PairIn(IpFamily family, AddressField first, AddressField second, string set)
    {
        Load(Load(NFT_REG32_00, family, first), family, second);
        return Lookup(set, isNegated: false);
    }

    /// <summary>Looks up <c>PROTOCOL . PORT</c> in a set.</summary>
    public RuleBuilder ServiceIn(uint port, string set) =>
        LoadService(NFT_REG32_00, port).Lookup(set, isNegated: false);

    public RuleBuilder PortIn(byte protocol, uint port, string set) =>
        Meta(NFT_META_L4PROTO, protocol)
            .Add((ref w) => w.LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, port, sizeof(ushort), NFT_REG32_00))
            .Lookup(set, isNegated: false);

    /// <summary>Looks up <c>ADDRESS . PROTOCOL . PORT</c> in a set.</summary>
    public RuleBuilder Flow(IpFamily family, AddressField field, uint port, string set) =>
        LoadService(Load(NFT_REG32_00, family, field), port).Lookup(set, isNegated: false);

    /// <summary>Counts the packet under some of its fields in a set. The rule ends here if the set is full.</summary>
    /// <param name="usesClient">
    /// Whether the source is <see cref="AddressField.Client"/> instead of the packet's.
    /// </param>
    public RuleBuilder Record(IpFamily family, RecordFields fields, uint port, string set, bool usesClient)
    {
        var next = NFT_REG32_00;
        if (fields.HasFlag(RecordFields.Source))
            next = usesClient ? LoadClient(next, family) : LoadAddress(next, family, isSource: true);
        if (fields.HasFlag(RecordFields.Destination))
            next = LoadAddress(next, family, isSource: false);
        if (fields.HasFlag(RecordFields.Port))
            LoadService(next, port);
        else if (fields.HasFlag(RecordFields.Protocol))
            Add((ref w) => w.LoadMeta(NFT_META_L4PROTO, next));
        return Expression("dynset", (ref w) =>
        {
            w.Text(NFTA_DYNSET_SET_NAME, set);
            w.Number(NFTA_DYNSET_OP, NFT_DYNSET_OP_UPDATE);
            w.Number(NFTA_DYNSET_SREG_KEY, NFT_REG32_00);
            var counter = w.Open(NFTA_DYNSET_EXPR);
            w.Text(NFTA_EXPR_NAME, "counter");
            w.Close(w.Open(NFTA_EXPR_DATA));
            w.Close(counter);
        });
    }

    /// <summary>Takes the verdict that a map has for the packet's address.</summary>
    public NftRule Dispatch(IpFamily family, bool isSource, string map)
    {
        Family(family).LoadAddress(NFT_REG32_00, family, isSource);
        return Expression("lookup", (ref w) =>
            {
                w.Text(NFTA_LOOKUP_SET, map);
                w.Number(NFTA_LOOKUP_SREG, NFT_REG32_00);
                w.Number(NFTA_LOOKUP_DREG, NFT_REG_VERDICT);
            })
            .Finish();
    }

    /// <summary>Sends the frame through another link instead, or drops it if that link does not exist.</summary>
    /// <param name="hidesLink">
    /// Whether to encode the index as a random number with one possible value. nft lists a constant as the link's name,
    /// and cannot load that listing while the link is missing.
    /// </param>
    public NftRule Forward(int link, bool hidesLink)
    {
        if (hidesLink)
        {
            Expression("numgen", (ref w) =>
            {
                w.Number(NFTA_NG_DREG, NFT_REG_1);
                w.Number(NFTA_NG_MODULUS, 1);
                w.Number(NFTA_NG_TYPE, NFT_NG_RANDOM);
                w.Number(NFTA_NG_OFFSET, (uint)link);
            });
        }
        else
        {
            Add((ref w) => w.LoadValue(NFT_REG_1, BitConverter.GetBytes(link)));
        }

        return Expression("fwd", (ref w) => w.Number(NFTA_FWD_SREG_DEV, NFT_REG_1)).Finish();
    }

    public NftRule SetMark(uint mark) =>
        Add((ref w) => w.LoadValue(NFT_REG_1, BitConverter.GetBytes(mark)))
            .Expression("ct", (ref w) =>
            {
                w.Number(NFTA_CT_KEY, NFT_CT_MARK);
                w.Number(NFTA_CT_SREG, NFT_REG_1);
            })
            .Finish();

    /// <summary>Sets bits in the packet's mark, and keeps the others.</summary>
    public NftRule AddPacketMark(uint bits) =>
        Add((ref w) => w.LoadMeta(NFT_META_MARK))
            .Add((ref w) => w.Mask(BitConverter.GetBytes(~bits), xor: BitConverter.GetBytes(bits)))
            .StoreMeta(NFT_META_MARK);

    public NftRule ClearPacketMark() =>
        Add((ref w) => w.LoadValue(NFT_REG_1, new byte[sizeof(uint)])).StoreMeta(NFT_META_MARK);

    public NftRule SetPacketType(byte type) =>
        Add((ref w) => w.LoadValue(NFT_REG_1, [type])).StoreMeta(NFT_META_PKTTYPE);

    public NftRule Trace() => Add((ref w) => w.LoadValue(NFT_REG_1, [1])).StoreMeta(NFT_META_NFTRACE);

    public NftRule SetOriginalZone(ushort zone) =>
        Add((ref w) => w.LoadValue(NFT_REG_1, BitConverter.GetBytes(zone)))
            .Expression("ct", (ref w) =>
            {
                w.Number(NFTA_CT_KEY, NFT_CT_ZONE);
                w.Bytes(NFTA_CT_DIRECTION, [IP_CT_DIR_ORIGINAL]);
                w.Number(NFTA_CT_SREG, NFT_REG_1);
            })
            .Finish();

    /// <summary>Translates the destination. Port 0 keeps the packet's port.</summary>
    public NftRule Dnat(SocketEnd target)
    {
        Add((ref w) => w.LoadValue(NFT_REG_1, ToBytes(target.Address)));
        if (target.Port != 0)
            Add((ref w) => w.LoadValue(NFT_REG_2, [(byte)(target.Port >> 8), (byte)target.Port]));
        return Translate(NFT_NAT_DNAT, target.Address.Family, hasPort: target.Port != 0);
    }

    public NftRule Snat(Ip source) =>
        Add((ref w) => w.LoadValue(NFT_REG_1, ToBytes(source))).Translate(NFT_NAT_SNAT, source.Family, hasPort: false);

    /// <summary>Translates the source to itself, so that no later chain translates it.</summary>
    public NftRule KeepSource(IpFamily family)
    {
        LoadAddress(NFT_REG_1, family, isSource: true);
        return Translate(NFT_NAT_SNAT, family, hasPort: false);
    }

    /// <summary>Marks the packet as untracked, unless it belongs to a connection.</summary>
    public NftRule Untrack() => Expression("notrack", static (ref _) => { }).Finish();

    public NftRule Masquerade() => Expression("masq", static (ref _) => { }).Finish();

    /// <summary>Translates the destination to an address of the input link.</summary>
    public NftRule Redirect() => Expression("redir", static (ref _) => { }).Finish();

    public NftRule Accept() => Verdict(NF_ACCEPT);

    public NftRule Drop() => Verdict((int)NF_DROP);

    public NftRule Return() => Verdict(NFT_RETURN);

    public NftRule Goto(string chain) => Verdict(NFT_GOTO, chain);

    public NftRule Jump(string chain) => Verdict(NFT_JUMP, chain);

    public static uint GetOffset(IpFamily family, bool isSource) =>
        family == IpFamily.V4 ? (isSource ? 12u : 16u) : (isSource ? 8u : 24u);

    public static byte[] ToBytes(Ip address)
    {
        var bytes = new byte[address.BitWidth / 8];
        address.WriteNetworkBytes(bytes);
        return bytes;
    }

    public static void WriteVerdict(ref NetlinkWriter writer, ushort type, int code, string? chain)
    {
        var (data, verdict) = (writer.Open(type), writer.Open(NFTA_DATA_VERDICT));
        writer.Number(NFTA_VERDICT_CODE, unchecked((uint)code));
        if (chain is not null)
            writer.Text(NFTA_VERDICT_CHAIN, chain);
        writer.Close(verdict);
        writer.Close(data);
    }

    private NftRule Translate(uint type, IpFamily family, bool hasPort) =>
        Expression("nat", (ref w) =>
            {
                w.Number(NFTA_NAT_TYPE, type);
                w.Number(NFTA_NAT_FAMILY, (uint)family);
                w.Number(NFTA_NAT_REG_ADDR_MIN, NFT_REG_1);
                if (hasPort)
                    w.Number(NFTA_NAT_REG_PROTO_MIN, NFT_REG_2);
            })
            .Finish();

    private NftRule StoreMeta(uint key) =>
        Expression("meta", (ref w) =>
            {
                w.Number(NFTA_META_KEY, key);
                w.Number(NFTA_META_SREG, NFT_REG_1);
            })
            .Finish();

    private NftRule Verdict(int code, string? chain = null) =>
        Expression("immediate", (ref w) =>
            {
                w.Number(NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
                WriteVerdict(ref w, NFTA_IMMEDIATE_DATA, code, chain);
            })
            .Finish();

    private RuleBuilder ComparePrefix(Prefix prefix)
    {
        if (!prefix.IsSingle)
        {
            Add(
                (ref w) =>
                    w.Mask(ToBytes(Prefix.Create(prefix.Last.SetLowBits(prefix.First.BitWidth), prefix.Length).First))
            );
        }
        return Compare(NFT_CMP_EQ, ToBytes(prefix.First));
    }

    private RuleBuilder CompareRange(byte[] first, byte[] last, bool isNegated)
    {
        var operation = isNegated ? NFT_CMP_NEQ : NFT_CMP_EQ;
        return first.AsSpan().SequenceEqual(last) ? Compare(operation, first) : Expression("range", (ref w) =>
            {
                w.Number(NFTA_RANGE_SREG, NFT_REG_1);
                w.Number(NFTA_RANGE_OP, operation);
                w.Data(NFTA_RANGE_FROM_DATA, first);
                w.Data(NFTA_RANGE_TO_DATA, last);
            });
    }

    private RuleBuilder Lookup(string set, bool isNegated) => Expression("lookup", (ref w) =>
        {
            w.Text(NFTA_LOOKUP_SET, set);
            w.Number(NFTA_LOOKUP_SREG, NFT_REG32_00);
            w.Number(NFTA_LOOKUP_FLAGS, isNegated ? NFT_LOOKUP_F_INV : 0);
        });

    /// <inheritdoc cref="LoadAddress"/>
    private uint Load(uint register, IpFamily family, AddressField field) =>
        field == AddressField.Client
            ? LoadClient(register, family)
            : LoadAddress(register, family, isSource: field == AddressField.Source);

    /// <inheritdoc cref="LoadAddress"/>
    private uint LoadClient(uint register, IpFamily family)
    {
        Expression("ct", (ref w) =>
        {
            w.Number(NFTA_CT_DREG, register);
            w.Number(NFTA_CT_KEY, family == IpFamily.V4 ? NFT_CT_SRC_IP : NFT_CT_SRC_IP6);
            w.Bytes(NFTA_CT_DIRECTION, [IP_CT_DIR_ORIGINAL]);
        });
        return register + (uint)(family.BitWidth() / 32);
    }

    private RuleBuilder LoadConntrack(uint key) => Expression("ct", (ref w) =>
        {
            w.Number(NFTA_CT_DREG, NFT_REG_1);
            w.Number(NFTA_CT_KEY, key);
        });

    /// <returns>The next free register. Each holds four bytes.</returns>
    private uint LoadAddress(uint register, IpFamily family, bool isSource)
    {
        var length = family.BitWidth() / 8;
        Add((ref w) => w.LoadPayload(NFT_PAYLOAD_NETWORK_HEADER, GetOffset(family, isSource), length, register));
        return register + (uint)(length / 4);
    }

    private RuleBuilder LoadService(uint register, uint port) =>
        Add(
            (ref w) =>
            {
                w.LoadMeta(NFT_META_L4PROTO, register);
                w.LoadPayload(NFT_PAYLOAD_TRANSPORT_HEADER, port, sizeof(ushort), register + 1);
            }
        );

    private RuleBuilder Expression(string name, Write write) =>
        Add(
            (ref w) =>
            {
                var expression = w.OpenExpression(name);
                write(ref w);
                w.CloseExpression(expression);
            }
        );

    private RuleBuilder Add(Write write)
    {
        var writer = new NetlinkWriter(_buffer.AsSpan(_length));
        write(ref writer);
        _length += writer.Length;
        return this;
    }

    private NftRule Finish()
    {
        var (expressions, hash) = (_buffer[.._length], 14695981039346656037UL); // FNV-1a
        foreach (var value in expressions)
            hash = unchecked((hash ^ value) * 1099511628211UL);
        var rule = new NftRule(hash.ToString("x16", CultureInfo.InvariantCulture), expressions) { Filter = _filter };
        Clear();
        return rule;
    }
}
