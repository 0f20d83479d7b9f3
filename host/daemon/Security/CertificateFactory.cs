using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Security;

/// <summary>Creates a cluster's CA and its certificates, using X.509 v3 and P-256 keys.</summary>
public static class CertificateFactory
{
    private const int SerialBytes = 16;

    /// <summary>Creates a CA that can sign only leaf certificates.</summary>
    public static X509Certificate2 CreateAuthority(string name, DateTimeOffset notBefore, DateTimeOffset notAfter)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(CreateSubject(name), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true,
                hasPathLengthConstraint: true,
                pathLengthConstraint: 0,
                critical: true
            )
        );
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true)
        );
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request.CreateSelfSigned(notBefore, notAfter);
    }

    /// <summary>Creates a host or client certificate with its key, valid for TLS server and client use.</summary>
    /// <param name="role">The role, or null for a certificate without rights.</param>
    public static X509Certificate2 Issue(
        X509Certificate2 authority,
        string name,
        Uri? role,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter
    )
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var signed = Sign(authority, new(key), name, role is null ? [] : [role], notBefore, notAfter);
        return signed.CopyWithPrivateKey(key);
    }

    /// <summary>Creates a certificate for a key that is held elsewhere.</summary>
    /// <param name="rights">The role and any further rights, as subject alternative names.</param>
    /// <param name="address">An address at which clients may verify the holder, or null.</param>
    public static X509Certificate2 Sign(
        X509Certificate2 authority,
        PublicKey key,
        string name,
        IEnumerable<Uri> rights,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        IPAddress? address = null
    )
    {
        var request = new CertificateRequest(CreateSubject(name), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: false,
                hasPathLengthConstraint: false,
                pathLengthConstraint: 0,
                critical: true
            )
        );
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true)
        );
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1"), new("1.3.6.1.5.5.7.3.2")], critical: false)
        );
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                authority,
                includeKeyIdentifier: true,
                includeIssuerAndSerial: false
            )
        );
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        if (address is not null)
            names.AddIpAddress(address);
        foreach (var right in rights)
            names.AddUri(right);
        request.CertificateExtensions.Add(names.Build());
        var start = notBefore > authority.NotBefore ? notBefore : authority.NotBefore;
        var end = notAfter < authority.NotAfter ? notAfter : authority.NotAfter;
        var serial = RandomNumberGenerator.GetBytes(SerialBytes);

        // The overload that takes the CA's certificate rejects a key of another algorithm than the CA's.
        using var ecdsa = authority.GetECDsaPrivateKey();
        using var rsa = authority.GetRSAPrivateKey();
        var signer = ecdsa is null
            ? X509SignatureGenerator.CreateForRSA(rsa!, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa(ecdsa);
        return request.Create(authority.SubjectName, signer, start, end, serial);
    }

    private static X500DistinguishedName CreateSubject(string name)
    {
        var builder = new X500DistinguishedNameBuilder();
        builder.AddCommonName(name);
        return builder.Build();
    }
}
