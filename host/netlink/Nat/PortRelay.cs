using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Serving;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Relays the IPv6 clients of one published port through connections of the host's own.</summary>
internal sealed class PortRelay(Socket listener, IPEndPoint target) : IDisposable
{
    /// <summary>The limit for all ports of each protocol, which protects the daemon's memory and descriptors.</summary>
    private const int MaxClients = 2048;

    private const int StreamBuffer = 16 * 1024;
    private const int FreeBind = 78; // IPV6_FREEBIND

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly SemaphoreSlim Slots = new(MaxClients);

    /// <summary>The time of each flow's last datagram, for all ports.</summary>
    private static readonly ConcurrentDictionary<Flow, long> LastUses = new();

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<(IPEndPoint Client, IPPacketInformation Local), Flow> _flows = new();

    /// <summary>Opens the listener in the calling thread's namespace. The address may appear later.</summary>
    public static Socket Bind(PublishedPort port)
    {
        var type = port.Protocol == PortProtocol.Tcp ? SocketType.Stream : SocketType.Dgram;
        var socket = new Socket(AddressFamily.InterNetworkV6, type, (ProtocolType)port.Protocol);
        try
        {
            socket.SetRawSocketOption(IPPROTO_IPV6, FreeBind, BitConverter.GetBytes(1));
            socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.PacketInformation, true);
            socket.Bind(new IPEndPoint(port.HostAddress!.Value.ToIPAddress(), port.HostPort));
            if (type == SocketType.Stream)
                socket.Listen();
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public static PortRelay Start(Socket listener, PortForward forward)
    {
        var relay = new PortRelay(listener, new(forward.Target.ToIPAddress(), forward.Port.Port));
        var stop = relay._stop.Token;
        _ = Task.Run(() => relay.Listen(forward.Port.Protocol, stop), CancellationToken.None);
        return relay;
    }

    public void Dispose()
    {
        _stop.Cancel();
        listener.Dispose();
        _stop.Dispose();
    }

    private static bool IsEnd(Exception e) =>
        e is SocketException or OperationCanceledException or ObjectDisposedException;

    private async Task Listen(PortProtocol protocol, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                if (protocol == PortProtocol.Tcp)
                    _ = RelayStream(await listener.AcceptAsync(stop), stop);
                else
                    await RelayDatagram(stop);
            }
            catch (Exception e) when (IsEnd(e))
            {
                if (e is SocketException { SocketErrorCode: SocketError.TooManyOpenSockets })
                    await Task.Delay(RetryDelay, CancellationToken.None);
            }
        }
    }

    private async Task RelayStream(Socket accepted, CancellationToken stop)
    {
        using var client = accepted;
        if (!await Slots.WaitAsync(0, CancellationToken.None))
            return;
        try
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
            using var server = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            client.NoDelay = true;
            client.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            end.CancelAfter(ConnectTimeout);
            await server.ConnectAsync(target, end.Token);
            end.CancelAfter(Timeout.InfiniteTimeSpan);
            await Task.WhenAll(Copy(client, server, end), Copy(server, client, end));
        }
        catch (Exception e) when (IsEnd(e))
        {
            client.Close(timeout: 0); // A reset tells the client that the stream is incomplete.
        }
        finally
        {
            Slots.Release();
        }
    }

    /// <summary>Passes on the end of one direction. A failure ends both.</summary>
    private static async Task Copy(Socket from, Socket to, CancellationTokenSource end)
    {
        var buffer = new byte[StreamBuffer];
        try
        {
            while (await from.ReceiveAsync(buffer, end.Token) is > 0 and var length)
                await to.SendAsync(buffer.AsMemory(0, length), end.Token);
            to.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            await end.CancelAsync();
            throw;
        }
    }

    private async Task RelayDatagram(CancellationToken stop)
    {
        using var buffer = await WaitForDatagram(listener, stop);
        var received = await listener.ReceiveMessageFromAsync(
            buffer.Memory,
            new IPEndPoint(IPAddress.IPv6Any, 0),
            stop
        );
        var key = ((IPEndPoint)received.RemoteEndPoint, received.PacketInformation);
        if (!_flows.TryGetValue(key, out var flow))
        {
            // UDP has no end of connection, so evict the least recently used flow.
            if (LastUses.Count >= MaxClients && LastUses.MinBy(use => use.Value).Key is var oldest)
            {
                LastUses.TryRemove(oldest, out _);
                await oldest.Idle.CancelAsync();
            }

            flow = _flows[key] = new(CancellationTokenSource.CreateLinkedTokenSource(stop));
            LastUses[flow] = Environment.TickCount64;
            _ = RelayReplies(key, flow);
        }

        if (LastUses.TryGetValue(flow, out var previous))
            LastUses.TryUpdate(flow, Environment.TickCount64, previous);
        flow.Idle.CancelAfter(IdleTimeout);
        if (flow.Server is { } server)
            await server.SendAsync(buffer.Memory[..received.ReceivedBytes], stop);
    }

    private async Task RelayReplies((IPEndPoint Client, IPPacketInformation Local) key, Flow flow)
    {
        try
        {
            using var server = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            await server.ConnectAsync(target, flow.Idle.Token); // Completes at once for UDP.
            flow.Server = server;
            while (true)
            {
                using var buffer = await WaitForDatagram(server, flow.Idle.Token);
                var length = await server.ReceiveAsync(buffer.Memory, flow.Idle.Token);
                Reply(buffer.Memory.Span[..length], key.Client, key.Local);
                flow.Idle.CancelAfter(IdleTimeout);
            }
        }
        catch (Exception e) when (IsEnd(e))
        {
            _flows.TryRemove(key, out _);
        }
        finally
        {
            LastUses.TryRemove(flow, out _);
            flow.Idle.Dispose();
        }
    }

    /// <summary>Returns a buffer once a datagram has arrived, so that idle sockets hold none.</summary>
    private static async Task<IMemoryOwner<byte>> WaitForDatagram(Socket socket, CancellationToken stop)
    {
        await socket.ReceiveAsync(new byte[1], SocketFlags.Peek, stop);
        return MemoryPool<byte>.Shared.Rent(ushort.MaxValue);
    }

    /// <summary>Sends from the address that the client used, which .NET cannot select on a wildcard socket.</summary>
    private unsafe void Reply(ReadOnlySpan<byte> data, IPEndPoint client, IPPacketInformation local)
    {
        var (peer, space) = (client.Serialize(), (int)CMSG_SPACE(sizeof(in6_pktinfo)));
        var control = stackalloc byte[space];
        var header = (cmsghdr*)control;
        *header = new()
        {
            cmsg_len = (uint)CMSG_LEN(sizeof(in6_pktinfo)),
            cmsg_level = IPPROTO_IPV6,
            cmsg_type = IPV6_PKTINFO,
        };
        local.Address.TryWriteBytes(new(CMSG_DATA(header), sizeof(in6_addr)), out _);
        using var handle = new HandleReference(listener.SafeHandle);
        fixed (
            byte* bytes = data,
                name = peer.Buffer.Span
        )
        {
            var vector = new iovec { iov_base = bytes, iov_len = data.Length };
            var message = new msghdr
            {
                msg_name = name,
                msg_namelen = (uint)peer.Size,
                msg_iov = &vector,
                msg_iovlen = 1,
                msg_control = control,
                msg_controllen = (uint)space,
            };
            _ = sendmsg((int)listener.Handle, &message, MSG_DONTWAIT); // A datagram may be lost.
        }
    }

    private sealed class Flow(CancellationTokenSource idle)
    {
        public CancellationTokenSource Idle => idle;

        public Socket? Server { get; set; }
    }
}
