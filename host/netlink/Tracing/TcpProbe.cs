using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Tracing;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>Tests whether a TCP port accepts connections.</summary>
internal static class TcpProbe
{
    /// <summary>
    /// Marks each packet, so that network policy does not record the probe. RFC 2474 reserves this code point for local
    /// use.
    /// </summary>
    public const byte Dscp = 3;

    /// <summary>Long enough for one retransmitted SYN.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>Opens a TCP socket in the calling thread's namespace.</summary>
    public static Socket Open(Ip source)
    {
        var family = source.IsV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        var socket = new Socket(family, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
        var (level, option) = source.IsV6 ? (IPPROTO_IPV6, IPV6_TCLASS) : (IPPROTO_IP, IP_TOS);
        socket.SetRawSocketOption(level, option, BitConverter.GetBytes(Dscp << 2));
        return socket;
    }

    /// <summary>Returns the port by which hosts recognize a probe. It is below the ephemeral ports.</summary>
    public static ushort GetClientPort(ushort probeId) => (ushort)(20_000 + (probeId % 10_000));

    /// <summary>Attempts a TCP connection, and sends no data.</summary>
    /// <param name="port">The preferred client port, or 0 for any.</param>
    public static PortState Connect(Socket socket, Ip source, IPEndPoint peer, ushort port = 0)
    {
        SocketError result;
        try
        {
            Bind(socket, source.ToIPAddress(), port);
            socket.Connect(peer);
            result = SocketError.Success;
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            List<Socket> writable = [socket];
            List<Socket> failed = [socket];
            Socket.Select(null, writable, failed, ConnectTimeout);
            result =
                writable.Count + failed.Count == 0
                    ? SocketError.TimedOut
                    : (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        }
        catch (SocketException e)
        {
            result = e.SocketErrorCode;
        }

        return result switch
        {
            SocketError.Success or SocketError.ConnectionReset or SocketError.Shutdown => PortState.Open,
            SocketError.ConnectionRefused => PortState.Refused,
            _ => PortState.NoResponse,
        };
    }

    private static void Bind(Socket socket, IPAddress address, ushort port)
    {
        try
        {
            socket.Bind(new IPEndPoint(address, port));
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            socket.Bind(new IPEndPoint(address, 0)); // The probe works, but a rule that drops it stays unknown.
        }
    }
}
