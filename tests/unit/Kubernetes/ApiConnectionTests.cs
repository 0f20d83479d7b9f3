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

    private static X509Certificate2 CreateCertificate(string name)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (
            new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256),
            new SubjectAlternativeNameBuilder()
        );
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    /// <summary>Starts a server that describes each request in a compressed response.</summary>
    private static async Task<WebApplication> Start(X509Certificate2 certificate)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
                kestrel.Listen(IPAddress.Loopback, 0, listener =>
                    listener.UseHttps(new HttpsConnectionAdapterOptions { ServerCertificate = certificate })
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
