using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>
/// Creates a certificate issued by an intermediate CA, as is common in companies, and inspects the chain that a server
/// sends.
/// </summary>
internal sealed class CertificateChainFixture
{
    private static readonly DateTimeOffset From = DateTimeOffset.UtcNow.AddDays(-1);
    private static readonly DateTimeOffset To = DateTimeOffset.UtcNow.AddDays(1);

    /// <summary>Writes h1.pem, h1.key, between.pem and root.pem to the folder.</summary>
    public CertificateChainFixture(string folder)
    {
        var root = Authority("root", null);
        var intermediate = Authority("between", root);
        Leaf = CertificateFactory.Issue(intermediate, "h1", new("ipvland:host"), From, To);
        foreach (var (name, certificate) in new[] { ("root", root), ("between", intermediate), ("h1", Leaf) })
            File.WriteAllText(Path.Combine(folder, name + ".pem"), certificate.ExportCertificatePem() + "\n");
        File.WriteAllText(Path.Combine(folder, "h1.key"), Leaf.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
    }

    public X509Certificate2 Leaf { get; }

    /// <returns>The subjects of the certificates that the server sends in addition to its own.</returns>
    public async Task<IReadOnlyList<string>> GetSentSubjects(Uri server)
    {
        var sent = new List<string>();
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.ClientCertificates = [Leaf];
        handler.SslOptions.RemoteCertificateValidationCallback = (_, _, chain, _) =>
        {
            sent.AddRange(chain!.ChainPolicy.ExtraStore.Select(c => c.Subject));
            return true;
        };
        using var http = new HttpClient(handler) { BaseAddress = server };
        using var response = await http.GetAsync("v1/version");
        return sent;
    }

    private static X509Certificate2 Authority(string name, X509Certificate2? issuer)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true,
                hasPathLengthConstraint: false,
                pathLengthConstraint: 0,
                critical: true
            )
        );
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return issuer is null
            ? request.CreateSelfSigned(From, To)
            : request.Create(issuer, From, To, [1]).CopyWithPrivateKey(key);
    }
}
