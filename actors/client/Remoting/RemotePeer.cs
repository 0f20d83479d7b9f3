using System.Net.Sockets;
using Akka.Actor;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <param name="OpenedAt">The system timestamp of the TCP handshake.</param>
/// <param name="Via">The host that forwards the connection, or null if the socket leads to the peer itself.</param>
internal sealed record OpenedSocket(Socket Socket, long OpenedAt, Address? Via)
{
    /// <summary>Whether this host has closed the socket to open another.</summary>
    public bool IsReplaced { get; private set; }

    public void Replace()
    {
        IsReplaced = true;
        Socket.Dispose();
    }
}

/// <summary>The connections to and from one remote actor system address.</summary>
internal sealed class RemotePeer
{
    /// <summary>How long a failed attempt counts. Akka dials again only to send another message.</summary>
    private static readonly TimeSpan FailureLifetime = TimeSpan.FromSeconds(10);

    /// <summary>Long, because an overloaded peer looks the same as a path that loses its large packets.</summary>
    private static readonly TimeSpan MaxHandshakeTime = TimeSpan.FromSeconds(20);

    private readonly Lock _lock = new();
    private long _connectingAt;
    private volatile Connection? _inbound;
    private volatile Connection? _outbound;

    public ReconnectBackoff Backoff { get; } = new(TimeProvider.System, Random.Shared);

    /// <summary>Why the peer's certificate was last rejected, or null if it has been accepted since.</summary>
    public string? Rejection { get; set; }

    /// <summary>The most recent inbound connection, which may be closed.</summary>
    public Connection? Inbound => _inbound;

    /// <summary>The socket that this host opened last. It may be closed, or still in its TLS handshake.</summary>
    public OpenedSocket? OutboundSocket { get; private set; }

    /// <summary>The peer's address as actors see it, once this host has tried to connect to it.</summary>
    public Address? DialedAddress { get; private set; }

    /// <summary>The host that forwards new outbound connections, or null if they are direct.</summary>
    public Address? Via { get; private set; }

    /// <summary>Whether the outbound connection is open, and passes through no other host.</summary>
    public bool IsDirect => _outbound is { IsOpen: true } && OutboundSocket is { Via: null };

    /// <summary>Whether an outbound connection fails to open, or is retransmitting.</summary>
    public bool IsStalled =>
        Volatile.Read(ref _connectingAt) is not 0 and var since
            ? TimeProvider.System.GetElapsedTime(since) < FailureLifetime
            : OutboundSocket is { Socket.Connected: true } opened
                && (
                    !Tcp.IsAcknowledging(opened.Socket)
                    || (IsInHandshake && TimeProvider.System.GetElapsedTime(opened.OpenedAt) > MaxHandshakeTime)
                );

    /// <summary>Whether the outbound connection is waiting for the TLS handshake or for Akka's.</summary>
    public bool IsInHandshake => OutboundSocket is { Socket.Connected: true } && _outbound is not { IsOpen: true };

    public bool IsConnected => _inbound is { IsOpen: true } || _outbound is { IsOpen: true };

    /// <summary>
    /// The certificate of the connection on which the peer sends. It remains available after that connection closes,
    /// because the peer's last messages may still be in a mailbox.
    /// </summary>
    public PeerCertificate? Certificate => (_inbound ?? _outbound)?.Certificate;

    /// <summary>Returns whether the peer's kernel has recently acknowledged data on a direct connection.</summary>
    public bool HasAcknowledged(TimeSpan within) => IsDirect && Tcp.IsAcknowledging(OutboundSocket!.Socket, within);

    /// <summary>Returns whether the given instance of the peer has a connection to this host.</summary>
    public bool IsConnectedFrom(int uid) => _inbound is { IsOpen: true } inbound && (int)inbound.PeerUid == uid;

    /// <summary>Returns whether the last handshake at this address was with another instance.</summary>
    public bool HasReplaced(int uid) => (_inbound ?? _outbound) is { } last && (int)last.PeerUid != uid;

    public void OnConnecting(Address address)
    {
        DialedAddress ??= address.WithProtocol($"akka.{address.Protocol}");
        Volatile.Write(ref _connectingAt, TimeProvider.System.GetTimestamp());
    }

    public OpenedSocket OnConnected(Socket socket, Address? via)
    {
        var opened = OutboundSocket = new(socket, TimeProvider.System.GetTimestamp(), via);
        Volatile.Write(ref _connectingAt, 0);
        return opened;
    }

    /// <summary>Replaces the outbound connection. Messages in flight may be lost, as on any disconnect.</summary>
    /// <param name="via">The host that forwards the next connection, or null for a direct one.</param>
    public void Reroute(Address? via)
    {
        Via = via;
        if (_outbound is { IsOpen: true } working && !IsStalled)
            working.Close();
        else
            OutboundSocket?.Replace();
        Backoff.Reset();
    }

    /// <summary>
    /// Records a connection that has received Akka's handshake, and closes connections to an earlier instance of the
    /// peer. After a power failure those stay half-open, and Akka would keep writing to them.
    /// </summary>
    public void Attach(Connection connection, bool isInbound)
    {
        Connection?[] previous;
        lock (_lock)
        {
            previous = [_inbound, _outbound];
            _inbound = isInbound ? connection : KeepIfCurrent(_inbound);
            _outbound = isInbound ? KeepIfCurrent(_outbound) : connection;
        }

        foreach (var stale in previous.Where(c => c?.PeerUid != connection.PeerUid))
            stale?.Abort();
        Rejection = null;
        if (isInbound)
            Backoff.Reset();

        Connection? KeepIfCurrent(Connection? other) => other?.PeerUid == connection.PeerUid ? other : null;
    }
}
