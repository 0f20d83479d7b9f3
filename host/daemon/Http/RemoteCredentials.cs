using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Http;

/// <summary>The result of validating a credential: the caller, or null and the reason for the rejection.</summary>
internal readonly record struct Authentication(Principal? Caller, string Error = "");

/// <summary>
/// Validates tokens and client certificates against the current time, configuration and revocation list. A TLS
/// handshake is not enough, because a connection can outlive its certificate.
/// </summary>
internal sealed class RemoteCredentials(DaemonContext daemon)
{
    private const string Bearer = "Bearer ";

    /// <summary>Caches the CA set that verified each client certificate. A reload loads a new CA set.</summary>
    private readonly ConditionalWeakTable<X509Certificate2, X509Certificate2Collection> _verified = [];

    private NodeContext Node => daemon.Node.Context;

    /// <param name="header">The value of the Authorization header.</param>
    public Authentication Validate(string header)
    {
        var tokens = daemon.Settings.ApiTcp?.Tokens;
        if (
            !header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase)
            || tokens?.Find(header[Bearer.Length..].Trim()) is not { } token
        )
        {
            return new(
                null,
                tokens?.Problem is { Length: > 0 } problem
                    ? $"failed to read the daemon's token file: {problem}"
                    : "the request has no valid credential. Send a token from ipvland.api.tcp.tokens "
                        + "(Authorization: Bearer ...) or a certificate signed by ipvland.api.tcp.client-ca."
            );
        }

        if (token.HasExpired(Node.Clock.GetUtcNow()))
            return new(null, $"the token of {token.Name} has expired. Generate a new one with 'ipvland token'.");
        return Node.ReadModels.IsRevoked(token.Name, token.Hash)
            ? Revoked("token", token.Name)
            : new(new($"token {token.Name}") { Role = ToCallerRole(token.Role), Networks = token.Networks });
    }

    public Authentication Validate(X509Certificate2 certificate, X509Certificate2Collection authorities)
    {
        PeerCertificate peer;
        try
        {
            peer = PeerCertificate.Of(certificate);
        }
        catch (CredentialsException e)
        {
            return new(null, e.Message);
        }

        if (Node.Clock.GetUtcNow().UtcDateTime > certificate.NotAfter.ToUniversalTime())
        {
            return new(
                null,
                $"the certificate of {peer.Name} has expired. Renew it with 'ipvlanctl access renew {peer.Name}', or "
                    + "with 'ipvland certs --renew' if that command created it."
            );
        }

        if (!IsSigned(certificate, authorities))
            return new(null, $"the CA of {peer.Name} is no longer trusted. Use a certificate from the current CA.");
        if (peer.MissingRole is { } reason)
            return new(null, reason);
        return Node.ReadModels.IsRevoked(peer)
            ? Revoked("certificate", peer.Name)
            : new(new($"certificate {peer.Name}") { Role = ToCallerRole(peer.Role), Networks = peer.Networks });
    }

    private bool IsSigned(X509Certificate2 certificate, X509Certificate2Collection authorities)
    {
        if (_verified.TryGetValue(certificate, out var last) && ReferenceEquals(last, authorities))
            return true;
        if (!new ClientAuthorities(authorities).IsTrusted(certificate))
            return false;
        _verified.AddOrUpdate(certificate, authorities);
        return true;
    }

    private static CallerRole ToCallerRole(CertificateRole role) =>
        role switch
        {
            CertificateRole.Host or CertificateRole.Admin => CallerRole.Admin,
            CertificateRole.Client => CallerRole.Client,
            CertificateRole.Attach => CallerRole.Attach,
            CertificateRole.Connect => CallerRole.Connect,
            _ => CallerRole.Reader,
        };

    private static CallerRole ToCallerRole(TokenRole role) =>
        role switch
        {
            TokenRole.Admin => CallerRole.Admin,
            TokenRole.Client => CallerRole.Client,
            TokenRole.Attach => CallerRole.Attach,
            TokenRole.Connect => CallerRole.Connect,
            _ => CallerRole.Reader,
        };

    private static Authentication Revoked(string kind, string name) =>
        new(null, $"the {kind} of {name} was revoked. Run 'ipvlanctl access ls' for details.");
}
