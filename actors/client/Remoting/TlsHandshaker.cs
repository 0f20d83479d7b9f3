using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>Performs mutual TLS handshakes with the current credentials.</summary>
internal sealed class TlsHandshaker(TlsSetup setup, AccessSetup access)
{
    private readonly Lock _lock = new();
    private (X509Certificate2 Certificate, SslStreamCertificateContext Context)? _cached;

    /// <returns>The handler for the connection, or null if the connection belongs to Akka.</returns>
    public EnrolmentHandler? FindHandler(SslStream stream) =>
        stream.NegotiatedApplicationProtocol == ContactDialer.Enrolment ? setup.Enrolment : null;

    public HttpHandler? Http => setup.Http;

    public X509Certificate2Collection Authorities => setup.Credentials.Authorities;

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

    /// <returns>The peer's certificate, which is valid unless the connection has negotiated a protocol.</returns>
    /// <exception cref="CredentialsException">The peer's certificate was rejected.</exception>
    public async Task<Validation> Accept(SslStream stream, CancellationToken cancel)
    {
        var credentials = setup.Credentials;
        var result = default(Validation);
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = GetContext(credentials),
            CertificateChainPolicy = credentials.CreateChainPolicy(),
            ClientCertificateRequired = true,
            AllowTlsResume = false, // A resumed session lacks the peer's intermediate certificates.
            ApplicationProtocols = setup.Enrolment is null
                ? [ContactDialer.Api]
                : [ContactDialer.Api, ContactDialer.Enrolment],
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                (result = Validate(credentials, certificate, chain, mustBeHost: false)).Peer is not null
                || setup.Enrolment is not null
                || stream.NegotiatedApplicationProtocol == ContactDialer.Api,
        };
        try
        {
            await stream.AuthenticateAsServerAsync(options, cancel).ConfigureAwait(false);
        }
        catch (Exception) when (result.Rejection is { } reason)
        {
            throw new CredentialsException(reason);
        }

        return stream.NegotiatedApplicationProtocol == default ? new(result.Require(), null) : result;
    }

    /// <summary>Decides what to tell an API caller. Hosts' certificates get no HTTP API on the cluster port.</summary>
    public Admission Admit(Validation caller) =>
        caller.Peer switch
        {
            null => caller.Cause ?? Admission.Untrusted,
            { } peer when access.Clock.GetUtcNow() > peer.NotAfter => Admission.Expired,
            _ when !access.ServesClients => Admission.ApiDisabled,
            _ when !access.HasRevocationList() => Admission.NoRevocationList,
            { MayBeHost: false } when setup.Http is not null => Admission.ServesHttp,
            _ => Admission.Accepted,
        };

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
        {
            var errors = CertificateChains.GetErrors(chain, credentials.Authorities);
            return new(null, reason, errors is [X509ChainStatusFlags.NotTimeValid] ? Admission.Expired : null);
        }

        var peer = PeerCertificate.Of(certificate);
        return access.IsRevoked(peer)
            ? new(
                null,
                $"certificate {peer.Name} was revoked. Run 'ipvlanctl access ls' to see who revoked it.",
                Admission.Revoked
            )
            : new(peer, null);
    }

    private SslStreamCertificateContext GetContext(MeshCredentials credentials)
    {
        lock (_lock)
        {
            if (_cached is { } cached && ReferenceEquals(cached.Certificate, credentials.Certificate))
                return cached.Context;
            var context = credentials.CreateContext();
            _cached = (credentials.Certificate, context);
            return context;
        }
    }

    /// <param name="Cause">The kind of rejection, or null if the certificate is simply not trusted.</param>
    internal readonly record struct Validation(PeerCertificate? Peer, string? Rejection, Admission? Cause = null)
    {
        public PeerCertificate Require() =>
            Rejection is null
                ? Peer ?? throw new AuthenticationException("no certificate was presented.")
                : throw new CredentialsException(Rejection);
    }
}
