using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using IpvlanActors.Netlink.Neighbours;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>
/// A raw socket that pings one address. It never fragments and ignores the cached path MTU. It is not connected,
/// because a connected socket would not receive the errors that routers send.
/// </summary>
internal sealed class EchoSocket : IDisposable
{
    private const int SolSocket = 1;
    private const int SoBindToDevice = 25;

    /// <summary>IP_PMTUDISC_PROBE and IPV6_PMTUDISC_PROBE.</summary>
    private const int DoNotFragmentAndProbe = 3;

    private readonly Socket _socket;
    private readonly IPEndPoint _peer;
    private readonly bool _isV6;
    private readonly byte[] _buffer = new byte[EchoRequest.MaxPacket];

    /// <summary>Opens the socket in the calling thread's namespace.</summary>
    public EchoSocket(Ip peer)
    {
        (_peer, _isV6) = (ToEndPoint(peer, 0), peer.IsV6);
        _socket = new(_peer.AddressFamily, SocketType.Raw, _isV6 ? ProtocolType.IcmpV6 : ProtocolType.Icmp);
        var (level, option) = _isV6 ? (41, 23) : (0, 10); // IPV6_MTU_DISCOVER, IP_MTU_DISCOVER
        _socket.SetRawSocketOption(level, option, BitConverter.GetBytes(DoNotFragmentAndProbe));
        _socket.Blocking = false;
    }

    public static IPEndPoint ToEndPoint(Ip address, int port)
    {
        Span<byte> bytes = stackalloc byte[16];
        return new(new IPAddress(bytes[..address.WriteNetworkBytes(bytes)]), port);
    }

    public void Bind(Ip source) => _socket.Bind(ToEndPoint(source, 0));

    public void Bind(LinkName link) =>
        _socket.SetRawSocketOption(SolSocket, SoBindToDevice, Encoding.UTF8.GetBytes(link.Value));

    /// <param name="size">The packet size including the IP header.</param>
    /// <returns>The kernel's reason for not sending the request, or null if it was sent.</returns>
    public string? Send(ushort id, ushort sequence, int size)
    {
        try
        {
            _socket.SendTo(EchoRequest.CreatePacket(_isV6, id, sequence, size), _peer);
            return null;
        }
        catch (SocketException e)
        {
            // IPv6 returns ENOBUFS if a filter or queue below the container's IP layer drops the packet.
            return e.SocketErrorCode == SocketError.NoBufferSpaceAvailable ? null : e.Message;
        }
    }

    /// <summary>Yields the responses to requests with this ID, and their senders, until the timeout.</summary>
    public IEnumerable<(EchoResponse Response, IPAddress Sender)> Receive(ushort id, TimeSpan timeout)
    {
        var started = Stopwatch.GetTimestamp();
        for (var left = timeout; left > TimeSpan.Zero; left = timeout - Stopwatch.GetElapsedTime(started))
        {
            if (_socket.Poll(left, SelectMode.SelectRead) && TryReceive(id) is { } received)
                yield return received;
        }
    }

    public void Dispose() => _socket.Dispose();

    private (EchoResponse, IPAddress)? TryReceive(ushort id)
    {
        try
        {
            EndPoint sender = new IPEndPoint(_peer.Address, 0);
            var length = _socket.ReceiveFrom(_buffer, ref sender);
            return EchoResponse.Parse(_buffer.AsSpan(0, length), _isV6, id) is { } response
                ? (response, ((IPEndPoint)sender).Address)
                : null;
        }
        catch (SocketException)
        {
            return null; // The packet had a bad checksum, or the socket reported a pending error.
        }
    }
}
