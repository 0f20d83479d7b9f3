using System.Buffers.Binary;
using System.Globalization;
using IpvlanActors.Netlink.Nftables;
using static IpvlanActors.Netlink.Uapi.Netfilter;

namespace IpvlanActors.Netlink.Policy;

/// <summary>
/// Numbers the generations of a container's filters. An allowed connection gets the generation as the top byte of its
/// mark, and is not checked again until that changes. Generation 0 marks nothing. See actors/design/policy.md.
/// </summary>
internal sealed class ConnectionMarks
{
    public const uint Mask = 0xff000000;

    private const string ChainPrefix = "mark_";

    /// <summary>The first generation of the upper half.</summary>
    private const byte Half = 0x80;

    private bool _kernelHasMarks;

    public static uint GetMark(byte generation) => (uint)generation << 24;

    /// <summary>Returns the name of the chain that marks connections, which also records the generation.</summary>
    public static string GetChain(byte generation) => ChainPrefix + generation.ToString(CultureInfo.InvariantCulture);

    public static byte GetGeneration(NftTable? table)
    {
        var chain = table?.Chains.Keys.FirstOrDefault(name => name.StartsWith(ChainPrefix, StringComparison.Ordinal));
        return byte.TryParse(chain?[ChainPrefix.Length..], CultureInfo.InvariantCulture, out var number)
            ? number
            : (byte)0;
    }

    /// <summary>
    /// Returns a generation that no connection has. An idle connection can keep its mark for days, so the marks of each
    /// half are cleared before it is used again. Returns 0 if the kernel cannot do that.
    /// </summary>
    public byte GetNext(NetlinkSocket socket, byte current)
    {
        var next = current == byte.MaxValue ? (byte)1 : (byte)(current + 1);
        try
        {
            // Listing a namespace's connections visits those of all namespaces.
            if (next is 1 or Half && !(_kernelHasMarks && Conntrack.IsEmpty(socket)))
                Clear(socket, GetMark((byte)(next & Half)), ~Mask | GetMark(Half));
            _kernelHasMarks = true;
            return next;
        }
        catch (NetlinkException)
        {
            return 0;
        }
    }

    private static void Clear(NetlinkSocket socket, uint mark, uint mask)
    {
        var marked = socket.Dump<MarkedEntry>(
            "conntrack -L",
            (ref writer, sequence) =>
            {
                writer.Begin(IPCTNL_MSG_CT_GET, Nl.NLM_F_DUMP, sequence);
                writer.Header(default(nfgenmsg));
                writer.U32(CTA_MARK, BinaryPrimitives.ReverseEndianness(mark));
                writer.U32(CTA_MARK_MASK, BinaryPrimitives.ReverseEndianness(mask));
                writer.End();
            },
            TryParse
        );
        foreach (var entry in marked)
        {
            var failure = socket.Execute(
                (ref writer, sequence) =>
                {
                    writer.Begin(IPCTNL_MSG_CT_NEW, 0, sequence);
                    writer.Header(entry.Header);
                    writer.Bytes(CTA_TUPLE_ORIG | Nl.NLA_F_NESTED, entry.Tuple);
                    if (entry.Zone.Length > 0)
                        writer.Bytes(CTA_ZONE, entry.Zone);
                    writer.U32(CTA_MARK, 0);
                    writer.End();
                }
            );
            if (failure is { Errno: not Errno.ENOENT } error)
                throw new NetlinkException(error.ToFault("conntrack -U"));
        }
    }

    private static bool TryParse(NetlinkMessage message, out MarkedEntry entry)
    {
        entry = default;
        if (
            !message.TryReadHeader(out nfgenmsg header, out var attributes)
            || NftReader.Find(attributes, CTA_MARK).U32 == 0
        )
        {
            return false;
        }

        entry = new(
            header,
            NftReader.Find(attributes, CTA_TUPLE_ORIG).Value.ToArray(),
            NftReader.Find(attributes, CTA_ZONE).Value.ToArray()
        );
        return true;
    }

    private readonly record struct MarkedEntry(nfgenmsg Header, byte[] Tuple, byte[] Zone);
}
