using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Remoting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Security;

/// <summary>Tests certificates in the forms that other CAs issue.</summary>
[Trait("run", "ci")]
public sealed class ExternalCaTests : IDisposable
{
    private const string Host = "ipvland:host";
    private static readonly X509Certificate2 Root = CreateRoot();
    private static readonly X509Certificate2 Middle = Issue(Root, "CN=middle");
    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Hosts_of_different_intermediates_connect_when_they_trust_the_root()
    {
        var other = Issue(Root, "CN=other");
        await using var one = new RemoteSystem(Load(Root, Issue(Middle, "CN=h1", Host), Middle).ForRemoting());
        await using var two = new RemoteSystem(Load(Root, Issue(other, "CN=h1", Host), other).ForRemoting());
        Assert.Equal("ping", await one.Ask(two));
    }

    [Fact]
    public void CA_with_an_RSA_key_issues_a_valid_certificate()
    {
        var now = DateTimeOffset.UtcNow;
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=company", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using var authority = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(9));

        using var issued = CertificateFactory.Issue(authority, "h1", new(Host), now.AddHours(-1), now.AddDays(1));

        Assert.Null(new MeshCredentials(issued, [authority]).Judge(issued));
    }

    [Fact]
    public void Backdated_certificate_of_a_new_CA_starts_with_that_CA()
    {
        var now = DateTimeOffset.UtcNow;
        using var authority = CertificateFactory.CreateAuthority("new", now, now.AddDays(9));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        using var signed = CertificateFactory.Sign(authority, new(key), "h1", [], now.AddHours(-1), now.AddDays(1));

        Assert.Equal(authority.NotBefore, signed.NotBefore);
    }

    [Fact]
    public async Task Intermediate_as_the_only_CA_admits_only_its_own_valid_certificates()
    {
        var own = Load(Middle, Issue(Middle, "CN=h1", Host));
        await using var one = new RemoteSystem(own.ForRemoting());
        await using var two = new RemoteSystem(own.ForRemoting());
        Assert.Equal("ping", await one.Ask(two));

        var (namesake, sibling) = (Issue(Root, "CN=middle"), Issue(Root, "CN=sibling"));
        X509Certificate2[] issuers = [Root, namesake, sibling, own.Certificate];
        foreach (var issuer in issuers)
        {
            var leaf = Issue(issuer, "CN=h1", Host);
            Assert.NotNull(own.Validate(leaf));
            Assert.NotNull((own with { Intermediates = [issuer, Root] }).Validate(leaf));
        }

        Assert.NotNull(own.Validate(Issue(Middle, "CN=h1", Host, days: -1)));
        var expired = Issue(Root, "CN=expired", days: -1);
        Assert.NotNull((own with { Authorities = [expired] }).Validate(Issue(expired, "CN=h1", Host)));
    }

