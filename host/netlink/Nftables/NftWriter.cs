using System.Buffers.Binary;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>
/// Encodes nftables transactions and expressions. Expressions pass their value in register 1. Unlike rtnetlink,
/// nftables expects numbers in network byte order.
/// </summary>
internal static class NftWriter
{
    /// <summary>Begins a transaction. With one sequence number throughout, the first reply is the result.</summary>
    public static void BeginTransaction(this ref NetlinkWriter writer, uint sequence) =>
        writer.Delimiter(NFNL_MSG_BATCH_BEGIN, sequence);

    /// <summary>Has the last change acknowledged, because older kernels do not acknowledge the end.</summary>
    public static void EndTransaction(this ref NetlinkWriter writer, uint sequence)
    {
        writer.RequestAck();
        writer.Delimiter(NFNL_MSG_BATCH_END, sequence);
    }

    /// <summary>Begins a change to a table, or to an object in it.</summary>
    public static void BeginChange(
        this ref NetlinkWriter writer,
        ushort type,
        int flags,
        uint sequence,
        string table,
        byte family = NFPROTO_INET
    )
    {
        writer.Begin((ushort)((NFNL_SUBSYS_NFTABLES << 8) | type), (ushort)flags, sequence);
        writer.Header(new nfgenmsg { nfgen_family = family });
        writer.Text(Netfilter.NFTA_TABLE_NAME, table);
    }

    public static void Number(this ref NetlinkWriter writer, ushort type, uint value) =>
        writer.U32(type, BinaryPrimitives.ReverseEndianness(value));

    public static void Data(this ref NetlinkWriter writer, ushort type, scoped ReadOnlySpan<byte> value)
    {
        var data = writer.Open(type);
        writer.Bytes(NFTA_DATA_VALUE, value);
        writer.Close(data);
    }

    public static void LoadMeta(this ref NetlinkWriter writer, uint key, uint register = NFT_REG_1)
    {
        var expression = writer.OpenExpression("meta");
        writer.Number(NFTA_META_DREG, register);
        writer.Number(NFTA_META_KEY, key);
        writer.CloseExpression(expression);
    }

    public static void LoadPayload(
        this ref NetlinkWriter writer,
        uint header,
        uint offset,
        int length,
        uint register = NFT_REG_1
    )
    {
        var expression = writer.OpenExpression("payload");
        writer.Number(NFTA_PAYLOAD_DREG, register);
        writer.Number(NFTA_PAYLOAD_BASE, header);
        writer.Number(NFTA_PAYLOAD_OFFSET, offset);
        writer.Number(NFTA_PAYLOAD_LEN, (uint)length);
        writer.CloseExpression(expression);
    }

    public static void Mask(this ref NetlinkWriter writer, scoped ReadOnlySpan<byte> mask, byte[]? xor = null)
    {
        var expression = writer.OpenExpression("bitwise");
        writer.Number(NFTA_BITWISE_SREG, NFT_REG_1);
        writer.Number(NFTA_BITWISE_DREG, NFT_REG_1);
        writer.Number(NFTA_BITWISE_LEN, (uint)mask.Length);
        writer.Data(NFTA_BITWISE_MASK, mask);
        writer.Data(NFTA_BITWISE_XOR, xor ?? new byte[mask.Length]);
        writer.CloseExpression(expression);
    }

    public static void Compare(this ref NetlinkWriter writer, uint operation, scoped ReadOnlySpan<byte> value)
    {
        var expression = writer.OpenExpression("cmp");
        writer.Number(NFTA_CMP_SREG, NFT_REG_1);
        writer.Number(NFTA_CMP_OP, operation);
        writer.Data(NFTA_CMP_DATA, value);
        writer.CloseExpression(expression);
    }

    public static void LoadValue(this ref NetlinkWriter writer, uint register, scoped ReadOnlySpan<byte> value)
    {
        var expression = writer.OpenExpression("immediate");
        writer.Number(NFTA_IMMEDIATE_DREG, register);
        writer.Data(NFTA_IMMEDIATE_DATA, value);
        writer.CloseExpression(expression);
    }

    private static void Delimiter(this ref NetlinkWriter writer, ushort type, uint sequence)
    {
        writer.Begin(type, 0, sequence);
        writer.Header(new nfgenmsg { res_id = BinaryPrimitives.ReverseEndianness(NFNL_SUBSYS_NFTABLES) });
        writer.End();
    }

    public static (int Element, int Data) OpenExpression(this ref NetlinkWriter writer, string name)
    {
        var element = writer.Open(NFTA_LIST_ELEM);
        writer.Text(NFTA_EXPR_NAME, name);
        return (element, writer.Open(NFTA_EXPR_DATA));
    }

    public static void CloseExpression(this ref NetlinkWriter writer, (int Element, int Data) expression)
    {
        writer.Close(expression.Data);
        writer.Close(expression.Element);
    }
}
