using System.IO.Compression;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Xunit;

namespace IpvlanActors.Tests.Unit.Kubernetes;

/// <summary>Tests the client's TLS connections to a server on the loopback interface.</summary>
public sealed class ApiConnectionTests : IDisposable
{
    private readonly FakeApiServer _pod = new();

    private PodCredentials Credentials => _pod.Api.Credentials;

    public void Dispose() => _pod.Dispose();

    [Fact]
    public async Task Client_trusts_only_the_current_CA_and_sends_the_current_token()
    {
        using X509Certificate2 first = CreateCertificate("first"),
            second = CreateCertificate("second");
        await using var server = await Start(second);
        await File.WriteAllTextAsync(Credentials.AuthorityPath, first.ExportCertificatePem());
        using var api = Connect(server);
        await Assert.ThrowsAsync<KubernetesException>(() => api.Get("echo", default));

        await File.WriteAllTextAsync(Credentials.AuthorityPath, second.ExportCertificatePem());
        Assert.Equal("HTTP/2 gzip Bearer token", (string?)(await api.Get("echo", default))["request"]);
        await File.WriteAllTextAsync(Path.Combine(_pod.Folder, "token"), "next");
        Assert.Equal("HTTP/2 gzip Bearer next", (string?)(await api.Get("echo", default))["request"]);

        await File.WriteAllTextAsync(Credentials.AuthorityPath, first.ExportCertificatePem());
        await Assert.ThrowsAsync<KubernetesException>(() => api.Get("echo", default));
    }

    [Theory]
    [InlineData("root", "", true)]
    [InlineData("intermediate", "", true)]
    [InlineData("server", "", true)]
    [InlineData("other", "", false)]
    [InlineData("intermediate", "forged", false)]
    [InlineData("intermediate", "expired", false)]
    [InlineData("intermediate", "misnamed", false)]
    public async Task Any_certificate_of_a_valid_chain_can_be_the_trusted_one(
        string trusted,
        string flaw,
        bool connects
    )
    {
        using var root = CreateCertificate("root");
        using var intermediate = CreateCertificate("intermediate", root);
        using var namesake = CreateCertificate("intermediate", root);
        using var leaf = CreateCertificate("server", flaw == "forged" ? namesake : intermediate, flaw);
        await using var server = await Start(leaf, intermediate);
        var anchor = new[] { root, intermediate, leaf }.FirstOrDefault(c => c.Subject == $"CN={trusted}") ?? namesake;
        await File.WriteAllTextAsync(Credentials.AuthorityPath, anchor.ExportCertificatePem());
        using var api = Connect(server);

        var failure = await Record.ExceptionAsync(() => api.Get("echo", default));

        Assert.Equal(connects ? null : typeof(KubernetesException), failure?.GetType());
    }

    private static X509Certificate2 CreateCertificate(string name, X509Certificate2? issuer = null, string flaw = "")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (
            new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256),
            new SubjectAlternativeNameBuilder()
        );
        names.AddIpAddress(flaw == "misnamed" ? IPAddress.IPv6Loopback : IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(name != "server", false, 0, true));
        if (issuer is null)
            return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var end = flaw == "expired" ? issuer.NotBefore.AddHours(1) : issuer.NotAfter;
        using var signed = request.Create(issuer, issuer.NotBefore, end, RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }

    /// <summary>Starts a server that describes each request in a compressed response.</summary>
    private static async Task<WebApplication> Start(X509Certificate2 certificate, params X509Certificate2[] chain)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
                kestrel.Listen(IPAddress.Loopback, 0, listener =>
                    listener.UseHttps(
                        new HttpsConnectionAdapterOptions
                        {
                            ServerCertificate = certificate,
                            ServerCertificateChain = [.. chain],
                        }
                    )
                )
            );
        var app = builder.Build();
        app.Run(async context =>
        {
            var (request, headers) = (context.Request, context.Request.Headers);
            var reply = new JsonObject
            {
                ["request"] = $"{request.Protocol} {headers.AcceptEncoding} {headers.Authorization}",
            };
            context.Response.Headers.ContentEncoding = "gzip";
            await using var body = new GZipStream(context.Response.Body, CompressionMode.Compress);
            await body.WriteAsync(System.Text.Encoding.UTF8.GetBytes(reply.ToJsonString()));
        });
        await app.StartAsync();
        return app;
    }

    private KubernetesApi Connect(WebApplication server) =>
        new(
            new(server.Urls.Single()),
            Credentials,
            new ApiServerHandler(Credentials.AuthorityPath),
            TimeProvider.System
        );
}