    [Fact]
    public async Task API_accepts_a_client_that_sends_its_intermediate()
    {
        await using var host = new SecuredHost { ClientAuthority = Root };
        await host.Start();
        await host.WaitUntilRegistered();
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, server, _, _) =>
            server?.Issuer == SecuredHost.Authority.Certificate.Subject;
        handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(
            Issue(Middle, "CN=user", "ipvland:reader"),
            [Middle],
            offline: true
        );
        using var http = new HttpClient(handler);
        Assert.NotEmpty(await http.GetStringAsync($"{host.App.Urls.Single()}/v1/networks"));
    }

    [Theory]
    [InlineData("", "h1", "h1")]
    [InlineData("O=example", "h1", "h1")]
    [InlineData("OU=example", "h1", "ops@example.com", "ops@example.com")]
    [InlineData("O=example, CN=h2", "h2", "h2")]
    public void Name_falls_back_to_the_DNS_name_and_earlier_revocations_apply(
        string subject,
        string name,
        string revoked,
        string? email = null
    )
    {
        var peer = PeerCertificate.Of(Issue(Root, subject, Host, email: email));
        Assert.Equal(name, peer.Name);
        Assert.True(Revocations.Covers(revoked, peer), $"earlier name: {peer.LegacyName}");
    }

    [Fact]
    public async Task Unknown_role_is_rejected_with_a_reason()
    {
        await using var host = new RemoteSystem(Load(Root, Issue(Root, "CN=h1", Host)).ForRemoting());
        await using var peer = new RemoteSystem(
            new HostCredentials(Issue(Root, "CN=h2", "ipvland:auditor"), [Root]).ForRemoting()
        );
        var logged = host.WaitForLog("rejected the certificate of 127.0.0.1: certificate h2 has the unknown role");
        peer.EchoAt(host.Address).Tell("ping");
        await logged;
    }

    [Theory]
    [InlineData("")]
    [InlineData("has expired")]
    [InlineData("is signed by middle")]
    [InlineData("is for host h2")]
    [InlineData("run 'ipvland certs --out . --renew --role host h1'")]
    [InlineData("key type: Ed25519")]
    [InlineData("key type: RSA with 1024 bits")]
    public void Check_config_reports_an_unusable_certificate(string problem)
    {
        using var rsa = RSA.Create(1024);
        var files = Write(
            Root,
            problem switch
            {
                "" => Issue(Root, "O=example", Host),
                "has expired" => Issue(Root, "CN=h1", Host, days: -1),
                "is signed by middle" => Issue(Middle, "CN=h1", Host),
                "is for host h2" => Issue(Root, "CN=h2", Host),
                "run 'ipvland certs --out . --renew --role host h1'" => Issue(Root, "CN=printer", "urn:printer"),
                "key type: Ed25519" => Issue(
                    Root,
                    "CN=h1",
                    Host,
                    publicKey: new(new("1.3.101.112"), null, new(new byte[32]))
                ),
                _ => Issue(Root, "CN=h1", Host, publicKey: new(rsa)),
            }
        );
        var config = Path.Combine(_folder, "ipvland.conf");
        File.WriteAllText(
            config,
            $"""
            ipvland.host.name = h1
            ipvland.security.tls.require-role = false
            ipvland.security.tls.ca = "{files.Authorities}"
            ipvland.security.tls.certificate = "{files.Certificate}"
            ipvland.security.tls.key = "{files.Key}"
            """
        );
        using var error = new StringWriter();

        var code = ConfigCheck.Run(config, new Dictionary<string, string>(), TextWriter.Null, error);

        Assert.Contains(problem, error.ToString(), StringComparison.Ordinal);
        Assert.Equal(problem.Length == 0 ? 0 : 2, code);
    }

    /// <summary>Creates a root that, unlike ipvland's own, may sign intermediate CAs.</summary>
    private static X509Certificate2 CreateRoot()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=root", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-3), DateTimeOffset.UtcNow.AddDays(3));
    }

    /// <param name="role">The role of a certificate with the DNS name h1, or null for a CA.</param>
    private static X509Certificate2 Issue(
        X509Certificate2 issuer,
        string subject,
        string? role = null,
        int days = 1,
        PublicKey? publicKey = null,
        string? email = null
    )
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(
            new X500DistinguishedName(subject),
            publicKey ?? new(key),
            HashAlgorithmName.SHA256
        );
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(role is null, false, 0, critical: true));
        if (role is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName("h1");
            if (email is not null)
                names.AddEmailAddress(email);
            names.AddUri(new(role));
            request.CertificateExtensions.Add(names.Build(critical: true));
        }

        var (signer, now) = (
            X509SignatureGenerator.CreateForECDsa(issuer.GetECDsaPrivateKey()!),
            DateTimeOffset.UtcNow
        );
        var issued = request.Create(
            issuer.SubjectName,
            signer,
            now.AddDays(-2),
            now.AddDays(days),
            RandomNumberGenerator.GetBytes(8)
        );
        return publicKey is null ? issued.CopyWithPrivateKey(key) : issued;
    }

    private HostCredentials Load(X509Certificate2 ca, params X509Certificate2[] chain) =>
        HostCredentials.Load(Write(ca, chain));

    private TlsFiles Write(X509Certificate2 ca, params X509Certificate2[] chain)
    {
        var files = new TlsFiles($"{_folder}/ca.pem", $"{_folder}/h1.pem", $"{_folder}/h1.key");
        File.WriteAllText(files.Authorities, ca.ExportCertificatePem());
        File.WriteAllLines(files.Certificate, chain.Select(c => c.ExportCertificatePem()));
        File.WriteAllText(files.Key, chain[0].GetECDsaPrivateKey()?.ExportPkcs8PrivateKeyPem());
        return files;
    }
}
