using System.Buffers;
using System.Diagnostics;
using System.Net.Sockets;
using IpvlanActors.Netlink.Dns;
using IpvlanActors.Netlink.Serving;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>
/// Relays a listener's UDP queries unchanged, as their routes specify. Each query has a random source port of its
/// own. Clients have their own timeouts and retries, so this class never retries. All state belongs to the thread of
/// the <see cref="DatagramServer"/>.
/// </summary>
internal sealed class UdpRelay(
    DatagramServer datagrams,
    ContainerSockets sockets,
    Socket listener,
    SocketEnd listenerEnd
) : IDisposable
{
    public const int MaxPending = 256;

    /// <summary>The number of sockets that are kept for reuse. Clients ask for A and AAAA concurrently.</summary>
    private const int MaxIdle = 2;

    private const int IdSize = 2;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private readonly LinkedList<Channel> _pending = [];
    private readonly List<Channel> _idle = [with(MaxIdle)];
    private bool _isDisposed;

    /// <summary>Sends a query to its route's server. Call it on the thread of <see cref="DatagramServer"/>.</summary>
    public void Send(SocketEnd client, QueryRoute route, ReadOnlySpan<byte> query)
    {
        if (_isDisposed)
            return;
        var server = route.Server!.Value;
        if (_pending.Count >= MaxPending)
            Abandon(_pending.First!.Value); // A dead server must not block the queries to the client's next one.
        if ((TakeIdle(server.Family, route.IsOnHost) ?? Open(server.Family, route.IsOnHost)) is not { } channel)
        {
            Reject(client);
            return;
        }

        (channel.Client, channel.Id, channel.Sent) = (client, BitConverter.ToUInt16(query), Stopwatch.GetTimestamp());
        _pending.AddLast(channel.Node);
        if (channel.Socket.TrySend(route.KeepsSource ? client.Address : null, new(server, DnsCapture.Port), query))
            return;
        Reject(client);
        Abandon(channel);
    }

    /// <summary>Sends a response to a client. If that fails, the client retries.</summary>
    public void Respond(SocketEnd client, ReadOnlySpan<byte> response)
    {
        try
        {
            RelaySocket.Respond(listener, client, response);
        }
        catch (ObjectDisposedException)
        {
            // The listener was closed.
        }
    }

    /// <summary>Abandons the queries that got no response in time. Any thread may call it.</summary>
    public void Expire()
    {
        if (_pending.Count > 0)
            datagrams.Post(() => ReleaseOlderThan(ResponseTimeout));
    }

    /// <summary>Closes all sockets soon. Any thread may call it.</summary>
    public void Dispose() =>
        datagrams.Post(() =>
        {
            _isDisposed = true;
            ReleaseOlderThan(TimeSpan.Zero);
            _idle.ForEach(channel => channel.Close());
            _idle.Clear();
        });

    private static bool IsSocketFailure(Exception e) => e is IOException or SocketException or ObjectDisposedException;

    private Channel? TakeIdle(IpFamily family, bool isOnHost)
    {
        for (var i = _idle.Count - 1; i >= 0; i--)
        {
            var channel = _idle[i];
            if (channel.Socket.Family != family || channel.IsOnHost != isOnHost)
                continue;
            _idle.RemoveAt(i);
            return channel;
        }

        return null;
    }

    /// <summary>Opens and watches a socket, or returns null if that fails.</summary>
    private Channel? Open(IpFamily family, bool isOnHost)
    {
        RelaySocket? socket = null;
        try
        {
            socket = isOnHost ? RelaySocket.Create(family) : sockets.CreateUdpRelay(family);
            var channel = new Channel(socket) { IsOnHost = isOnHost };
            channel.Registration = datagrams.Watch(socket, () => Receive(channel));
            return channel;
        }
        catch (Exception e) when (IsSocketFailure(e))
        {
            socket?.Dispose();
            return null;
        }
    }

    private void Receive(Channel channel)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(ushort.MaxValue);
        var length = channel.Socket.Receive(buffer);
        var isResponse = length >= IdSize && BitConverter.ToUInt16(buffer) == channel.Id;
        if (channel.IsPending && (isResponse || length is null))
        {
            if (length is null)
                Reject(channel.Client);
            else
                Respond(channel.Client, buffer.AsSpan(0, length.Value));
            Release(channel);
        }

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

    private void ReleaseOlderThan(TimeSpan age)
    {
        while (_pending.First?.Value is { } oldest && Stopwatch.GetElapsedTime(oldest.Sent) >= age)
            Abandon(oldest);
    }

    private void Abandon(Channel channel)
    {
        if (!_isDisposed)
            Instruments.RecordDnsRelayFailure();
        Release(channel);
    }

    /// <summary>Ends a pending query, and keeps its socket in place of the oldest idle one.</summary>
    private void Release(Channel channel)
    {
        _pending.Remove(channel.Node);
        if (!channel.Socket.TryReset())
        {
            channel.Close();
            return;
        }

        if (_idle.Count == MaxIdle)
        {
            _idle[0].Close();
            _idle.RemoveAt(0);
        }

        _idle.Add(channel);
    }

    /// <summary>A watched socket, and its current or last query.</summary>
    private sealed class Channel
    {
        public Channel(RelaySocket socket) => (Socket, Node) = (socket, new(this));

        public RelaySocket Socket { get; }

        public LinkedListNode<Channel> Node { get; }

        public bool IsOnHost { get; init; }

        public bool IsPending => Node.List is not null;

        public IDisposable? Registration { get; set; }

        public SocketEnd Client { get; set; }

        public ushort Id { get; set; }

        public long Sent { get; set; }

        public void Close()
        {
            Registration!.Dispose();
            Socket.Dispose();
        }
    }
}
