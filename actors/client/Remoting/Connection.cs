using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting.Frames;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Carries Akka's frames over one stream. It closes when the peer's certificate is revoked. With TLS, an API client's
/// connection also closes when the certificate expires, and carries only API requests.
/// </summary>
/// <param name="certificate">The peer's validated certificate, or null without TLS.</param>
internal sealed class Connection(
    Address local,
    Address remote,
    Stream stream,
    PeerCertificate? certificate,
    TransportContext context
) : AssociationHandle(local, remote)
{
    private const int MaxHandshakeBytes = 4096;
    private const string InvalidFrame = "sent data that is not a valid Akka.Remote frame";
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(2);

    private readonly FrameReader _reader = new(stream);
    private readonly FrameWriter _writer = new(stream, context.MaxQueuedBytes);
    private X509Certificate2Collection? _authorities = context.Tls?.Authorities;
    private ByteString? _handshake;
    private ClientGuard? _guard;
    private ReplyChannel? _replies;
    private volatile bool _hasSentHandshake;
    private bool _isClosed;

    public PeerCertificate? Certificate => certificate;

    /// <summary>The ID of the peer's actor system, which changes when the peer restarts.</summary>
    public ulong PeerUid { get; private set; }

    /// <summary>The command in the peer's first frame. Only <see cref="Command.Associate"/> is for Akka.</summary>
    public Command Purpose { get; private set; }

    public bool IsOpen => !Volatile.Read(ref _isClosed);

    /// <summary>Reads the peer's first frame, and restricts the connection if the peer is an API client.</summary>
    /// <returns>The address of the peer's actor system, or null if the connection has been closed.</returns>
    public async Task<Address?> ReadHandshake(bool isInbound, CancellationToken cancel)
    {
        try
        {
            _handshake = await _reader.Read(MaxHandshakeBytes, cancel).ConfigureAwait(false);
            if (
                _handshake is not null
                && Frame.Parser.ParseFrom(_handshake).Instruction
                    is var instruction
                        and not { Command: Command.Disassociate }
            )
            {
                return Identify(instruction, isInbound);
            }

            Abort();
        }
        catch (Exception e)
        {
            Fail(e);
        }

        return null;
    }

    /// <summary>Passes the handshake and all further frames to Akka, and then notifies it of the disconnect.</summary>
    public async Task Receive()
    {
        using var shutdown = context.Stopping.Register(Close);
        IHandleEventListener? listener = null;
        try
        {
            listener = await ReadHandlerSource
                .Task.WaitAsync(context.HandshakeTimeout, context.Stopping)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (IsOpen)
                listener.Notify(new InboundPayload(_handshake));
            while (
                IsOpen
                && await _reader.Read(context.MaxFrameBytes, CancellationToken.None).ConfigureAwait(false) is { } frame
                && CheckCertificate()
            )
            {
                if (Filter(frame) is not { } allowed)
                    continue;
                Volatile.Read(ref _replies)?.CopyAcknowledgement(allowed);
                listener.Notify(new InboundPayload(allowed));
            }
        }
        catch (Exception e)
        {
            Fail(e);
        }

        Abort();

        listener?.Notify(new Disassociated(DisassociateInfo.Unknown));
    }

    /// <returns>A second association on this connection, or null if the connection is not established.</returns>
    public ReplyChannel? OpenReplyChannel(Address client)
    {
        var replies = new ReplyChannel(this, client, _handshake!);
        Interlocked.Exchange(ref _replies, replies)?.Close();
        return IsOpen && _hasSentHandshake ? replies : null;
    }

    /// <returns>Always true. Otherwise Akka would keep the frame in an unbounded queue of its own.</returns>
    public override bool Write(ByteString payload)
    {
        // Set first, because the peer can respond before the write returns.
        _hasSentHandshake = true;
        if (IsOpen && CheckCertificate() && !_writer.TryWrite(payload))
            Reject($"reads too slowly: more than {context.MaxQueuedBytes} bytes are queued");
        return true;
    }

#pragma warning disable CS0672 // The overload that takes a reason calls this one.
    public override void Disassociate() => Close();
#pragma warning restore CS0672

    /// <summary>Closes the connection once the queued frames have been written.</summary>
    public void Close() => _ = FlushAndClose();

    /// <summary>Closes the connection and discards queued frames.</summary>
    public void Abort()
    {
        if (Interlocked.Exchange(ref _isClosed, true))
            return;
        stream.Dispose();
        Volatile.Read(ref _replies)?.Close();
    }

    private Address Identify(Instruction? instruction, bool isInbound)
    {
        Purpose = instruction?.Command ?? Command.None;
        if (
            instruction is not { Handshake.Origin: { Port: <= ushort.MaxValue } origin }
            || !(Purpose == Command.Associate || (isInbound && Purpose is Command.Forward or Command.Echo))
        )
        {
            throw new InvalidDataException(InvalidFrame);
        }

        PeerUid = instruction.Handshake.Uid;
        if (isInbound && certificate is not null && origin.System != ClientProtocol.System)
        {
            _guard = new(certificate);
        }
        else if (certificate is { MayBeHost: false })
        {
            throw new InvalidDataException(
                $"tried to connect as a host with the {certificate.RoleName} certificate of {certificate.Name}. "
                    + "Create a host certificate with 'ipvland certs --role host'"
            );
        }

        return new(LocalAddress.Protocol, origin.System, origin.Host, (int)origin.Port);
    }

    /// <summary>Runs for every frame, because a certificate can expire, be revoked or lose its CA.</summary>
    private bool CheckCertificate()
    {
        if (certificate is null)
            return true;
        if (context.Tls?.Authorities is { } current && !ReferenceEquals(current, _authorities))
        {
            // The peer reconnects, and the handshake then decides whether its certificate is still trusted.
            if (!_authorities!.All(current.Contains))
            {
                Abort();
                return false;
            }

            _authorities = current;
        }

        var hasExpired = _guard is not null && context.Access.Clock.GetUtcNow() > certificate.NotAfter;
        if (!hasExpired && !context.Access.IsRevoked(certificate))
            return true;
        Reject($"uses the {(hasExpired ? "expired" : "revoked")} certificate of {certificate.Name}");
        return false;
    }

    /// <returns>The frame to pass to Akka, or null to drop it.</returns>
    private ByteString? Filter(ByteString frame)
    {
        if (_guard is null)
            return frame;

        // Until the host has the revocation list, only heartbeats pass. The client retries, or uses another host.
        if (!context.Access.HasRevocationList() && !Frame.Parser.ParseFrom(frame).Payload.IsEmpty)
            return null;
        if (_guard.Filter(frame) is { } allowed)
            return allowed;
        context.Log.Warning(
            "ignoring a host-only message from {Peer}, which uses the {Role} certificate of {Name}",
            RemoteAddress,
            certificate!.RoleName,
            certificate.Name
        );
        return null;
    }

    private async Task FlushAndClose()
    {
        using var timeout = new CancellationTokenSource(FlushTimeout);
        await _writer.Complete(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Abort();
    }

    private void Fail(Exception error)
    {
        if (error is InvalidProtocolBufferException)
            Reject(InvalidFrame);
        else if (error is InvalidDataException)
            Reject(error.Message);
        else if (IsOpen && !Tcp.IsDisconnect(error))
            context.Log.Warning(error, "the connection with {Peer} failed", RemoteAddress);
        Abort();
    }

    private void Reject(string reason)
    {
        context.Log.Warning("{Peer} {Why}. Closing the connection", RemoteAddress, reason);
        Abort();
    }
}
