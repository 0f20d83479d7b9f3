using System.Net;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>
/// Tests the readiness and liveness probes, which Kubernetes uses to hold back new containers or restart the node.
/// </summary>
[Trait("run", "ci")]
public sealed class HealthTests : IAsyncLifetime
{
    private readonly ClusterHost _host;

    public HealthTests()
    {
        var mesh = FreePort.Next();
        _host = new("h1", "10.0.0.1", mesh, mesh);
    }

    public Task InitializeAsync() => _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Host_is_ready_after_it_has_joined_its_cluster() =>
        await WithWebServer(async http =>
        {
            await Eventually.True(() => _host.View.Host.Cluster is not null, "the host has recorded its cluster");
            Assert.Equal((HttpStatusCode.OK, "Ready to connect containers.\n"), await Get(http, "/readyz"));
            Assert.Equal((HttpStatusCode.OK, "ipvland is responding.\n"), await Get(http, "/livez"));
        });

    /// <summary>A failed liveness probe triggers a restart, which would not restore address allocation.</summary>
    [Fact]
    public async Task Host_barred_from_allocating_addresses_passes_liveness_but_fails_readiness() =>
        await WithWebServer(async http =>
        {
            // Each accepted registration clears the refusal, so repeat a request during which that happened.
            var registration = _host.ReadModels.Writers.Registration;
            (HttpStatusCode, string) readiness;
            do
            {
                registration.Current = new(new Refusal(RefusalCodes.Fenced, "it is a copy."), 0);
                readiness = await Get(http, "/readyz");
            } while (registration.Current.Refusal is null);

            Assert.Equal((HttpStatusCode.ServiceUnavailable, "it is a copy.\n"), readiness);
            Assert.Equal(HttpStatusCode.OK, (await Get(http, "/livez")).Code);
        });

    [Fact]
    public async Task Stop_right_after_startup_returns_only_when_the_cluster_actor_system_has_terminated()
    {
        await _host.Stop();
        Assert.True(KillSwitch.Systems[_host.Port].WhenTerminated.IsCompleted);
    }

    [Fact]
    public async Task Liveness_fails_after_the_actor_system_terminates() =>
        await WithWebServer(async http =>
        {
            await _host.Node.System.Terminate();
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await Get(http, "/livez")).Code);
        });

    private static async Task<(HttpStatusCode Code, string Text)> Get(HttpClient http, string path)
    {
        using var response = await http.GetAsync(path);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private async Task WithWebServer(Func<HttpClient, Task> test)
    {
        var port = FreePort.Next();
        var settings = DaemonSettings.Read(
            HoconFiles.Load(null, new Dictionary<string, string>()),
            _host.Folder,
            null
        ) with
        {
            Web = new(IPAddress.Loopback, port),
        };
        var daemon = new DaemonContext(_host.Node, settings, 0, DateTimeOffset.UtcNow);
        using var telemetry = new NodeTelemetry(daemon, enableScraping: true);
        await using var web = await WebServer.Start(daemon, telemetry);
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{port}") };
        await test(http);
    }
}
