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
    /// <summary>The limit for all ports of each protocol.</summary>
    private const int MaxClients = 2048;

    private const int StreamBuffer = 16 * 1024;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly RelayClients Connections = new(MaxClients, replacesOwn: false);
    private static readonly RelayClients Flows = new(MaxClients, replacesOwn: true);

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<(IPEndPoint Client, IPPacketInformation Local), Flow> _flows = new();

    /// <summary>Makes a bound socket ready for <see cref="Start"/>.</summary>
    public static void Prepare(Socket socket)
    {
        if (socket.SocketType == SocketType.Stream)
            socket.Listen();
        else
            socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.PacketInformation, true);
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

    private static void Cancel(CancellationTokenSource client)
    {
        try
        {
            client.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The client has just ended.
        }
    }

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
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var place = new RelayClient(this, () => Cancel(end));
        if (!Connections.TryAdd(place))
            return;
        try
        {
            using var server = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            client.NoDelay = true;
            client.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            end.CancelAfter(ConnectTimeout);
            await server.ConnectAsync(target, end.Token);
            end.CancelAfter(Timeout.InfiniteTimeSpan);
            await Task.WhenAll(Copy(client, server, place, end), Copy(server, client, place, end));
        }
        catch (Exception e) when (IsEnd(e))
        {
            client.Close(timeout: 0); // A reset tells the client that the stream is incomplete.
        }
        finally
        {
            Connections.Remove(place);
        }
    }

    /// <summary>Passes on the end of one direction. A failure ends both.</summary>
    private static async Task Copy(Socket from, Socket to, RelayClient place, CancellationTokenSource end)
    {
        var buffer = new byte[StreamBuffer];
        try
        {
            while (await from.ReceiveAsync(buffer, end.Token) is > 0 and var length)
            {
                place.OnData();
                await to.SendAsync(buffer.AsMemory(0, length), end.Token);
            }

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
            var idle = CancellationTokenSource.CreateLinkedTokenSource(stop);
            flow = _flows[key] = new(idle, new(this, () => Cancel(idle)));
            Flows.TryAdd(flow.Place);
            _ = RelayReplies(key, flow);
        }

        flow.Place.OnData();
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
            Flows.Remove(flow.Place);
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

    private sealed class Flow(CancellationTokenSource idle, RelayClient place)
    {
        public CancellationTokenSource Idle => idle;

        public RelayClient Place => place;

        public Socket? Server { get; set; }
    }
}
