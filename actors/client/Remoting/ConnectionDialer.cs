using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Remote.Transport;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>Opens outbound connections. Akka queues the messages for a peer while an attempt is in progress.</summary>
internal sealed class ConnectionDialer(Address local, TransportContext context)
{
    /// <summary>A connection that ends sooner counts as a failed attempt.</summary>
    private static readonly TimeSpan StableAfter = TimeSpan.FromSeconds(5);

    /// <exception cref="InvalidAssociationException">The attempt failed.</exception>
    public async Task<AssociationHandle> Dial(Address remote)
    {
        var (peer, name) = (context.Peers.GetOrAdd(remote), $"{remote.Host}:{remote.Port}");
        using var timeout = context.StartHandshakeTimeout();
        Stream? stream = null;
        OpenedSocket? opened = null;
        try
        {
            var (tcp, via) = await Connect(remote, peer, timeout.Token).ConfigureAwait(false);
            opened = peer.OnConnected(tcp.Socket, via);
            stream = via is null
                ? tcp
                : await context.Detours.Extend(tcp, via, remote, timeout.Token).ConfigureAwait(false);
            PeerCertificate? certificate = null;
            if (context.Tls is { } tls)
            {
                stream = new SslStream(stream);
                certificate = await tls.Connect((SslStream)stream, remote.Host!, timeout.Token).ConfigureAwait(false);
                peer.Rejection = null;
                context.ReportSuccess(name);
            }

            var connection = new Connection(local, remote, stream, certificate, context);
            _ = Receive(connection, peer);
            return connection;
        }
        catch (Exception e)
        {
            if (stream is not null)
                await stream.DisposeAsync().ConfigureAwait(false);
            peer.Backoff.RecordFailure(context.MaxBackoff);
            if (e is CredentialsException)
                context.ReportRejection(name, peer.Rejection = e.Message);
            else if (e is AuthenticationException)
                context.ReportTlsFailure(name, e);
            var cause =
                opened is { IsReplaced: true } ? "replaced by a new attempt"
                : e is OperationCanceledException ? "timed out"
                : e.Message;
            throw new InvalidAssociationException($"failed to connect to {name}: {cause}");
        }
    }

    /// <summary>
    /// Connects after the backoff delay. A new route or an inbound connection from the peer ends the delay, and
    /// restarts a TCP handshake that is waiting to retransmit, because Akka reads nothing from the peer meanwhile.
    /// </summary>
    /// <returns>A connection to the peer, or to the host that is to forward it.</returns>
    private static async Task<(NetworkStream Stream, Address? Via)> Connect(
        Address remote,
        RemotePeer peer,
        CancellationToken cancel
    )
    {
        peer.OnConnecting(remote);
        var (delay, reset) = peer.Backoff.GetNextAttempt();
        await reset
            .WaitAsync(delay, cancel)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        while (true)
        {
            peer.OnConnecting(remote);
            (_, reset) = peer.Backoff.GetNextAttempt();
            var via = peer.Via;
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            var connecting = Tcp.Connect(via ?? remote, attempt.Token);
            await Task.WhenAny(connecting, reset).ConfigureAwait(false);
            await attempt.CancelAsync().ConfigureAwait(false);
            try
            {
                return (await connecting.ConfigureAwait(false), via);
            }
            catch (Exception e) when (reset.IsCompleted && !cancel.IsCancellationRequested && Tcp.IsDisconnect(e))
            {
                // The peer has come back, or the route has changed, since this attempt started.
            }
        }
    }

    private async Task Receive(Connection connection, RemotePeer peer)
    {
        using (var timeout = context.StartHandshakeTimeout())
        {
            if (await connection.ReadHandshake(isInbound: false, timeout.Token).ConfigureAwait(false) is not null)
                peer.Attach(connection, isInbound: false);
        }

        var started = TimeProvider.System.GetTimestamp();
        await connection.Receive().ConfigureAwait(false);
        if (TimeProvider.System.GetElapsedTime(started) < StableAfter)
            peer.Backoff.RecordFailure(context.MaxBackoff);
        else
            peer.Backoff.Reset();
    }
}
