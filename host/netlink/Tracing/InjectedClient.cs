using System.Diagnostics;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Occupancy;
using static System.Buffers.Binary.BinaryPrimitives;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>
/// Begins a TCP handshake as another machine would. The <see cref="Hairpin"/> delivers any frame from the NAT link to
/// the parent's ingress. The server's reply leaves the host, and the handshake is then reset.
/// </summary>
internal static class InjectedClient
{
    private const byte Tcp = 6;
    private const byte Syn = 2;
    private const byte Reset = 4;
    private const int EthernetLength = 14;
    private const int TcpLength = 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public static PortState Connect(ObservedLink parent, int natLink, SocketEnd client, SocketEnd server)
    {
        var tcp = (uint)(EthernetLength + GetHeaderLength(client.Address));
        sock_filter[] filter =
        [
            Bpf.LoadHalfWord(tcp),
            Bpf.SkipUnless(server.Port, 3),
            Bpf.LoadHalfWord(tcp + 2),
            Bpf.SkipUnless(client.Port, 1),
            Bpf.Return(tcp + TcpLength),
            Bpf.Return(0),
        ];
        using var replies = PacketSocket.OpenFiltered(parent.Index, ETH_P_ALL, filter);
        using var sender = PacketSocket.OpenFiltered(natLink, GetEtherType(client.Address), [Bpf.Return(0)]);
        var (mac, reply) = (MacAddresses.ToBytes(parent.Mac), new byte[tcp + TcpLength]);
        sender.Send(CreateFrame(mac, client, server, Syn));
        for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < TcpProbe.ConnectTimeout; )
        {
            if (replies.Receive(reply, out var isOutgoing) == reply.Length && isOutgoing)
            {
                if ((reply[tcp + 13] & Syn) == 0)
                    return PortState.Refused;
                sender.Send(CreateFrame(mac, client, server, Reset));
                return PortState.Open;
            }

            replies.Wait(PollInterval);
        }

        return PortState.NoResponse;
    }

    private static int GetHeaderLength(Ip address) => address.IsV4 ? 20 : 40;

    private static ushort GetEtherType(Ip address) => address.IsV4 ? ETH_P_IP : ETH_P_IPV6;

    private static byte[] CreateFrame(byte[] mac, SocketEnd from, SocketEnd to, byte flag)
    {
        byte[] addresses = [.. RuleBuilder.ToBytes(from.Address), .. RuleBuilder.ToBytes(to.Address)];
        byte[] ip = from.Address.IsV4
            ? [0x45, TcpProbe.Dscp << 2, 0, 20 + TcpLength, 0, 0, 0, 0, 64, Tcp, 0, 0, .. addresses]
            : [0x60, TcpProbe.Dscp << 6, 0, 0, 0, TcpLength, Tcp, 64, .. addresses];
        if (from.Address.IsV4)
            WriteUInt16BigEndian(ip.AsSpan(10), InternetChecksum.Compute(ip));

        // After the ports: the sequence number, the acknowledgement, the header's length, the flags and the window.
        byte[] tcp = [0, 0, 0, 0, 0, 0, 0, (byte)(flag == Syn ? 1 : 2), 0, 0, 0, 0, 0x50, flag, 16, 0, 0, 0, 0, 0];
        WriteUInt16BigEndian(tcp, from.Port);
        WriteUInt16BigEndian(tcp.AsSpan(2), to.Port);
        WriteUInt16BigEndian(tcp.AsSpan(16), InternetChecksum.Compute([.. addresses, .. tcp], Tcp + TcpLength));
        var type = GetEtherType(from.Address);
        return [.. mac, .. mac, (byte)(type >> 8), (byte)type, .. ip, .. tcp];
    }
}
