using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Netlink.Neighbours;

namespace IpvlanActors.Daemon.Health.Probes;

/// <summary>
/// Measures the path MTU to an on-link address with unfragmented ICMP echo requests of several sizes. The peer's kernel
/// replies, so the result does not depend on its daemon.
/// </summary>
internal static class PathProbe
{
    private const int Rounds = 3;
    private static readonly TimeSpan RoundTimeout = TimeSpan.FromMilliseconds(300);

    /// <summary>
    /// Common MTUs: jumbo frames, VXLAN over jumbo frames, Ethernet, PPPoE, tunnels over Ethernet and the IPv6 minimum.
    /// </summary>
    private static readonly int[] CommonMtus =
    [
        9000,
        8950,
        4000,
        1500,
        1492,
        1480,
        1450,
        1420,
        1400,
        1380,
        1280,
        576,
        100,
    ];

    /// <param name="mtu">The link's MTU, which is the largest size tried.</param>
    /// <returns>
    /// The size in bytes of the largest echoed packet, including the IP header, or 0 if there was no reply or the
    /// socket could not be opened.
    /// </returns>
    public static async Task<int> MeasureMtu(Ip address, LinkName link, int mtu)
    {
        try
        {
            using var socket = Open(address, link);
            int[] sizes = [.. CommonMtus.Where(s => s < mtu).Prepend(Math.Min(mtu, EchoRequest.MaxPacket))];
            return sizes[0] < mtu ? 0 : await ProbeSizes(socket, sizes, address.IsV6);
        }
        catch (SocketException)
        {
            return 0; // not permitted, no route, link gone
        }
    }

    /// <summary>Pings with each packet size. Retries unanswered pings to tolerate ordinary packet loss.</summary>
    private static async Task<int> ProbeSizes(Socket socket, int[] sizes, bool isV6)
    {
        var id = BinaryPrimitives.ReadUInt16LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ushort)));
        // The sizes are in descending order, so a lower index is better.
        var (buffer, best) = (new byte[EchoRequest.MaxPacket], sizes.Length);
        for (var round = 0; round < Rounds && best > 0; round++)
        {
            for (var index = 0; index < best; index++)
                Send(socket, EchoRequest.CreatePacket(isV6, id, (ushort)index, sizes[index]));
            using var timeout = new CancellationTokenSource(RoundTimeout);
            while (best > 0 && await Receive(socket, buffer, timeout.Token) is { } length)
            {
                if (EchoRequest.IsReply(buffer.AsSpan(0, length), isV6, id, out var index) && index < best)
                    best = index;
            }
        }

        return best < sizes.Length ? sizes[best] : 0;
    }

    private static void Send(Socket socket, byte[] packet)
    {
        try
        {
            socket.Send(packet);
        }
        catch (SocketException)
        {
            // The packet is too large for the link or the host is unreachable. Treat it as lost.
        }
    }

    private static async Task<int?> Receive(Socket socket, byte[] buffer, CancellationToken timeout)
    {
        try
        {
            return await socket.ReceiveAsync(buffer, timeout);
        }
        catch (SocketException)
        {
            return 0; // An ICMP error for one of the probes.
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>
    /// Opens a raw socket connected to the address and bound to the link. It never fragments and ignores the kernel's
    /// cached path MTU.
    /// </summary>
    private static Socket Open(Ip address, LinkName link)
    {
        const int SolSocket = 1;
        const int SoBindToDevice = 25;
        const int IpProtocol = 0;
        const int IpMtuDiscover = 10;
        const int Ipv6Protocol = 41;
        const int Ipv6MtuDiscover = 23;
        const int DoNotFragmentAndProbe = 3; // IP_PMTUDISC_PROBE, IPV6_PMTUDISC_PROBE
        var family = address.IsV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        var socket = new Socket(family, SocketType.Raw, address.IsV6 ? ProtocolType.IcmpV6 : ProtocolType.Icmp);
        try
        {
            var (level, option) = address.IsV6 ? (Ipv6Protocol, Ipv6MtuDiscover) : (IpProtocol, IpMtuDiscover);
            socket.SetRawSocketOption(level, option, BitConverter.GetBytes(DoNotFragmentAndProbe));
            socket.SetRawSocketOption(SolSocket, SoBindToDevice, Encoding.ASCII.GetBytes(link.Value));
            socket.Connect(
                new IPEndPoint(
                    IPAddress.Parse(address is { IsV6: true, IsLinkLocal: true } ? $"{address}%{link}" : $"{address}"),
                    0
                )
            );
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
