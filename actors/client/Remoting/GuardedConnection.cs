using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting.Frames;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// A connection with somebody who has shown a certificate. It ends when that is revoked. What a client sends is for the
/// API alone.
/// </summary>
internal sealed class GuardedConnection : AssociationHandle
{
    private readonly AssociationHandle _wrapped;

    /// <param name="called">The host at the other end, if this one has called it; null: somebody calls.</param>
    public GuardedConnection(
        AssociationHandle wrapped,
        PeerCertificates peers,
        ILoggingAdapter log,
        PeerCertificate? called = null
    )
        : base(wrapped.LocalAddress, wrapped.RemoteAddress)
    {
        _wrapped = wrapped;
        _ = ReadHandlerSource.Task.ContinueWith(
            reader => wrapped.ReadHandlerSource.TrySetResult(new Reader(reader.Result, this, peers, log, called)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
    }

    public override bool Write(ByteString payload) => _wrapped.Write(payload);

#pragma warning disable CS0672, CS0618 // the form that gives a reason calls this one
    public override void Disassociate() => _wrapped.Disassociate();
#pragma warning restore CS0672, CS0618

    /// <summary>Sees what comes before Akka.Remote does. A connection has one thread at a time.</summary>
    private sealed class Reader : IHandleEventListener
    {
        private readonly IHandleEventListener _reader;
        private readonly GuardedConnection _connection;
        private readonly PeerCertificates _peers;
        private readonly ILoggingAdapter _log;

        /// <summary>What becomes of the next bytes; null: they pass, as all that come later.</summary>
        private Func<ByteString, ByteString?>? _judge;

        /// <summary>Null until the first bytes come, since the certificate is shown just before them.</summary>
        private PeerCertificate? _peer;

        public Reader(
            IHandleEventListener reader,
            GuardedConnection connection,
            PeerCertificates peers,
            ILoggingAdapter log,
            PeerCertificate? called
        )
        {
            (_reader, _connection, _peers, _log) = (reader, connection, peers, log);
            (_peer, _judge) = (called, called is null ? First : null);
        }

        public void Notify(IHandleEvent handleEvent)
        {
            if (handleEvent is Disassociated)
                _peers.HasGone(_connection.RemoteAddress);
            if (handleEvent is InboundPayload && _peer is { } peer && _peers.IsRevoked(peer))
                Refuse($"has the certificate of {peer.Name}, which was revoked");
            else if (_judge is null || handleEvent is not InboundPayload payload)
                _reader.Notify(handleEvent);
            else if (Judge(payload.Payload) is { } passed)
                _reader.Notify(new InboundPayload(passed));
        }

        private ByteString? Judge(ByteString bytes)
        {
            try
            {
                return _judge!(bytes);
            }
            catch (InvalidProtocolBufferException)
            {
                return Refuse("sends what is no message of Akka.Remote");
            }
        }

        /// <summary>A caller begins with the name and address of its actor system; all hosts' have one name.</summary>
        private ByteString? First(ByteString bytes)
        {
            if (_peers.CallerAt(_connection.RemoteAddress) is not { } peer)
                return Refuse("has shown no certificate");
            _peer = peer;
            var origin = Frame.Parser.ParseFrom(bytes).Instruction?.Handshake?.Origin;
            if (origin?.System != ClientProtocol.System)
            {
                var guard = new ClientGuard(peer);
                _judge = more => guard.Pass(more) ?? Ignore(peer);
                return bytes;
            }

            if (!peer.MayBeHost)
            {
                return Refuse(
                    $"calls as a host, with the certificate of the {peer.Role.ToString().ToLowerInvariant()} "
                        + $"{peer.Name}: make one for a host (ipvland certs --role host)"
                );
            }

            _peers.KnowHost(new("", origin.System, origin.Host, (int)origin.Port), peer);
            _judge = null;
            return bytes;
        }

        private ByteString? Ignore(PeerCertificate peer)
        {
            _log.Warning(
                "{Peer} sends what only hosts may send, with the certificate of the {Role} {Name}: ignored",
                _connection.RemoteAddress,
                peer.Role.ToString().ToLowerInvariant(),
                peer.Name
            );
            return null;
        }

        private ByteString? Refuse(string why)
        {
            _log.Warning("{Peer} {Why}. The connection is closed", _connection.RemoteAddress, why);
            (_peer, _judge) = (null, static _ => null);
            _connection.Disassociate(why, _log);
            return null;
        }
    }
}

/// <summary>Has each connection that comes guarded, before Akka.Remote hears of it.</summary>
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
