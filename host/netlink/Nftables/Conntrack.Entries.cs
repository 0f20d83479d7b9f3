using System.Buffers.Binary;
using static IpvlanActors.Netlink.Uapi.Netfilter;

namespace IpvlanActors.Netlink.Nftables;

/// <param name="Original">The ends of the first packet.</param>
/// <param name="Responder">The source of replies, which differs from the server after destination NAT.</param>
/// <param name="Bytes">The bytes in both directions, or null if the entry is older than the accounting.</param>
internal readonly record struct ConntrackEntry(Connection Original, SocketEnd Responder, bool HasReply, long? Bytes);

/// <summary>Lists the entries with their counters.</summary>
internal static partial class Conntrack
{
    /// <exception cref="NetlinkException">The table cannot be read.</exception>
    public static List<ConntrackEntry> List(NetlinkSocket socket) =>
        socket.Dump<ConntrackEntry>("conntrack -L (module nf_conntrack_netlink)", Dump, TryRead);

    private static bool TryRead(NetlinkMessage message, out ConntrackEntry entry)
    {
        entry = default;
        if (
            !message.TryReadHeader(out nfgenmsg _, out var attributes)
            || ReadEnds(Find(attributes, CTA_TUPLE_ORIG)) is not { } original
            || ReadEnds(Find(attributes, CTA_TUPLE_REPLY)) is not { } reply
        )
        {
            return false;
        }

        var status = BinaryPrimitives.ReverseEndianness(Find(attributes, CTA_STATUS).U32);
        var bytes = ReadBytes(Find(attributes, CTA_COUNTERS_ORIG)) + ReadBytes(Find(attributes, CTA_COUNTERS_REPLY));
        entry = new(original, reply.Client, (status & IPS_SEEN_REPLY) != 0, bytes);
        return true;
    }

    private static Connection? ReadEnds(NetlinkAttribute tuple)
    {
        var port = Find(Find(tuple.Nested, CTA_TUPLE_PROTO).Nested, CTA_PROTO_SRC_PORT).U16;
        return ReadTuple(tuple) is { } t
            ? new(t.Protocol, new(t.Source, BinaryPrimitives.ReverseEndianness(port)), new(t.Destination, t.Port))
            : null;
    }

    private static long? ReadBytes(NetlinkAttribute counters) =>
        BinaryPrimitives.TryReadInt64BigEndian(Find(counters.Nested, CTA_COUNTERS_BYTES).Value, out var bytes)
            ? bytes
            : null;
}
