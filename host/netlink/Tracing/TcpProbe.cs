using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>Tests whether a TCP port accepts connections.</summary>
internal static class TcpProbe
{
    /// <summary>Long enough for one retransmitted SYN.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>Opens a TCP socket in the calling thread's namespace.</summary>
    public static Socket Open(Ip source) =>
        new(
            source.IsV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork,
            SocketType.Stream,
            ProtocolType.Tcp
        )
        {
            Blocking = false,
        };

    /// <summary>Attempts a TCP connection, and sends no data.</summary>
    public static PortState Connect(Socket socket, Ip source, IPEndPoint peer)
    {
        SocketError result;
        try
        {
            socket.Bind(new IPEndPoint(source.ToIPAddress(), 0));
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
}
