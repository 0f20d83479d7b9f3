using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using IpvlanActors.Client;
using IpvlanActors.Client.Connections;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Verifies that a client that cannot connect names the cause.</summary>
[Trait("run", "ci")]
public sealed class ConnectionErrorTests : IDisposable
{
    private static readonly TestAuthority Ca = new("our CA");
    private static readonly TestAuthority OtherCa = new("their CA");

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-profile-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Connection_reports_why_each_contact_fails_until_one_replies()
    {
        var (port, closed) = (FreePort.Next(), $"127.0.0.1:{FreePort.Next()}");
        var contact = $"127.0.0.1:{port}";
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port)
        {
            Credentials = () => ActorSystemSetup.Create(Ca.IssueForRole(CertificateRole.Host, "h1").ForRemoting()),
        };
        await host.Start();
        await Eventually.True(() => host.ReadModels.RevocationList.IsKnown, "the host has registered", seconds: 60);
        Assert.IsType<AccessReply>(await host.Ask(new ChangeAccessCommand("ci", IsRevoked: true)));
        var (revoked, foreign) = (
            Ca.IssueForRole(CertificateRole.Client, "ci"),
            OtherCa.IssueForRole(CertificateRole.Client, "web")
        );

        await Task.WhenAll(
            AssertProblem(contact, foreign.Mesh, "wrong CA. The host's certificate is signed by 'our CA'"),
            AssertProblem(contact, new(foreign.Certificate, [Ca.Certificate]), "does not trust certificate web"),
            AssertProblem(contact, Ca.Expired("old").Mesh, "certificate old expired at"),
            AssertProblem(contact, null, "has no credentials. If the host uses TLS, set Profile"),
            AssertProblem(closed, revoked.Mesh, $"{closed}: unreachable (connection refused)")
        );

        await using var connection = ReceptionistConnection.Open(new() { Profile = WriteProfile(revoked, contact) });
        await WaitForProblem(connection, $"{contact}: certificate ci was revoked");
        Assert.IsType<AccessReply>(await host.Ask(new ChangeAccessCommand("ci", IsRevoked: false)));
        await Eventually.True(() => connection.Problem is null, "the client connects", seconds: 60);
    }

    [Fact]
    public async Task Actor_system_with_the_documented_settings_connects_through_its_own_remoting()
    {
        var port = FreePort.Next();
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port)
        {
            Credentials = () => ActorSystemSetup.Create(Ca.IssueForRole(CertificateRole.Host, "h1").ForRemoting()),
        };
        await host.Start();
        var config = ConfigurationFactory.ParseString(
            """
            akka.loglevel = OFF
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0, enable-ssl = on }
            """
        );
        var tls = Ca.IssueForRole(CertificateRole.Client, "billing").Mesh.ForRemoting();
        using var system = ActorSystem.Create(
            "billing",
            BootstrapSetup.Create().WithConfig(config.WithFallback(IpvlanClient.Config)).And(tls)
        );

        await using var client = IpvlanClient.Connect(system, [$"127.0.0.1:{port}"]);

        Assert.Equal("h1", (await client.Cluster()).Self.Name);
    }

    [Fact]
    public async Task Timeout_names_the_cause()
    {
        var closed = $"127.0.0.1:{FreePort.Next()}";
        await using var client = IpvlanClient.Connect(new() { Contacts = [closed], Timeout = TimeSpan.FromSeconds(1) });
        await Eventually.True(
            async () =>
                (await Assert.ThrowsAsync<TimeoutException>(() => client.Networks())).Message.Contains(
                    $"{closed}: unreachable",
                    StringComparison.Ordinal
                ),
            "the exception names the contact"
        );
    }

    [Fact]
    public void Unusable_profile_is_rejected_when_the_client_is_created()
    {
        var valid = Ca.IssueForRole(CertificateRole.Client, "ci");
        AssertRejected(Path.Combine(_folder, "missing"), "no such file. Create a profile with 'ipvlanctl access issue");
        AssertRejected(WriteProfile(Ca.Expired("old")), "Renew it with 'ipvlanctl access renew old'");
        AssertRejected(WriteProfile(valid with { Authorities = [OtherCa.Certificate] }), "is signed by our CA");
        AssertRejected(WriteProfile(valid, "h1"), "invalid contacts 'h1'");

        var path = WriteProfile(valid);
        var text = File.ReadAllText(path);
        File.WriteAllText(path, text[..200]);
        AssertRejected(path, "is not a profile");
        File.WriteAllText(path, text + new string('#', CredentialFile.MaxBytes));
        AssertRejected(path, "larger than 1 MiB");
        File.WriteAllText(
            path,
            "key = other.key\n" + text[..text.IndexOf("-----BEGIN PRIVATE", StringComparison.Ordinal)]
        );
        AssertRejected(path, "other.key, the private key of profile");
        File.WriteAllText(Path.Combine(_folder, "other.key"), GetKey(Ca.Host()));
        AssertRejected(path, "does not belong to the certificate");
        File.WriteAllText(Path.Combine(_folder, "other.key"), GetKey(valid));
        Assert.True(ClientProfile.Load(path).Credentials.Certificate.HasPrivateKey);
    }

    [Fact]
    public void Missing_or_conflicting_configuration_is_named()
    {
        var missing = Assert.Throws<ArgumentException>(() => IpvlanClient.Connect(new()));
        Assert.Contains("Set Profile", missing.Message, StringComparison.Ordinal);
        var both = Assert.Throws<ArgumentException>(() =>
            IpvlanClient.Connect(new() { Profile = "a", Credentials = Ca.Host().Mesh })
        );
        Assert.Contains("both Profile and Credentials", both.Message, StringComparison.Ordinal);

        using var local = ActorSystem.Create("local", IpvlanClient.Config);
        var error = Assert.Throws<InvalidOperationException>(() => IpvlanClient.Connect(local, ["127.0.0.1:1"]));
        Assert.Contains("akka.actor.provider = remote", error.Message, StringComparison.Ordinal);
    }

    private static async Task AssertProblem(string contact, MeshCredentials? credentials, string cause)
    {
        await using var connection = ReceptionistConnection.Open(
            new() { Contacts = [contact], Credentials = credentials }
        );
        await WaitForProblem(connection, cause);
    }

    private static Task WaitForProblem(ReceptionistConnection connection, string cause) =>
        Eventually.True(
            () => connection.Problem?.Contains(cause, StringComparison.Ordinal) == true,
            cause,
            seconds: 60
        );

    private static void AssertRejected(string profile, string cause)
    {
        var error = Assert.Throws<CredentialsException>(() => IpvlanClient.Connect(new() { Profile = profile }));
        Assert.Contains(cause, error.Message, StringComparison.Ordinal);
    }

    private static string GetKey(HostCredentials credentials) =>
        credentials.Certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem();

    private string WriteProfile(HostCredentials credentials, string contact = "127.0.0.1:1")
    {
        var path = Path.Combine(_folder, "test.ipvland");
        File.WriteAllText(
            path,
            ClientProfile.Format(
                [contact],
                credentials.Certificate.ExportCertificatePem(),
                credentials.Authorities.ExportCertificatePems(),
                GetKey(credentials)
            )
        );
        return path;
    }
}
