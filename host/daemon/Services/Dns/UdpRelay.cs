using System.Buffers;
using System.Diagnostics;
using System.Net.Sockets;
using IpvlanActors.Netlink.Dns;
using IpvlanActors.Netlink.Serving;
using IpvlanActors.Netlink.Sockets;

namespace IpvlanActors.Daemon.Services.Dns;

/// <summary>
/// Relays a listener's UDP queries unchanged, from inside the container. Each query has a socket of its own, and
/// therefore a random source port. Clients have their own timeouts and retries, so this class never retries. All state
/// belongs to the thread of the <see cref="DatagramServer"/>.
/// </summary>
internal sealed class UdpRelay(
    DatagramServer datagrams,
    ContainerSockets sockets,
    Socket listener,
    SocketEnd listenerEnd
) : IDisposable
{
    public const int MaxPending = 256;

    private const int IdSize = 2;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private readonly LinkedList<PendingQuery> _pending = [];
    private bool _isDisposed;

    /// <summary>Sends a query to a server. Call it on the server's thread.</summary>
    /// <param name="keepsSource">Whether to send from the client's address, which source routing may depend on.</param>
    public void Send(SocketEnd client, Ip server, ReadOnlySpan<byte> query, bool keepsSource)
    {
        if (_isDisposed)
            return;
        if (_pending.Count >= MaxPending)
            Close(_pending.First!); // A dead server must not block the queries to the client's next one.
        Socket? socket = null;
        try
        {
            socket = sockets.CreateUdpRelay(server.Family);
            if (keepsSource)
                socket.Bind((client with { Port = 0 }).ToEndPoint());
            socket.Connect(new SocketEnd(server, DnsCapture.Port).ToEndPoint());
            socket.Send(query);
            socket.Blocking = false;
            var node = new LinkedListNode<PendingQuery>(new(client, BitConverter.ToUInt16(query), socket));
            node.Value.Registration = datagrams.Watch(socket, () => Receive(node));
            _pending.AddLast(node);
        }
        catch (Exception e) when (IsSocketFailure(e))
        {
            socket?.Dispose();
            Reject(client);
        }
    }

    /// <summary>Sends a response to a client. If that fails, the client retries.</summary>
    public void Respond(SocketEnd client, ReadOnlySpan<byte> response)
    {
        try
        {
            listener.SendTo(response, client.ToEndPoint());
        }
        catch (Exception e) when (IsSocketFailure(e))
        {
            // The listener was closed, or the client's address is gone.
        }
    }

    /// <summary>Abandons the queries that got no response in time. Any thread may call it.</summary>
    public void Expire()
    {
        if (_pending.Count > 0)
            datagrams.Post(() => CloseOlderThan(ResponseTimeout));
    }

    /// <summary>Closes all sockets soon. Any thread may call it.</summary>
    public void Dispose() =>
        datagrams.Post(() =>
        {
            _isDisposed = true;
            CloseOlderThan(TimeSpan.Zero);
        });

    private static bool IsSocketFailure(Exception e) => e is IOException or SocketException or ObjectDisposedException;

    private void Receive(LinkedListNode<PendingQuery> node)
    {
        var query = node.Value;
        var buffer = ArrayPool<byte>.Shared.Rent(ushort.MaxValue);
        var length = query.Socket.Receive(buffer, SocketFlags.None, out var error);
        var isResponse = error == SocketError.Success && length >= IdSize && BitConverter.ToUInt16(buffer) == query.Id;
        var hasFailed = error is not (SocketError.Success or SocketError.WouldBlock);
        if (isResponse)
            Respond(query.Client, buffer.AsSpan(0, length));
        if (hasFailed)
            Reject(query.Client);
        if (isResponse || hasFailed)
            Close(node);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>Reports a failure as an ICMP error. After SERVFAIL, c-ares would not try its next server.</summary>
    private void Reject(SocketEnd client)
    {
        try
        {
            sockets.SendPortUnreachable(listenerEnd, client);
        }
        catch (Exception e) when (IsSocketFailure(e))
        {
            // The client times out instead.
        }
    }

    private void CloseOlderThan(TimeSpan age)
    {
        while (_pending.First is { } oldest && Stopwatch.GetElapsedTime(oldest.Value.Sent) >= age)
            Close(oldest);
    }

    private void Close(LinkedListNode<PendingQuery> node)
    {
        _pending.Remove(node);
        node.Value.Registration!.Dispose();
        node.Value.Socket.Dispose();
    }

    private sealed record PendingQuery(SocketEnd Client, ushort Id, Socket Socket)
    {
        public long Sent { get; } = Stopwatch.GetTimestamp();

        public IDisposable? Registration { get; set; }
    }
}
