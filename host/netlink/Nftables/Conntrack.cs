using System.Buffers.Binary;
using IpvlanActors.Domain.Nat;
using static IpvlanActors.Netlink.Uapi.Netfilter;

namespace IpvlanActors.Netlink.Nftables;

internal readonly record struct Connection(PortProtocol Protocol, SocketEnd Client, SocketEnd Server);

/// <summary>Finds, creates and deletes entries of the kernel's connection tracking table.</summary>
internal static partial class Conntrack
{
    /// <summary>The kernel's default timeouts for established connections, in seconds.</summary>
    private const uint TcpTimeout = 432_000,
        UdpTimeout = 120;

    /// <summary>Returns whether the socket's namespace is known to have no entries.</summary>
    public static bool IsEmpty(NetlinkSocket socket) =>
        socket.Query(
            (ref writer, sequence) =>
            {
                writer.Begin(IPCTNL_MSG_CT_GET_STATS, 0, sequence);
                writer.Header(default(nfgenmsg));
                writer.End();
            },
            (NetlinkMessage message, out bool hasNone) =>
            {
                var isValid = message.TryReadHeader(out nfgenmsg _, out var attributes);
                hasNone = isValid && Find(attributes, CTA_STATS_GLOBAL_ENTRIES).Value is [0, 0, 0, 0];
                return isValid;
            },
            out var isEmpty
        )
            is null
        && isEmpty;

    /// <summary>Creates the entry of an established connection without NAT.</summary>
    /// <returns>EEXIST if there is an entry for it in either direction.</returns>
    public static NetlinkFailure? Create(NetlinkSocket socket, Connection connection) =>
        socket.Execute(
            (ref writer, sequence) =>
            {
                var (protocol, client, server) = connection;
                var isTcp = protocol == PortProtocol.Tcp;
                writer.Begin(IPCTNL_MSG_CT_NEW, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence);
                writer.Header(new nfgenmsg { nfgen_family = (byte)client.Address.Family });
                WriteTuple(ref writer, CTA_TUPLE_ORIG, protocol, client, server);
                WriteTuple(ref writer, CTA_TUPLE_REPLY, protocol, server, client);
                writer.U32(CTA_TIMEOUT, BinaryPrimitives.ReverseEndianness(isTcp ? TcpTimeout : UdpTimeout));
                writer.U32(
                    CTA_STATUS,
                    BinaryPrimitives.ReverseEndianness(IPS_CONFIRMED | IPS_SEEN_REPLY | IPS_ASSURED)
                );
                if (isTcp)
                {
                    // The window scale is unknown, so the sequence numbers cannot be checked.
                    ReadOnlySpan<byte> flagsAndMask = [IP_CT_TCP_FLAG_BE_LIBERAL, IP_CT_TCP_FLAG_BE_LIBERAL];
                    var (info, tcp) = (writer.Open(CTA_PROTOINFO), writer.Open(CTA_PROTOINFO_TCP));
                    writer.Bytes(CTA_PROTOINFO_TCP_STATE, [TCP_CONNTRACK_ESTABLISHED]);
                    writer.Bytes(CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, flagsAndMask);
                    writer.Bytes(CTA_PROTOINFO_TCP_FLAGS_REPLY, flagsAndMask);
                    writer.Close(tcp);
                    writer.Close(info);
                }

                writer.End();
            }
        );

    /// <summary>Restarts the timeout of a TCP connection's entry, if it exists.</summary>
    public static void Renew(NetlinkSocket socket, Connection connection) =>
        socket.Execute(
            (ref writer, sequence) =>
            {
                writer.Begin(IPCTNL_MSG_CT_NEW, 0, sequence);
                writer.Header(new nfgenmsg { nfgen_family = (byte)connection.Client.Address.Family });
                WriteTuple(ref writer, CTA_TUPLE_ORIG, connection.Protocol, connection.Client, connection.Server);
                writer.U32(CTA_TIMEOUT, BinaryPrimitives.ReverseEndianness(TcpTimeout));
                writer.End();
            }
        );

    /// <summary>Deletes the matching entries in the default zone. Entries that have expired are ignored.</summary>
    /// <exception cref="NetlinkException">The table cannot be read.</exception>
    public static void Delete(NetlinkConnection connection, Func<TrackedConnection, bool> matches)
    {
        using var socket = connection.RunInHost(NetlinkSocket.OpenNetfilter);
        var entries = socket.Dump(
            "conntrack -L (module nf_conntrack_netlink)",
            Dump,
            (NetlinkMessage message, out Entry entry) => TryParse(message, matches, out entry)
        );
        // One request at a time, because the errors of a whole batch could overflow the socket's buffer.
        foreach (var entry in entries)
        {
            socket.Execute(
                (ref writer, sequence) =>
                {
                    writer.Begin(IPCTNL_MSG_CT_DELETE, 0, sequence);
                    writer.Header(entry.Header);
                    writer.Bytes(CTA_TUPLE_ORIG | Nl.NLA_F_NESTED, entry.Key);
                    writer.End();
                }
            );
        }
    }

