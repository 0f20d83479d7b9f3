using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting.Frames;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// A connection with a peer that presented a certificate. It closes when the certificate is revoked. An API client's
/// connection also closes when the certificate expires, and carries only API requests.
/// </summary>
internal sealed class GuardedConnection : AssociationHandle
{
    private readonly AssociationHandle _wrapped;
    private readonly PeerCertificates _peers;
    private readonly ILoggingAdapter _log;

    /// <summary>The peer's certificate if it connected as an API client, or null for a cluster member.</summary>
    private volatile PeerCertificate? _client;

    /// <param name="outboundPeer">
    /// The remote host's certificate if the connection is outbound, or null if it is inbound.
    /// </param>
    public GuardedConnection(
        AssociationHandle wrapped,
        PeerCertificates peers,
        ILoggingAdapter log,
        PeerCertificate? outboundPeer = null
    )
        : base(wrapped.LocalAddress, wrapped.RemoteAddress)
    {
        (_wrapped, _peers, _log) = (wrapped, peers, log);
        _ = ReadHandlerSource.Task.ContinueWith(
            listener =>
                wrapped.ReadHandlerSource.TrySetResult(
                    new FrameFilter(listener.Result, this, peers, log, outboundPeer)
                ),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
    }

    private bool HasClientExpired => _client is { } client && _peers.Clock.GetUtcNow() > client.NotAfter;

    /// <summary>
    /// Rechecks the client's certificate before sending, because it may have expired or been revoked during a long
    /// poll.
    /// </summary>
    public override bool Write(ByteString payload)
    {
        if (_client is not { } client || !(HasClientExpired || _peers.IsRevoked(client)))
            return _wrapped.Write(payload);
        var reason = $"uses the {(HasClientExpired ? "expired" : "revoked")} certificate of {client.Name}";
        _log.Warning("{Peer} {Why}. Closing the connection", RemoteAddress, reason);
        Disassociate(reason, _log);
        return true; // Akka.Remote would retry the write if this returned false.
    }

#pragma warning disable CS0672, CS0618 // The overload that takes a reason calls this one.
    public override void Disassociate() => _wrapped.Disassociate();
#pragma warning restore CS0672, CS0618

    /// <summary>Inspects inbound frames before Akka.Remote receives them. Calls are never concurrent.</summary>
    private sealed class FrameFilter : IHandleEventListener
    {
        private readonly IHandleEventListener _listener;
        private readonly GuardedConnection _connection;
        private readonly PeerCertificates _peers;
        private readonly ILoggingAdapter _log;

        /// <summary>The filter for the next frame, or null if all further frames are allowed.</summary>
        private Func<ByteString, ByteString?>? _filter;

        /// <summary>The peer's certificate. On inbound connections it is not available until the first frame.</summary>
        private PeerCertificate? _peer;

        public FrameFilter(
            IHandleEventListener listener,
            GuardedConnection connection,
            PeerCertificates peers,
            ILoggingAdapter log,
            PeerCertificate? outboundPeer
        )
        {
            (_listener, _connection, _peers, _log) = (listener, connection, peers, log);
            (_peer, _filter) = (outboundPeer, outboundPeer is null ? CheckHandshake : null);
        }

        public void Notify(IHandleEvent handleEvent)
        {
            if (handleEvent is Disassociated)
                _peers.RemoveInbound(_connection.RemoteAddress);
            if (handleEvent is InboundPayload && _peer is { } peer && _peers.IsRevoked(peer))
                Reject($"uses the revoked certificate of {peer.Name}");
            else if (handleEvent is InboundPayload && _peer is not null && _connection.HasClientExpired)
                Reject($"uses the expired certificate of {_peer.Name}");
            else if (_filter is null || handleEvent is not InboundPayload payload)
                _listener.Notify(handleEvent);
            else if (ApplyFilter(payload.Payload) is { } allowed)
                _listener.Notify(new InboundPayload(allowed));
        }

        private ByteString? ApplyFilter(ByteString bytes)
        {
            try
            {
                return _filter!(bytes);
            }
            catch (InvalidProtocolBufferException)
            {
                return Reject("sent data that is not a valid Akka.Remote frame");
            }
        }

        /// <summary>
        /// Checks the handshake frame, which has the name and address of the peer's actor system. All hosts use the
        /// same name.
        /// </summary>
        private ByteString? CheckHandshake(ByteString bytes)
        {
            if (_peers.FindInbound(_connection.RemoteAddress) is not { } peer)
                return Reject("did not present a certificate");
            _peer = peer;
            var origin = Frame.Parser.ParseFrom(bytes).Instruction?.Handshake?.Origin;
            if (origin?.System != ClientProtocol.System)
            {
                var guard = new ClientGuard(peer);
                _connection._client = peer;
                _filter = frame => MustDrop(frame) ? null : guard.Filter(frame) ?? Ignore(peer);
                return bytes;
            }

            if (!peer.MayBeHost)
            {
                return Reject(
                    $"tried to connect as a host with the {peer.Role.ToString().ToLowerInvariant()} certificate of "
                        + $"{peer.Name}. Create a host certificate with 'ipvland certs --role host'"
                );
            }

            _peers.AddHost(new("", origin.System, origin.Host, (int)origin.Port), peer);
            _filter = null;
            return bytes;
        }

        /// <summary>
        /// Drops all client messages except transport heartbeats until the host has the revocation list. The client
        /// retries, or uses another host.
        /// </summary>
        private bool MustDrop(ByteString bytes) =>
            !_peers.HasRevocationList() && !Frame.Parser.ParseFrom(bytes).Payload.IsEmpty;

        private ByteString? Ignore(PeerCertificate peer)
        {
            _log.Warning(
                "ignoring a host-only message from {Peer}, which uses the {Role} certificate of {Name}",
                _connection.RemoteAddress,
                peer.Role.ToString().ToLowerInvariant(),
                peer.Name
            );
            return null;
        }

        private ByteString? Reject(string reason)
        {
            _log.Warning("{Peer} {Why}. Closing the connection", _connection.RemoteAddress, reason);
            (_peer, _filter) = (null, static _ => null);
            _connection.Disassociate(reason, _log);
            return null;
        }
    }
}

/// <summary>Adds certificate checks to each inbound connection before passing it to Akka.Remote.</summary>
internal sealed class GuardedListener(IAssociationEventListener listener, PeerCertificates peers, ILoggingAdapter log)
    : IAssociationEventListener
{
    public void Notify(IAssociationEvent associationEvent) =>
        listener.Notify(
            associationEvent is InboundAssociation inbound
                ? new InboundAssociation(new GuardedConnection(inbound.Association, peers, log))
                : associationEvent
        );
}
