using System.Net;
using System.Net.Sockets;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web;
using IpvlanActors.Runtime.Flows;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

[Trait("run", "ci")]
public sealed class MetricsServerTests : IAsyncLifetime
{
    private readonly TestHost _host = new();
    private readonly int _port = FreePort.Next();
    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Listener_serves_only_metrics_to_any_host_name_while_the_web_page_is_disabled()
    {
        var daemon = CreateDaemon("127.0.0.1", _port);
        using var telemetry = new NodeTelemetry(daemon, daemon.Settings.ServesMetrics);
        await using var server = await MetricsServer.Start(daemon, telemetry);
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{_port}") };
        http.DefaultRequestHeaders.Host = "n1.example";

        Assert.Contains("ipvland_problems", await http.GetStringAsync("/metrics"), StringComparison.Ordinal);
        foreach (var path in (string[])["/", "/v1/status", "/v1/endpoints", "/v1/flows", "/readyz"])
        {
            using var response = await http.GetAsync(path);
            Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
        }
    }

    [Fact]
    public async Task Counters_of_containers_are_served_apart_from_the_public_metrics()
    {
        var reader = new FakeFlowReader { Counters = { ["/run/netns/c1"] = new(1, 2, 3, 4, 5) } };
        new FlowCollector(_node.Context, () => reader).Register();
        await _node.Create("shop", "10.1.0.0/24", ("parent", "eth0"));
        await _node.Join("shop", _host.Container("c1"), "secret");
        var daemon = CreateDaemon("127.0.0.1", _port);
        using var telemetry = new NodeTelemetry(daemon, daemon.Settings.ServesMetrics);
        await using var server = await MetricsServer.Start(daemon, telemetry);
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{_port}") };

        Assert.DoesNotContain("secret", await http.GetStringAsync("/metrics"), StringComparison.Ordinal);
        Assert.Contains(
            "\nipvland_container_sent_bytes_total"
                + "{ipvland_container=\"secret\",ipvland_network_display_name=\"shop\"} 2\n",
            await http.GetStringAsync("/v1/traffic/metrics"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("", 7442)]
    [InlineData("127.0.0.1", 0)]
    public void Listener_is_disabled_without_an_address_or_a_port(string bind, int port) =>
        Assert.False(CreateDaemon(bind, port).Settings.ServesMetrics);

    [Fact]
    public async Task Port_in_use_is_reported_until_a_retry_succeeds()
    {
        using var other = new TcpListener(IPAddress.Loopback, _port);
        other.Start();
        var daemon = CreateDaemon("127.0.0.1", _port);
        using var telemetry = new NodeTelemetry(daemon, enableScraping: true);

        await using var jobs = new JobRunner(daemon.Node);
        await WebListeners.Open(daemon, telemetry, jobs);
        var failure = Assert.Single(daemon.Node.Context.ReadModels.Reported.Get("ipvland.metrics"));
        Assert.Equal(HealthCodes.ListenerFailed, failure.Code);
        Assert.Contains($"127.0.0.1:{_port}", failure.Text, StringComparison.Ordinal);

        other.Stop();
        await Eventually.True(() => daemon.Node.Context.ReadModels.Reported.Get("ipvland.metrics").IsEmpty, "it opens");
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _port);
    }

    private DaemonContext CreateDaemon(string bind, int port)
    {
        var environment = new Dictionary<string, string>
        {
            ["IPVLAND_WEB_PORT"] = "0",
            ["IPVLAND_METRICS_BIND"] = bind,
            ["IPVLAND_METRICS_PORT"] = $"{port}",
        };
        var settings = DaemonSettings.Read(
            HoconFiles.Load(null, environment),
            Path.GetDirectoryName(_host.Journal),
            null
        );
        return new(_node.DaemonNode, settings, 0, DateTimeOffset.UtcNow);
    }
}