    /// <summary>Finds the original destination of a connection by the ends of its reply direction.</summary>
    /// <returns>ENOENT if there is no such connection.</returns>
    public static NetlinkFailure? FindByReply(
        NetlinkSocket socket,
        PortProtocol protocol,
        SocketEnd source,
        SocketEnd destination,
        out SocketEnd original
    ) =>
        socket.Query(
            (ref writer, sequence) =>
            {
                writer.Begin(IPCTNL_MSG_CT_GET, 0, sequence);
                writer.Header(new nfgenmsg { nfgen_family = (byte)source.Address.Family });
                WriteTuple(ref writer, CTA_TUPLE_REPLY, protocol, source, destination);
                writer.End();
            },
            TryParseDestination,
            out original
        );

    private static void WriteTuple(
        ref NetlinkWriter writer,
        ushort type,
        PortProtocol protocol,
        SocketEnd source,
        SocketEnd destination
    )
    {
        var tuple = writer.Open(type);
        var addresses = writer.Open(CTA_TUPLE_IP);
        writer.Address(source.Address.IsV4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, source.Address);
        writer.Address(source.Address.IsV4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, destination.Address);
        writer.Close(addresses);
        var ports = writer.Open(CTA_TUPLE_PROTO);
        writer.Bytes(CTA_PROTO_NUM, [(byte)protocol]);
        writer.U16(CTA_PROTO_SRC_PORT, BinaryPrimitives.ReverseEndianness(source.Port));
        writer.U16(CTA_PROTO_DST_PORT, BinaryPrimitives.ReverseEndianness(destination.Port));
        writer.Close(ports);
        writer.Close(tuple);
    }

    private static bool TryParseDestination(NetlinkMessage message, out SocketEnd destination)
    {
        destination = default;
        if (
            !message.TryReadHeader(out nfgenmsg _, out var attributes)
            || ReadTuple(Find(attributes, CTA_TUPLE_ORIG)) is not { } original
        )
        {
            return false;
        }

        destination = new(original.Destination, original.Port);
        return true;
    }

    private static void Dump(ref NetlinkWriter writer, uint sequence)
    {
        writer.Begin(IPCTNL_MSG_CT_GET, Nl.NLM_F_DUMP, sequence);
        writer.Header(default(nfgenmsg));
        writer.End();
    }

    private static bool TryParse(NetlinkMessage message, Func<TrackedConnection, bool> matches, out Entry entry)
    {
        entry = default;
        if (!message.TryReadHeader(out nfgenmsg header, out var attributes))
            return false;
        var original = Find(attributes, CTA_TUPLE_ORIG);
        var status = BinaryPrimitives.ReverseEndianness(Find(attributes, CTA_STATUS).U32);
        if (
            ReadTuple(original) is not { } first
            || ReadTuple(Find(attributes, CTA_TUPLE_REPLY)) is not { } reply
            || !matches(
                first with
                {
                    ReplySource = reply.Source,
                    ReplyDestination = reply.Destination,
                    HasReply = (status & IPS_SEEN_REPLY) != 0,
                }
            )
        )
        {
            return false;
        }

        entry = new(header, original.Value.ToArray());
        return true;
    }

    private static TrackedConnection? ReadTuple(NetlinkAttribute tuple)
    {
        var addresses = Find(tuple.Nested, CTA_TUPLE_IP).Nested;
        var protocol = Find(tuple.Nested, CTA_TUPLE_PROTO).Nested;
        Ip? source = Find(addresses, CTA_IP_V4_SRC).Address ?? Find(addresses, CTA_IP_V6_SRC).Address;
        Ip? destination = Find(addresses, CTA_IP_V4_DST).Address ?? Find(addresses, CTA_IP_V6_DST).Address;
        var port = BinaryPrimitives.ReverseEndianness(Find(protocol, CTA_PROTO_DST_PORT).U16);
        return source is not null && destination is not null && Find(protocol, CTA_PROTO_NUM).Value is [var number]
            ? new((PortProtocol)number, source.Value, destination.Value, port)
            : null;
    }

    /// <summary>Returns the attribute of a type, or an empty one.</summary>
    private static NetlinkAttribute Find(AttributeReader attributes, ushort type)
    {
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == type)
                return attribute;
        }

        return default;
    }

    /// <param name="Key">The encoded tuple of the original direction.</param>
    private readonly record struct Entry(nfgenmsg Header, byte[] Key);
}
