using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Defines the names, lifetimes and signing requests of enrolled hosts' certificates.</summary>
/// <remarks>
/// A certificate is valid from the start of its CA, and a new CA from a fixed date. Neither start depends on the
/// issuer's clock, so a certificate that was issued while the clock was ahead remains valid after the correction.
/// </remarks>
internal static class HostCertificates
{
    private const int MaxNameLength = 63;
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);
    private static readonly TimeSpan AuthorityLifetime = TimeSpan.FromDays(20 * 365);
    private static readonly TimeSpan Backdating = TimeSpan.FromHours(1);

    /// <summary>Later than the dates to which a clock without a battery resets, which must validate nothing.</summary>
    private static readonly DateTimeOffset AuthorityStart = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static X509Certificate2 CreateAuthority(DateTimeOffset now) =>
        CertificateFactory.CreateAuthority(
            $"ipvland cluster CA {RandomNumberGenerator.GetHexString(6, lowercase: true)}",
            now - Backdating < AuthorityStart ? now - Backdating : AuthorityStart,
            now + AuthorityLifetime
        );

    /// <summary>Returns a host certificate in PEM format.</summary>
    /// <param name="address">The host's cluster address, or null while it is not a member.</param>
    public static string Issue(
        X509Certificate2 authority,
        PublicKey key,
        string name,
        DateTimeOffset now,
        Ip? address = null
    )
    {
        var role = PeerCertificate.RoleUri(CertificateRole.Host, []);
        var (end, ip) = (now + Lifetime, address?.ToIPAddress());
        using var certificate = CertificateFactory.Sign(authority, key, name, [role], authority.NotBefore, end, ip);
        return certificate.ExportCertificatePem();
    }

    /// <summary>
    /// Returns whether the certificate is invalid now, or a third of its lifetime has passed and the CA can extend it.
    /// An unusually late expiry is kept: a clock that is behind would replace it with one that has already passed.
    /// </summary>
    public static bool IsRenewalDue(X509Certificate2 certificate, X509Certificate2 authority, DateTimeOffset now) =>
        now < certificate.NotBefore
        || now > certificate.NotAfter
        || (certificate.NotAfter - now < Lifetime * 2 / 3 && certificate.NotAfter < authority.NotAfter);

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
