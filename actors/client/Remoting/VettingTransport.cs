using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;

namespace IpvlanActors.Client.Remoting;

/// <summary>The transport adapter that hosts and clients name in their configuration when TLS is enabled.</summary>
internal sealed class VettingTransportProvider : ITransportAdapterProvider
{
    public Transport Create(Transport wrappedTransport, ExtendedActorSystem system) =>
        new VettingTransport(wrappedTransport, system);
}

/// <summary>
/// Validates a peer's certificate on a separate connection before the real transport connects. Akka.Remote terminates
/// the actor system when an outbound handshake fails, so one expired certificate would repeatedly disconnect every host
/// that contacts it. With this check only the connection attempt fails, and it is retried as usual. Inbound handshakes
/// need no check, because a failure closes only that connection.
/// </summary>
internal sealed class VettingTransport : Transport
{
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly Transport _wrapped;
    private readonly DotNettySslSetup _ssl;
    private readonly ILoggingAdapter _log;

    /// <exception cref="InvalidOperationException">The actor system was given no credentials.</exception>
    public VettingTransport(Transport wrapped, ExtendedActorSystem system)
    {
        (_wrapped, System, Config) = (wrapped, system, wrapped.Config);
        _log = Logging.GetLogger(system, typeof(VettingTransport));
        _ssl = system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } ssl
            ? ssl.Value
            : throw new InvalidOperationException("TLS is enabled, but no credentials are configured.");
    }

    public override string SchemeIdentifier => _wrapped.SchemeIdentifier;

    public override long MaximumPayloadBytes => _wrapped.MaximumPayloadBytes;

    /// <summary>
    /// Starts listening. If peer certificates are available, adds certificate checks to each inbound connection.
    /// </summary>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (address, listener) = await _wrapped.Listen().ConfigureAwait(false);
        if (PeerCertificates.Find(System) is not { } peers)
            return (address, listener);
        var outerListener = new TaskCompletionSource<IAssociationEventListener>();
        _ = outerListener.Task.ContinueWith(
            ready => listener.TrySetResult(new GuardedListener(ready.Result, peers, _log)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
        return (address, outerListener);
    }

    public override bool IsResponsibleFor(Address remote) => _wrapped.IsResponsibleFor(remote);

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        await VerifyHandshake(remoteAddress).ConfigureAwait(false);
        var connection = await _wrapped.Associate(remoteAddress).ConfigureAwait(false);
        return PeerCertificates.Find(System) is { } peers && peers.FindHost(remoteAddress) is { } certificate
            ? new GuardedConnection(connection, peers, _log, certificate)
            : connection;
    }

    public override Task<bool> Shutdown() => _wrapped.Shutdown();

    public override Task<bool> ManagementCommand(object message) => _wrapped.ManagementCommand(message);

    /// <summary>
    /// Performs a trial TLS handshake. TCP connection errors are left for the real transport to report.
    /// </summary>
    private async Task VerifyHandshake(Address peer)
    {
        using var timeout = new CancellationTokenSource(HandshakeTimeout);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(peer.Host!, peer.Port!.Value, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return;
        }

        try
        {
            using var stream = new SslStream(client.GetStream());
            await stream.AuthenticateAsClientAsync(CreateTlsOptions(peer), timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AuthenticationException or IOException or OperationCanceledException)
        {
            _log.Error("TLS handshake with host {Peer} failed: {Reason}", peer, e.Message);
            throw new InvalidAssociationException($"TLS handshake with {peer} failed: {e.Message}", e);
        }
    }

    private SslClientAuthenticationOptions CreateTlsOptions(Address peer) =>
        new()
        {
            TargetHost = peer.Host,
            ClientCertificateContext = SslStreamCertificateContext.Create(
                _ssl.Certificate,
                additionalCertificates: null,
                offline: true
            ),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                _ssl.CustomValidator!(certificate as X509Certificate2, chain, peer.ToString(), errors, _log),
        };
}
