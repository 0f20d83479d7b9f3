using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Defines the names, lifetimes and signing requests of enrolled hosts' certificates.</summary>
internal static class HostCertificates
{
    private const int MaxNameLength = 63;
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);
    private static readonly TimeSpan AuthorityLifetime = TimeSpan.FromDays(20 * 365);
    private static readonly TimeSpan Backdating = TimeSpan.FromHours(1);

    public static X509Certificate2 CreateAuthority(DateTimeOffset now) =>
        CertificateFactory.CreateAuthority(
            $"ipvland cluster CA {RandomNumberGenerator.GetHexString(6, lowercase: true)}",
            now - Backdating,
            now + AuthorityLifetime
        );

    /// <summary>Returns a host certificate in PEM format.</summary>
    public static string Issue(X509Certificate2 authority, PublicKey key, string name, DateTimeOffset now)
    {
        var role = PeerCertificate.RoleUri(CertificateRole.Host, []);
        using var certificate = Sign(authority, key, name, role, now, Lifetime);
        return certificate.ExportCertificatePem();
    }

    /// <summary>Creates a certificate that machines with slightly slow clocks also accept.</summary>
    public static X509Certificate2 Sign(
        X509Certificate2 authority,
        PublicKey key,
        string name,
        Uri role,
        DateTimeOffset now,
        TimeSpan lifetime
    )
    {
        var notBefore = now - Backdating > authority.NotBefore ? now - Backdating : authority.NotBefore;
        return CertificateFactory.Sign(authority, key, name, role, notBefore, now + lifetime);
    }

    /// <summary>Returns whether a third of the lifetime has passed, or the clock was ahead at issuance.</summary>
    public static bool IsRenewalDue(X509Certificate2 certificate, DateTimeOffset now) =>
        now < certificate.NotBefore || now - certificate.NotBefore > (certificate.NotAfter - certificate.NotBefore) / 3;

    public static string CreateRequest(ECDsa key) =>
        new CertificateRequest("CN=host", key, HashAlgorithmName.SHA256).CreateSigningRequestPem();

    /// <summary>Verifies a signing request and returns its key. Its subject and extensions are ignored.</summary>
    public static Result<PublicKey> ReadRequest(string pem)
    {
        try
        {
            var key = CertificateRequest.LoadSigningRequestPem(pem, HashAlgorithmName.SHA256).PublicKey;
            using var curve = key.GetECDsaPublicKey();
            return curve?.KeySize == 256 ? key : throw new CryptographicException("The key must be ECDSA P-256.");
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            return new Refusal(RefusalCodes.RequestInvalid, $"invalid certificate request: {e.Message}");
        }
    }

    public static Refusal? CheckName(string name) =>
        name.Length is 0 or > MaxNameLength
        || name.Split('.').Any(label => label is "" or ['-', ..] or [.., '-'])
        || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_')
            ? new(
                RefusalCodes.RequestInvalid,
                $"'{name[..Math.Min(name.Length, 2 * MaxNameLength)]}' cannot be used as a host name in a certificate. "
                    + $"Set ipvland.host.name to a DNS name of at most {MaxNameLength} characters."
            )
            : null;
}
