using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.ServiceAddresses;

/// <summary>Looks for a server with sock_diag(7), whose cost does not depend on the number of connections.</summary>
internal static class ListeningSockets
{
    // NETLINK_SOCK_DIAG and SOCK_DIAG_BY_FAMILY
    private const int Protocol = 4;
    private const ushort ByFamily = 20;

    // TCP_LISTEN, and TCP_CLOSE for a UDP socket without a peer
    private const int Listening = 10;
    private const int Unconnected = 7;

    /// <summary>INET_DIAG_SKV6ONLY.</summary>
    private const ushort V6Only = 11;

    /// <summary>Returns the sockets of the calling thread's namespace that serve other machines on a port.</summary>
    /// <param name="family">The clients' family. An IPv6 socket on all addresses can serve both.</param>
    public static ImmutableArray<Listener> Find(IpFamily family, ushort port) =>
        [
            .. from protocol in new[] { PortProtocol.Tcp, PortProtocol.Udp }
            from socket in Read(family, protocol, port)
            let address = socket.Address
            where !address.IsLoopback
            where address.Family == family || (address is { IsV6: true, IsUnspecified: true } && !socket.IsV6Only)
            select new Listener(protocol, address),
        ];

    private static List<Bound> Read(IpFamily family, PortProtocol protocol, ushort port)
    {
        try
        {
            using var socket = NetlinkSocket.Open(protocol: Protocol);
            return [.. new[] { family, IpFamily.V6 }.Distinct().SelectMany(f => Dump(socket, f, protocol, port))];
        }
        catch (NetlinkException)
        {
            // The kernel lacks tcp_diag or udp_diag, and /proc does not show IPV6_V6ONLY.
            return ProcSockets
                .ReadListeners()
                .FindAll(l => l.Protocol == protocol && l.Local.Port == port)
                .ConvertAll(l => new Bound(l.Local.Address, IsV6Only: false));
        }
    }

    private static List<Bound> Dump(NetlinkSocket socket, IpFamily family, PortProtocol protocol, ushort port) =>
        socket.Dump<Bound>(
            "ss --listening",
            (ref writer, sequence) =>
            {
                writer.Begin(ByFamily, Nl.NLM_F_DUMP, sequence);
                writer.Header(
                    new Request
                    {
                        Family = (byte)family,
                        Protocol = (byte)protocol,
                        States = 1u << (protocol == PortProtocol.Tcp ? Listening : Unconnected),
                        Port = BinaryPrimitives.ReverseEndianness(port),
                    }
                );
                writer.End();
            },
            TryParse
        );

    private static bool TryParse(NetlinkMessage message, out Bound bound)
    {
        bound = default;
        if (message.Type != ByFamily || !message.TryReadHeader(out Reply reply, out var attributes))
            return false;
        ReadOnlySpan<ulong> words = [reply.AddressStart, reply.AddressEnd];
        var bytes = MemoryMarshal.AsBytes(words);
        var isMapped = bytes is [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, ..];
        var address = Ip.FromNetworkBytes(
            reply.Family == (byte)IpFamily.V4 ? bytes[..4]
            : isMapped ? bytes[12..]
            : bytes
        );
        var isV6Only = false;
        while (attributes.Next(out var attribute))
            isV6Only |= attribute is { Type: V6Only, Value: [not 0] };
        bound = new(address, isV6Only);
        return true;
    }

    private readonly record struct Bound(Ip Address, bool IsV6Only);

    /// <summary>struct inet_diag_req_v2.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 56)]
    private struct Request
    {
        [FieldOffset(0)]
        public byte Family;

        [FieldOffset(1)]
        public byte Protocol;

        [FieldOffset(4)]
        public uint States;

        [FieldOffset(8)]
        public ushort Port;
    }

    /// <summary>struct inet_diag_msg.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 72)]
    private readonly struct Reply
    {
        [FieldOffset(0)]
        public readonly byte Family;

        [FieldOffset(8)]
        public readonly ulong AddressStart;

        [FieldOffset(16)]
        public readonly ulong AddressEnd;
    }
}
