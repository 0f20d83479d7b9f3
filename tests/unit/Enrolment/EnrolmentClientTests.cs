using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

/// <summary>Checks that the client sends its secret only to a host of the pinned CA.</summary>
[Trait("run", "ci")]
public class EnrolmentClientTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UtcNow;
    private static readonly X509Certificate2 Pinned = HostCertificates.CreateAuthority(Start);
    private static readonly X509Certificate2 Foreign = HostCertificates.CreateAuthority(Start);

    [Theory]
    [InlineData("valid", null)]
    [InlineData("other cluster", RefusalCodes.TokenInvalid)]
    [InlineData("other issuer", RefusalCodes.HostUnreachable)]
    [InlineData("client role", RefusalCodes.HostUnreachable)]
    [InlineData("expired", RefusalCodes.HostUnreachable)]
    [InlineData("clock ahead", RefusalCodes.ClockSkew)]
    public async Task Secret_is_sent_only_after_the_server_is_verified(string server, string? code)
    {
        using var certificate = CertificateFactory.Issue(
            server is "other cluster" or "other issuer" ? Foreign : Pinned,
            "h1",
            PeerCertificate.RoleUri(server == "client role" ? CertificateRole.Client : CertificateRole.Host, []),
            Start.AddMinutes(-9),
            server == "expired" ? Start.AddMinutes(-1) : Start.AddDays(1)
        );
        var greeting = new Greeting(
            (server == "other cluster" ? Foreign : Pinned).ExportCertificatePem(),
            DateTimeOffset.UtcNow.AddHours(server == "clock ahead" ? 1 : 0),
            default,
            null
        );
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var received = Serve(listener, certificate, greeting);
        var node = new NodeContext(
            default,
            "h2",
            "",
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            default,
            _ => { }
        );
        var client = new EnrolmentClient(node, JoinToken.GetPin(Pinned));

        var result = await client.Send($"{listener.LocalEndpoint}", new(PeerRequest.Join, "h2", "secret"), default);

        Assert.Equal(code, result.Refusal?.Code);
        Assert.Equal(code is null ? "secret" : null, await received);
    }

    [Fact]
    public async Task Join_finds_the_next_registry_through_another_host_when_the_contacted_registry_fails()
    {
        var role = PeerCertificate.RoleUri(CertificateRole.Host, []);
        using var certificate = CertificateFactory.Issue(Pinned, "h3", role, Start.AddMinutes(-9), Start.AddDays(1));
        using var survivor = new TcpListener(IPAddress.Loopback, 0);
        survivor.Start();
        using var failed = new Socket(SocketType.Stream, ProtocolType.Tcp); // Bound, but refuses connections.
        failed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var contact = new IPEndPoint(IPAddress.Loopback, ((IPEndPoint)failed.LocalEndPoint!).Port);
        var next = $"{survivor.LocalEndpoint}";
        var first = new Greeting(Pinned.ExportCertificatePem(), DateTimeOffset.UtcNow, default, $"{contact}", [next]);
        var models = new ReadModels(new HostViewStore(HostView.Empty));
        var client = new EnrolmentClient(
            new(default, "h2", "", TimeProvider.System, models, default, _ => { }),
            JoinToken.GetPin(Pinned)
        );

        var sent = new ClusterContact(client, contact, first, TimeProvider.System).SendToRegistry(
            registry => client.Send(registry, new(PeerRequest.Join, "h2", "secret"), default),
            default
        );
        var received = ServeElection();

        Assert.Null((await sent).Refusal);
        Assert.Equal("secret", await received);

        async Task<string?> ServeElection()
        {
            await Serve(survivor, certificate, first with { Registry = null });
            await Serve(survivor, certificate, first with { Registry = next });
            return await Serve(survivor, certificate, first with { Registry = next });
        }
    }

    /// <summary>Returns the secret that the client sent, or null if it disconnected first.</summary>
    private static async Task<string?> Serve(TcpListener listener, X509Certificate2 certificate, Greeting greeting)
    {
        using var connection = await listener.AcceptTcpClientAsync();
        await using var stream = new SslStream(connection.GetStream());
        await stream.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificate = certificate,
                ApplicationProtocols = [ContactDialer.Enrolment],
            }
        );
        await EnrolmentProtocol.Write(stream, greeting, EnrolmentJson.Default.Greeting, default);
        try
        {
            var request = await EnrolmentProtocol.Read(stream, EnrolmentJson.Default.PeerRequest, default);
            await EnrolmentProtocol.Write(stream, new(), EnrolmentJson.Default.PeerResponse, default);
            return request.Secret;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
