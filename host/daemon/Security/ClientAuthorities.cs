using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Security;

/// <summary>The CAs whose client certificates the API accepts.</summary>
public sealed record ClientAuthorities(X509Certificate2Collection Authorities)
{
    /// <summary>
    /// The intermediates that a connection sent with its certificate. Kestrel exposes them only during the handshake,
    /// but requests are validated later.
    /// </summary>
    private static readonly ConditionalWeakTable<X509Certificate2, X509Certificate2Collection> Intermediates = [];

    /// <exception cref="CredentialsException">The file contains no certificate.</exception>
    public static ClientAuthorities Load(string file)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPem(CredentialFile.ReadAllText(file));
        return authorities.Count > 0
            ? new(authorities)
            : throw new CredentialsException($"{file} contains no PEM certificate.");
    }

    /// <param name="handshake">The chain of the TLS handshake, or null after the handshake.</param>
    public bool IsTrusted(X509Certificate2 certificate, X509Chain? handshake = null)
    {
        if (handshake?.ChainPolicy.ExtraStore is { Count: > 0 } sent)
        {
            // Copy the certificates, because SslStream disposes its own.
            Intermediates.AddOrUpdate(certificate, [.. sent.Select(c => new X509Certificate2(c))]);
        }

        using var chain = new X509Chain();
        chain.ChainPolicy = CertificateChains.CreatePolicy(Authorities, CertificateChains.ClientAuth);
        if (Intermediates.TryGetValue(certificate, out var intermediates))
            chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        return chain.Build(certificate) || CertificateChains.GetErrors(chain, Authorities).Length == 0;
    }
}
