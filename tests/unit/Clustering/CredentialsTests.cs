using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Security;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Tests <c>ipvland certs</c> and a host's validation of its own TLS files.</summary>
public sealed class CredentialsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-certs-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Certs_command_creates_host_credentials_and_is_idempotent()
    {
        Assert.Equal(0, RunCerts("h1", "h2").Code);
        var before = ReadAllFiles();
        var one = HostCredentials.Load(Files("h1"));
        Assert.Null(one.Validate(HostCredentials.Load(Files("h2")).Certificate));
        Assert.All(["ca.key", "h1.key"], key =>
            Assert.Equal(
                UnixFileMode.UserRead | UnixFileMode.UserWrite,
                File.GetUnixFileMode(Path.Combine(_folder, key))
            )
        );

        Assert.Contains("already exists", RunCerts("h1", "h2").Output, StringComparison.Ordinal);
        Assert.Equal(before, ReadAllFiles());

        Assert.Equal(0, RunCerts("h3").Code);
        Assert.Null(one.Validate(HostCredentials.Load(Files("h3")).Certificate));
        Assert.Equal(0, RunCerts("h1", "--renew").Code);
        Assert.NotEqual(one.Certificate.SerialNumber, HostCredentials.Load(Files("h1")).Certificate.SerialNumber);
    }

    [Fact]
    public void Certs_warns_of_a_CA_that_the_cluster_does_not_trust()
    {
        var (cluster, other) = (Path.Combine(_folder, "cluster"), Path.Combine(_folder, "other"));
        var enrolled = new AuthorityCheck(Path.Combine(cluster, "ca.pem"));
        var unknown = new AuthorityCheck(clusterAuthority: null);
        AssertRun(unknown, cluster, "--role client first", "is a new CA, which no existing cluster trusts");
        AssertRun(enrolled, cluster, "--role client second", "");

        AssertRun(enrolled, other, "--role client billing", "run 'ipvlanctl access issue NAME --role ROLE'");
        AssertRun(enrolled, other, "--role reader eve", "is not the CA of this host's cluster");
        AssertRun(enrolled, other + "2", "h4", "is not the CA of this host's cluster");

        static void AssertRun(AuthorityCheck check, string folder, string line, string message)
        {
            using var error = new StringWriter();
            Assert.Equal(
                0,
                CertificatesCommand.Run(["--out", folder, .. line.Split(' ')], TextWriter.Null, error, check)
            );
            Assert.Contains(message, error.ToString(), StringComparison.Ordinal);
            Assert.Equal(message.Length == 0, error.ToString().Length == 0);
        }
    }

    [Fact]
    public void Certificate_has_the_requested_role_and_keeps_it_on_renewal()
    {
        Assert.Equal(0, RunCerts("h1").Code);
        Assert.Equal(0, RunCerts("--role", "reader", "eve").Code);
        Assert.Equal(0, RunCerts("--role", "client", "--networks", "lab,team-a-*", "ci").Code);
        foreach (
            var renewal in (string[][])
                [
                    [],
                    ["--renew", "h1", "eve", "ci"],
                ]
        )
        {
            if (renewal.Length > 0)
                Assert.Equal(0, RunCerts(renewal).Code);
            Assert.Equal(("h1", CertificateRole.Host, ""), ReadRole("h1"));
            Assert.Equal(("eve", CertificateRole.Reader, ""), ReadRole("eve"));
            Assert.Equal(("ci", CertificateRole.Client, "lab team-a-*"), ReadRole("ci"));
        }

        Assert.Contains("--role client", RunCerts("--networks", "lab", "h2").Error, StringComparison.Ordinal);
        Assert.Equal(2, RunCerts("--role", "client", "--networks", "lab;x", "ci2").Code);
    }

    [Fact]
    public void Host_refuses_to_load_a_certificate_issued_to_a_client_or_another_host()
    {
        RunCerts("h1", "h2.example.com");
        RunCerts("--role", "client", "ci");
        Assert.Contains(
            "was issued to the client ci, but a host certificate is required",
            GetLoadError(Files("ci")),
            StringComparison.Ordinal
        );
        var other = GetLoadError(Files("h1") with { Host = "h3" });
        Assert.Contains("is for host h1, but this host is named h3", other, StringComparison.Ordinal);
        HostCredentials.Load(Files("h1") with { Host = "h1.example.com" });
        HostCredentials.Load(Files("h2.example.com") with { Host = "h2" });
        Assert.Contains("h1", GetLoadError(Files("h1") with { Host = "h2.example.com" }), StringComparison.Ordinal);
    }

    [Fact]
    public void Renewal_gives_the_host_role_to_a_certificate_without_one()
    {
        RunCerts("h1");
        var old = new TestAuthority("our CA").WithoutRole("h1");
        File.WriteAllText(Files("h1").Certificate, old.Certificate.ExportCertificatePem());
        Assert.Equal(0, RunCerts("--renew", "h1").Code);
        Assert.Equal(("h1", CertificateRole.Host, ""), ReadRole("h1"));
    }

    [Theory]
    [InlineData("ca")]
    [InlineData("../h1")]
    [InlineData("h 1")]
    public void Invalid_name_is_rejected_and_no_files_are_created(string name)
    {
        var (code, _, error) = RunCerts(name);
        Assert.Equal(1, code);
        Assert.Contains(name, error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(_folder));
    }

    [Fact]
    public void Host_rejects_its_own_invalid_TLS_files_with_a_reason()
    {
        RunCerts("h1", "h2");
        Assert.Contains(
            "failed to read",
            GetLoadError(Files("h1") with { Key = Files("h2").Key }),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "contains no PEM certificate",
            GetLoadError(Files("h1") with { Authorities = Files("h1").Key }),
            StringComparison.Ordinal
        );
        var foreign = Path.Combine(_folder, "foreign");
        CertificatesCommand.Run(["--out", foreign, "h1"], TextWriter.Null, TextWriter.Null);
        Assert.Contains(
            "is signed by",
            GetLoadError(Files("h1") with { Authorities = Path.Combine(foreign, "ca.pem") }),
            StringComparison.Ordinal
        );
        File.WriteAllText(Files("h1").Certificate, "junk");
        Assert.Contains("failed to read", GetLoadError(Files("h1")), StringComparison.Ordinal);
    }

    [Fact]
    public void Certificate_validation_errors_describe_the_problem()
    {
        var (ours, theirs) = (new TestAuthority("our CA"), new TestAuthority("their CA"));
        var validator = ours.Host("judge");
        Assert.Null(validator.Validate(ours.Host("h2").Certificate));
        Assert.Equal("no certificate was presented.", validator.Validate(null));
        Assert.Equal(
            "certificate h2 is signed by their CA, but this host trusts our CA. All hosts must use the same CA. "
                + "Check which one is the cluster's CA.",
            validator.Validate(theirs.Host("h2").Certificate)
        );
        Assert.StartsWith(
            "certificate h2 (valid from ",
            validator.Validate(ours.Expired("h2").Certificate),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "or its CA has expired or is not yet valid. Renew it, or correct this host's clock.",
            validator.Validate(ours.NotYetValid("h2").Certificate),
            StringComparison.Ordinal
        );
        Assert.Null(
            (validator with { Authorities = [theirs.Certificate, ours.Certificate] }).Validate(
                theirs.Host("h2").Certificate
            )
        );
    }

    [Theory]
    [InlineData("ca = x", "ipvland.security.tls.certificate is not set")]
    [InlineData("ca = /none, certificate = /none, key = /none", "ipvland.security.tls.ca = /none: file not found")]
    public void Invalid_TLS_settings_are_rejected_by_name(string tls, string expected)
    {
        var file = Path.Combine(_folder, "ipvland.conf");
        var settings = tls.Replace(", ", "\n", StringComparison.Ordinal)
            .Replace("= x", $"= \"{file}\"", StringComparison.Ordinal);
        File.WriteAllText(file, $"ipvland.security.tls {{\n{settings}\n}}");
        var refused = Assert.Throws<ConfigException>(() =>
            DaemonSettings.Read(
                HoconFiles.Load(file, new Dictionary<string, string>()),
                _folder,
                Path.Combine(_folder, "s")
            )
        );
        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
    }

    private static string GetLoadError(TlsFiles files) =>
        Assert.Throws<CredentialsException>(() => HostCredentials.Load(files)).Message;

    private TlsFiles Files(string host) =>
        new(
            Path.Combine(_folder, "ca.pem"),
            Path.Combine(_folder, host + ".pem"),
            Path.Combine(_folder, host + ".key")
        );

    private (string Name, CertificateRole Role, string Networks) ReadRole(string name)
    {
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(Files(name).Certificate);
        var peer = PeerCertificate.Of(certificate);
        return (peer.Name, peer.Role, string.Join(' ', peer.Networks));
    }

    private string ReadAllFiles() =>
        string.Join('\n', Directory.GetFiles(_folder).Order().Select(f => f + File.ReadAllText(f)));

    private (int Code, string Output, string Error) RunCerts(params string[] args)
    {
        var (output, error) = (new StringWriter(), new StringWriter());
        return (
            CertificatesCommand.Run(["--out", _folder, .. args], output, error),
            output.ToString(),
            error.ToString()
        );
    }
}
