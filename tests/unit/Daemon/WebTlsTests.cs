using System.Net;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Http;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class WebTlsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-web-").FullName;
    private TestNode _node = null!;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Browsers have only the root certificate.</summary>
    [Fact]
    public async Task Web_server_sends_intermediate_certificates()
    {
        var certificates = new CertificateChainFixture(_folder);
        File.WriteAllText(
            GetPath("ca.pem"),
            File.ReadAllText(GetPath("root.pem")) + File.ReadAllText(GetPath("between.pem"))
        );
        await WithWebServer(async page => Assert.Contains("CN=between", await certificates.GetSentSubjects(page)));
    }

    [Fact]
    public async Task Web_page_requires_a_currently_valid_certificate_from_the_cluster_CA()
    {
        var (ours, theirs) = (new TestAuthority("our CA"), new TestAuthority("their CA"));
        var host = ours.IssueForRole(CertificateRole.Host, "h1").Certificate;
        File.WriteAllText(GetPath("ca.pem"), ours.Certificate.ExportCertificatePem());
        File.WriteAllText(GetPath("h1.pem"), host.ExportCertificatePem());
        File.WriteAllText(GetPath("h1.key"), host.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        await WithWebServer(async page =>
        {
            Assert.Equal(
                HttpStatusCode.OK,
                await GetStatus(page, ours.IssueForRole(CertificateRole.Reader, "eve").Certificate)
            );
            await AssertRefused(page, ours.WithoutRole("printer").Certificate);
            await AssertRefused(page, null);
            await AssertRefused(page, theirs.IssueForRole(CertificateRole.Host, "h1").Certificate);
            await AssertRefused(page, ours.Expired("eve").Certificate);

            Assert.IsType<AccessReply>(await _node.Ask(new ChangeAccessCommand("eve", IsRevoked: true)));
            var revoked = ours.IssueForRole(CertificateRole.Reader, "eve").Certificate;
            Assert.Equal(HttpStatusCode.Unauthorized, await GetStatus(page, revoked));
        });
    }

    /// <summary>Asserts that the connection is closed without a response.</summary>
    private static Task AssertRefused(Uri page, X509Certificate2? certificate) =>
        Assert.ThrowsAsync<HttpRequestException>(() => GetStatus(page, certificate));

    private static async Task<HttpStatusCode> GetStatus(Uri page, X509Certificate2? certificate)
    {
        using var handler = new SocketsHttpHandler();
#pragma warning disable CA5359 // the server certificate is not under test
        handler.SslOptions.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        handler.SslOptions.ClientCertificates = certificate is null ? [] : [certificate];
        using var http = new HttpClient(handler) { BaseAddress = page };
        using var response = await http.GetAsync("v1/status");
        return response.StatusCode;
    }

    private async Task WithWebServer(Func<Uri, Task> test)
    {
        await using var host = new TestHost();
        _node = await host.Start();
        var port = FreePort.Next();
        var settings = DaemonSettings.Read(
            HoconFiles.Load(
                null,
                new Dictionary<string, string>
                {
                    ["IPVLAND_HOST_NAME"] = "h1",
                    ["IPVLAND_WEB_BIND"] = "0.0.0.0",
                    ["IPVLAND_WEB_PORT"] = $"{port}",
                    ["IPVLAND_SECURITY_TLS_CA"] = GetPath("ca.pem"),
                    ["IPVLAND_SECURITY_TLS_CERTIFICATE"] = GetPath("h1.pem"),
                    ["IPVLAND_SECURITY_TLS_KEY"] = GetPath("h1.key"),
                }
            ),
            Path.GetDirectoryName(host.Journal),
            null
        );
        var daemon = new DaemonContext(_node.DaemonNode, settings, 0, DateTimeOffset.UtcNow);
        using var telemetry = new NodeTelemetry(daemon, enableScraping: true);
        await using var web = WebServer.Build(daemon, telemetry);

        // Only a non-loopback setting enables TLS. Keep the setting, but bind the socket to loopback.
        web.Services.GetRequiredService<IOptions<SocketTransportOptions>>().Value.CreateBoundListenSocket = _ =>
            SocketTransportOptions.CreateDefaultBoundListenSocket(new IPEndPoint(IPAddress.Loopback, port));
        await web.StartAsync();
        Assert.Equal($"https://127.0.0.1:{port}", Assert.Single(web.Urls));
        await test(new($"https://127.0.0.1:{port}"));
    }

    private string GetPath(string name) => Path.Combine(_folder, name);
}
