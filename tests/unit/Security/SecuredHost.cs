using System.Net;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using IpvlanActors.Client;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.AspNetCore.Builder;
using Xunit;

namespace IpvlanActors.Tests.Unit.Security;

/// <summary>A cluster host on loopback that serves the HTTP API and the actor client over TLS.</summary>
internal sealed class SecuredHost : IAsyncDisposable
{
    private readonly HostCredentials _credentials;
    private readonly OffsetClock _clock = new();
    private TcpApi? _api;
    private JobRunner? _jobs;

    /// <param name="seed">The host that runs the registry, or null for this host.</param>
    public SecuredHost(int number = 1, SecuredHost? seed = null)
    {
        var port = FreePort.Next();
        _credentials = Authority.IssueForRole(CertificateRole.Host, $"h{number}");
        Host = new($"h{number}", $"10.0.0.{number}", port, seed?.Host.Port ?? port)
        {
            Credentials = () => ActorSystemSetup.Create(_credentials.ForRemoting()),
            Clock = _clock,
            Machine = $"machine {number}",
        };
        File.WriteAllText(Tokens, "");
    }

    public static TestAuthority Authority { get; } = new("cluster CA");

    public ClusterHost Host { get; }

    /// <summary>The CA whose client certificates the HTTP API accepts.</summary>
    public X509Certificate2 ClientAuthority { get; init; } = Authority.Certificate;

    public DaemonContext Context { get; private set; } = null!;

    public WebApplication App => _api!.App!;

    public string Tokens => Path.Combine(Host.Folder, "tokens");

    private static ClientAuthorities Trusted => new([Authority.Certificate]);

    public async Task Start()
    {
        await Host.Start();
        var settings = DaemonSettings.Read(HoconFiles.Load(null, new Dictionary<string, string>()), Host.Folder, null);
        var tcp = new ApiTcp(
            IPAddress.Loopback,
            0,
            _credentials.Certificate,
            TokenFile.Open(Tokens),
            new([ClientAuthority])
        );
        Context = new(Host.Node, settings with { ApiTcp = tcp }, 0, DateTimeOffset.UtcNow);
        _jobs = new(Host.Node);
        _api = await TcpApi.Open(Context, _jobs);
    }

    public void AdvanceClock(TimeSpan time) => _clock.WallOffset += time;

    public Task WaitUntilRegistered() =>
        Eventually.True(
            () => Host.ReadModels.Catalogue.Current.Hosts.ContainsKey(Host.Node.Context.Host),
            "the host has registered",
            60
        );

    public HttpClient Http(Token token)
    {
        using var output = new StringWriter();
        Assert.Equal(0, TokenCommand.Create(token, Tokens, output, TextWriter.Null));
        var http = Http(certificate: null);
        http.DefaultRequestHeaders.Authorization = new("Bearer", output.ToString().Trim());
        return http;
    }

    public HttpClient Http(X509Certificate2? certificate)
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, server, _, _) =>
            Trusted.IsTrusted((X509Certificate2)server!);
        handler.SslOptions.ClientCertificates = certificate is null ? [] : [certificate];
        return new(handler) { BaseAddress = new(App.Urls.Single()) };
    }

    public IpvlanClient Client(X509Certificate2 certificate) =>
        IpvlanClient.Connect(
            new() { Contacts = [$"127.0.0.1:{Host.Port}"], Credentials = new(certificate, [Authority.Certificate]) }
        );

    public async Task Stop()
    {
        await _jobs!.DisposeAsync();
        await Host.Stop();
    }

    public async ValueTask DisposeAsync()
    {
        if (_jobs is not null)
            await _jobs.DisposeAsync();
        await Host.DisposeAsync();
    }
}
