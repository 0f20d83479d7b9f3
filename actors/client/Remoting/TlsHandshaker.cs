using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>Performs mutual TLS handshakes with the current credentials.</summary>
internal sealed class TlsHandshaker(TlsSetup setup, AccessSetup access)
{
    private static readonly SslApplicationProtocol EnrolmentProtocol = new(TlsSetup.EnrolmentProtocol);

    private readonly Lock _lock = new();
    private (X509Certificate2 Certificate, SslStreamCertificateContext Context)? _cached;

    /// <returns>The handler for the connection, or null if the connection belongs to Akka.</returns>
    public EnrolmentHandler? FindHandler(SslStream stream) =>
        stream.NegotiatedApplicationProtocol == EnrolmentProtocol ? setup.Enrolment : null;

    /// <exception cref="CredentialsException">The peer has no valid host certificate.</exception>
    public async Task<PeerCertificate> Connect(SslStream stream, string host, CancellationToken cancel)
    {
        var credentials = setup.Credentials;
        var result = default(Validation);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = host.Trim('[', ']'),
            ClientCertificateContext = GetContext(credentials),
            CertificateChainPolicy = credentials.CreateChainPolicy(),
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                (result = Validate(credentials, certificate, chain, mustBeHost: true)).Peer is not null,
        };
        try
        {
            await stream.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
        }
        catch (Exception) when (result.Rejection is { } reason)
        {
            throw new CredentialsException(reason);
        }

        return result.Require();
    }

    /// <returns>The peer's certificate. Only an enrolment connection can have none.</returns>
    /// <exception cref="CredentialsException">The peer's certificate was rejected.</exception>
    public async Task<PeerCertificate?> Accept(SslStream stream, CancellationToken cancel)
    {
        var credentials = setup.Credentials;
        var result = default(Validation);
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = GetContext(credentials),
            CertificateChainPolicy = credentials.CreateChainPolicy(),
            ClientCertificateRequired = true,
            AllowTlsResume = false, // A resumed session lacks the peer's intermediate certificates.
            ApplicationProtocols = setup.Enrolment is null ? null : [EnrolmentProtocol],
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                (result = Validate(credentials, certificate, chain, mustBeHost: false)).Peer is not null
                || setup.Enrolment is not null,
        };
        try
        {
            await stream.AuthenticateAsServerAsync(options, cancel).ConfigureAwait(false);
        }
        catch (Exception) when (result.Rejection is { } reason)
        {
            throw new CredentialsException(reason);
        }

        return FindHandler(stream) is null ? result.Require() : result.Peer;
    }

    /// <summary>Evaluates the chain that SslStream has built, which saves verifying the signatures twice.</summary>
    private Validation Validate(
        MeshCredentials credentials,
        X509Certificate? presented,
        X509Chain? chain,
        bool mustBeHost
    )
    {
        if (presented is not X509Certificate2 certificate || chain is null)
            return default;
        if (credentials.ValidateChain(certificate, chain, mustBeHost) is { } reason)
            return new(null, reason);
        var peer = PeerCertificate.Of(certificate);
        return access.IsRevoked(peer)
            ? new(null, $"certificate {peer.Name} was revoked. Run 'ipvlanctl access ls' to see who revoked it.")
            : new(peer, null);
    }

    private SslStreamCertificateContext GetContext(MeshCredentials credentials)
    {
        lock (_lock)
        {
            if (_cached is { } cached && ReferenceEquals(cached.Certificate, credentials.Certificate))
                return cached.Context;
            var context = SslStreamCertificateContext.Create(
                credentials.Certificate,
                [.. credentials.Intermediates, .. credentials.Authorities],
                offline: true,
                SslCertificateTrust.CreateForX509Collection(credentials.Authorities)
            );
            _cached = (credentials.Certificate, context);
            return context;
        }
    }

    private readonly record struct Validation(PeerCertificate? Peer, string? Rejection)
    {
        public PeerCertificate Require() =>
            Rejection is null
                ? Peer ?? throw new AuthenticationException("no certificate was presented.")
                : throw new CredentialsException(Rejection);
    }
}
