using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Client.Security;

/// <summary>Validates certificate chains against the configured CAs only, without network access.</summary>
internal static class CertificateChains
{
    public const string ServerAuth = "1.3.6.1.5.5.7.3.1";
    public const string ClientAuth = "1.3.6.1.5.5.7.3.2";

    /// <param name="usages">The required extended key usages.</param>
    public static X509ChainPolicy CreatePolicy(X509Certificate2Collection authorities, params string[] usages)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        foreach (var usage in usages)
            policy.ApplicationPolicy.Add(new(usage));
        return policy;
    }

    /// <summary>
    /// Returns the errors of a built chain. X509Chain trusts only self-signed CAs, so a missing or unknown root is
    /// ignored if one of the issuers is a configured CA.
    /// </summary>
    public static X509ChainStatusFlags[] GetErrors(X509Chain chain, X509Certificate2Collection authorities)
    {
        if (chain.ChainElements.Count == 0)
            return [X509ChainStatusFlags.PartialChain];
        var isAnchored = chain
            .ChainElements.Skip(1)
            .Any(e => authorities.Any(a => a.RawDataMemory.Span.SequenceEqual(e.Certificate.RawDataMemory.Span)));

        // The last certificate of a partial chain has not been checked for expiry.
        if (
            isAnchored
            && chain.ChainElements[^1].Certificate is var top
            && (TimeProvider.System.GetUtcNow() < top.NotBefore || TimeProvider.System.GetUtcNow() > top.NotAfter)
        )
        {
            return [X509ChainStatusFlags.NotTimeValid];
        }

        var ignored = isAnchored ? X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot : default;
        return [.. chain.ChainStatus.Select(s => s.Status & ~ignored).Where(s => s != X509ChainStatusFlags.NoError)];
    }
}
