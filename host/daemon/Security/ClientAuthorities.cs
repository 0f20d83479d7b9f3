using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Security;

/// <summary>The CAs whose client certificates the API accepts.</summary>
public sealed record ClientAuthorities(X509Certificate2Collection Authorities)
{
    private const string ClientAuthOid = "1.3.6.1.5.5.7.3.2";

    /// <exception cref="CredentialsException">The file contains no certificate.</exception>
    public static ClientAuthorities Load(string file)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(file);
        return authorities.Count > 0
            ? new(authorities)
            : throw new CredentialsException($"{file} contains no PEM certificate.");
    }

    public bool IsTrusted(X509Certificate2 certificate)
    {
        using var chain = new X509Chain();
        var policy = chain.ChainPolicy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(Authorities);
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.DisableCertificateDownloads = true;
        policy.ApplicationPolicy.Add(new(ClientAuthOid));
        return chain.Build(certificate);
    }
}
