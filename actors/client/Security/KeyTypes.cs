using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Client.Security;

/// <summary>Checks that a certificate has a key that SslStream can use.</summary>
internal static class KeyTypes
{
    private const int MinRsaBits = 2048;

    /// <summary>The DER-encoded OIDs of P-256, P-384 and P-521.</summary>
    private static readonly string[] Curves = ["06082A8648CE3D030107", "06052B81040022", "06052B81040023"];

    /// <exception cref="CredentialsException">The key is not supported.</exception>
    public static void Check(X509Certificate2 certificate, string file)
    {
        if (DescribeUnsupported(certificate.PublicKey) is { } type)
        {
            throw new CredentialsException(
                $"{file} has an unsupported key type: {type}. Reissue it with an ECDSA key (P-256, P-384 or P-521) "
                    + $"or an RSA key of at least {MinRsaBits} bits."
            );
        }
    }

    /// <returns>The key's type, or null if it is supported.</returns>
    public static string? DescribeUnsupported(PublicKey key)
    {
        using var rsa = key.GetRSAPublicKey();
        if (rsa is not null)
            return rsa.KeySize < MinRsaBits ? $"RSA with {rsa.KeySize} bits" : null;
        return key.Oid.Value switch
        {
            "1.2.840.10045.2.1" => Curves.Contains(Convert.ToHexString(key.EncodedParameters?.RawData ?? []))
                ? null
                : "ECDSA on another curve",
            "1.3.101.112" => "Ed25519",
            "1.3.101.113" => "Ed448",
            var oid => key.Oid.FriendlyName ?? oid ?? "unknown",
        };
    }
}
