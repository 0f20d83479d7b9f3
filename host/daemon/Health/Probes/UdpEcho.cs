using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Daemon.Health.Probes;

/// <summary>
/// The UDP echo service, with one socket and thread per address family. It replies only to requests sent from the probe
/// port, which prevents reflection to other services and reply loops.
/// </summary>
public sealed class UdpEcho : IEcho
{
    private static readonly TimeSpan ErrorDelay = TimeSpan.FromMilliseconds(50);

    private readonly int _port;
    private readonly Action<ulong> _onReply;
    private readonly Socket? _v4;
    private readonly Socket? _v6;
    private readonly ManualResetEventSlim _closed = new(); // Not disposed, because the threads still use it.

    /// <param name="bind">The listen addresses. Tests run several instances on one host.</param>
    /// <exception cref="SocketException">The port is in use.</exception>
    public UdpEcho((IPAddress V4, IPAddress? V6) bind, int port, Action<ulong> onReply)
    {
        (_port, _onReply) = (port, onReply);
        try
        {
            _v4 = Open(bind.V4);
            _v6 = bind.V6 is { } v6 && Socket.OSSupportsIPv6 ? Open(v6) : null;
        }
        catch
        {
            Dispose();
            throw;
        }

        Listen(_v4);
        Listen(_v6);
    }

    /// <summary>Listens on all addresses and links, because the set of next hops changes.</summary>
    /// <exception cref="IOException">The port is in use.</exception>
    public static UdpEcho Open(int port, Action<ulong> onReply)
    {
        try
        {
            return new((IPAddress.Any, IPAddress.IPv6Any), port, onReply);
        }
        catch (SocketException e)
        {
            throw new IOException(
                $"failed to bind UDP probe port {port} ({e.Message}), so routes to a failed host remain until you run "
                    + "'ipvlanctl cluster forget'. Free the port, or change ipvland.cluster.probe.port to the same new "
                    + "value on every host.",
                e
            );
        }
    }

    public bool SendProbe(Ip address, int link, ulong nonce)
    {
        if ((address.IsV4 ? _v4 : _v6) is not { } socket)
            return false;
        Span<byte> packet = stackalloc byte[EchoPacket.Length];
        EchoPacket.Write(packet, EchoKind.Request, nonce);
        try
        {
            socket.SendTo(packet, SocketFlags.None, new IPEndPoint(ToIPAddress(address, link), _port));
            return true;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false; // for example, there is no route or the link is down
        }
    }

    public void Dispose()
    {
        _closed.Set();
        _v4?.Dispose();
        _v6?.Dispose();
    }

    private Socket Open(IPAddress bind)
    {
        var socket = new Socket(bind.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.Bind(new IPEndPoint(bind, _port));
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private void Listen(Socket? socket)
    {
        if (socket is not null)
        {
            new Thread(() => Listen(socket, new SocketAddress(socket.AddressFamily)))
            {
                IsBackground = true,
                Name = "echo",
            }.Start();
        }
    }

    private void Listen(Socket socket, SocketAddress from)
    {
        var packet = new byte[EchoPacket.Length + 1]; // The extra byte detects oversized packets.
        while (!_closed.IsSet)
        {
            try
            {
                HandlePacket(packet.AsSpan(0, socket.ReceiveFrom(packet, SocketFlags.None, from)), socket, from);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                _closed.Wait(ErrorDelay);
            }
        }
    }

    private void HandlePacket(Span<byte> packet, Socket socket, SocketAddress from)
    {
        if (GetPort(from) != _port || !EchoPacket.TryRead(packet, out var kind, out var number))
            return;
        if (kind == EchoKind.Reply)
        {
            _onReply(number);
            return;
        }

        EchoPacket.Write(packet, EchoKind.Reply, number);
        socket.SendTo(packet, SocketFlags.None, from);
    }

    // sin_port and sin6_port have the same offset and use network byte order.
    private static int GetPort(SocketAddress address) => BinaryPrimitives.ReadUInt16BigEndian(address.Buffer.Span[2..]);

    private static IPAddress ToIPAddress(Ip ip, int link) =>
        ip.IsV6 && ip.IsLinkLocal ? new(ip.ToIPAddress().GetAddressBytes(), link) : ip.ToIPAddress();
}
