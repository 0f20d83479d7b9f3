using System.Net;
using System.Net.Sockets;
using System.Text;

namespace IpvlanActors.Netlink.Icmp;

/// <summary>A raw socket for ICMP echo requests. It never fragments and ignores the cached path MTU.</summary>
internal sealed class EchoSocket : IDisposable
{
    public const int MaxPacket = ushort.MaxValue;

    private const int SolSocket = 1;
    private const int SoBindToDevice = 25;

    /// <summary>IP_PMTUDISC_PROBE and IPV6_PMTUDISC_PROBE.</summary>
    private const int DoNotFragmentAndProbe = 3;

    private readonly Socket _socket;
    private readonly IPEndPoint _anySender;
    private readonly bool _isV6;
    private readonly byte[] _buffer = new byte[MaxPacket];

    /// <summary>Opens the socket in the calling thread's namespace.</summary>
    /// <exception cref="SocketException">The family is unavailable, or raw sockets are not permitted.</exception>
    public EchoSocket(IpFamily family)
    {
        _isV6 = family == IpFamily.V6;
        _anySender = new(_isV6 ? IPAddress.IPv6Any : IPAddress.Any, 0);
        _socket = new(_anySender.AddressFamily, SocketType.Raw, _isV6 ? ProtocolType.IcmpV6 : ProtocolType.Icmp);
        var (level, option) = _isV6 ? (41, 23) : (0, 10); // IPV6_MTU_DISCOVER, IP_MTU_DISCOVER
        _socket.SetRawSocketOption(level, option, BitConverter.GetBytes(DoNotFragmentAndProbe));
        _socket.Blocking = false;
    }

    public void Bind(Ip source) => _socket.Bind(new IPEndPoint(source.ToIPAddress(), 0));

    public void Bind(LinkName link) =>
        _socket.SetRawSocketOption(SolSocket, SoBindToDevice, Encoding.UTF8.GetBytes(link.Value));

    /// <summary>
    /// Limits the socket to the packets of one peer, which excludes the errors that routers send. Otherwise it receives
    /// a copy of every ICMP packet.
    /// </summary>
    public void Connect(Ip peer) => _socket.Connect(peer.ToIPAddress(), 0);

    /// <param name="size">The packet size including the IP header.</param>
    /// <returns>The kernel's reason for not sending the request, or null if it was sent.</returns>
    public string? Send(Ip peer, ushort id, ushort sequence, int size)
    {
        try
        {
            _socket.SendTo(IcmpEcho.CreateRequest(_isV6, id, sequence, size), new IPEndPoint(peer.ToIPAddress(), 0));
            return null;
        }
        catch (SocketException e)
        {
            // IPv6 returns ENOBUFS if a filter or queue below the container's IP layer drops the packet.
            return e.SocketErrorCode == SocketError.NoBufferSpaceAvailable ? null : e.Message;
        }
    }

    /// <summary>Yields the responses to requests with this ID, and their senders, until the timeout.</summary>
    public async IAsyncEnumerable<(EchoResponse Response, IPAddress Sender)> Receive(ushort id, TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout);
        while (!deadline.IsCancellationRequested)
        {
            if (await TryReceive(id, deadline.Token) is { } received)
                yield return received;
        }
    }

    /// <summary>Yields the responses to requests with this ID that have already arrived.</summary>
    public IEnumerable<EchoResponse> Drain(ushort id)
    {
        while (_socket.Receive(_buffer, SocketFlags.None, out _) is > 0 and var length)
        {
            if (IcmpEcho.ParseResponse(_buffer.AsSpan(0, length), _isV6, id) is { } response)
                yield return response;
        }
    }

    public void Dispose() => _socket.Dispose();

    private async Task<(EchoResponse, IPAddress)?> TryReceive(ushort id, CancellationToken deadline)
    {
        try
        {
            var received = await _socket.ReceiveFromAsync(_buffer, _anySender, deadline);
            return IcmpEcho.ParseResponse(_buffer.AsSpan(0, received.ReceivedBytes), _isV6, id) is { } response
                ? (response, ((IPEndPoint)received.RemoteEndPoint).Address)
                : null;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return null; // The socket reported a pending error, or the deadline passed.
        }
    }
}
