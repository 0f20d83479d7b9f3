using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Routes;

/// <summary>Reads the IPv6 routes that the kernel and other programs have added to the main table.</summary>
internal static class ForeignRouteReader
{
    /// <summary>The size of struct rtnexthop: a 16-bit length, flags, a weight and the link index.</summary>
    private const int NextHopBytes = 8;

    /// <returns>One entry per next hop.</returns>
    public static IEnumerable<RouteReply> Read(NetlinkSocket socket) =>
        socket
            .Dump<List<RouteReply>>(
                "ip -6 route show",
                (ref writer, sequence) => RouteMessages.Dump(ref writer, sequence, IpFamily.V6, (0, 0, false)),
                TryParse
            )
            .SelectMany(hops => hops);

    public static bool IsForeign(in rtmsg header) =>
        header
            is {
                rtm_family: Rtnetlink.AF_INET6,
                rtm_table: Rtnetlink.RT_TABLE_MAIN,
                rtm_src_len: 0,
                rtm_protocol: not Ownership.RouteProtocol,
            };

    private static bool TryParse(NetlinkMessage message, out List<RouteReply> hops)
    {
        hops = null!;
        if (
            !message.TryReadHeader(out rtmsg header, out var attributes)
            || !IsForeign(header)
            || !RouteMessages.TryParse(message, out var reply)
        )
        {
            return false;
        }

        hops = [reply];
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == Rtnetlink.RTA_MULTIPATH)
                hops = ParseNextHops(attribute.Value, reply.Route);
        }

        return true;
    }

    private static List<RouteReply> ParseNextHops(ReadOnlySpan<byte> bytes, Route route)
    {
        var hops = new List<RouteReply>();
        while (MemoryMarshal.TryRead(bytes, out ushort length) && length >= NextHopBytes && length <= bytes.Length)
        {
            var hop = route with { OnLink = (bytes[2] & Rtnetlink.RTNH_F_ONLINK) != 0 };
            var attributes = new AttributeReader(bytes[NextHopBytes..length]);
            while (attributes.Next(out var attribute))
            {
                if (attribute.Type == Rtnetlink.RTA_GATEWAY)
                    hop = hop with { NextHop = attribute.Address };
            }

            hops.Add(new(hop, MemoryMarshal.Read<int>(bytes[4..])));
            bytes = bytes[length..];
        }

        return hops;
    }
}
