using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text.RegularExpressions;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Telemetry;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Builder;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Scrapes a real node over HTTP. Only the kernel is faked.</summary>
[Trait("run", "ci")]
public sealed partial class MetricsTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<string, Instrument> _instruments = new(StringComparer.Ordinal);
    private readonly MeterListener _listener = new();
    private readonly HttpClient _http;
    private readonly ClusterHost _host;
    private readonly int _port;
    private NodeTelemetry? _telemetry;
    private WebApplication? _web;

    public MetricsTests()
    {
        (var mesh, _port) = (FreePort.Next(), FreePort.Next());
        _host = new("h1", "10.0.0.1", mesh, mesh);
        _http = new() { BaseAddress = new($"http://127.0.0.1:{_port}") };
        _listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == Instruments.MeterName)
                _instruments[instrument.Name] = instrument;
        };
        _listener.Start();
    }

    public async Task InitializeAsync()
    {
        await _host.Start();
        await Eventually.True(() => _host.ReadModels.Catalogue.Current.Hosts.Count == 1, "the host is registered");
        var settings = DaemonSettings.Read(
            HoconFiles.Load(null, new Dictionary<string, string>()),
            _host.Folder,
            null
        ) with
        {
            Web = new(IPAddress.Loopback, _port),
        };
        var daemon = new DaemonContext(_host.Node, settings, 0, DateTimeOffset.UtcNow);
        _http.DefaultRequestHeaders.Authorization = new("Bearer", daemon.PageKey);
        _telemetry = new(daemon, enableScraping: true);
        _web = await WebServer.Start(daemon, _telemetry);
    }

    public async Task DisposeAsync()
    {
        _listener.Dispose();
        _http.Dispose();
        await _web!.DisposeAsync();
        _telemetry!.Dispose();
        await _host.DisposeAsync();
    }

    [Fact]
    public async Task Scrape_reports_node_state_and_activity()
    {
        Assert.IsType<NetworkReply>(
            await _host.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await _host.Join("web", "c1");
        Assert.IsType<Refused>(await _host.TryJoin("nowhere", "c2"));
        await Eventually.True(() => _host.ReadModels.OwnRoutes.Any(), "the route is advertised after the join");

        var scraped = await _http.GetStringAsync("/metrics");

        Assert.Equal(1, Value(scraped, "ipvland_networks", "state=\"attached\""));
        Assert.Equal(1, Value(scraped, "ipvland_endpoints", "network=\"web\"", "state=\"joined\""));
        Assert.Equal(1, Value(scraped, "ipvland_addresses", "network=\"web\"", "state=\"used\""));
        Assert.Equal(1, Value(scraped, "ipvland_routes", "state=\"own\""));
        Assert.Equal(0, Value(scraped, "ipvland_fenced"));
        Assert.Equal(65_533, Value(scraped, "ipvland_subnet_size", "subnet=\"10.1.0.0/16\""));
        // These metrics are process-wide, so other tests may have added to them.
        Assert.True(
            Value(scraped, "ipvland_command_duration_seconds_count", "JoinEndpointCommand", "outcome=\"done\"") >= 1
        );
        Assert.True(
            Value(
                scraped,
                "ipvland_command_duration_seconds_count",
                "JoinEndpointCommand",
                "outcome=\"network-unknown\""
            ) >= 1
        );
        Assert.True(Value(scraped, "ipvland_kernel_operations_total", "PlugSlave", "outcome=\"done\"") >= 1);
        Assert.True(Value(scraped, "ipvland_journal_write_duration_seconds_count", "kind=\"Endpoint\"") >= 1);
        Assert.True(Value(scraped, "ipvland_journal_commits_total") >= 1);
    }

    [Fact]
    public async Task Each_of_many_networks_has_its_own_series()
    {
        for (var n = 0; n < 70; n++)
        {
            Assert.IsType<NetworkReply>(
                await _host.Ask(TestNode.BuildCreate($"n{n}", $"10.1.{n}.0/24", ("parent", "eth0")))
            );
        }

        var scraped = await _http.GetStringAsync("/metrics");

        Assert.Equal(0, Value(scraped, "ipvland_blocks", "network=\"n69\""));
        Assert.DoesNotContain("otel_metric_overflow", scraped, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Single_host_reports_one_voter_that_tolerates_no_failure()
    {
        await Eventually.True(() => _host.ReadModels.Cluster.Current.IsRegistryHere, "the registry is located");

        var scraped = await _http.GetStringAsync("/metrics");
        var cluster = await _http.GetStringAsync("/v1/cluster");

        Assert.Equal(1, Value(scraped, "ipvland_registry_voters"));
        Assert.Equal(0, Value(scraped, "ipvland_registry_failure_tolerance"));
        Assert.Contains(
            """
            "voters":["h1"],"missingVoters":[],"failureTolerance":0
            """,
            cluster,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Expiring_profile_has_its_remaining_time_and_a_condition()
    {
        var now = DateTimeOffset.UtcNow;
        var stamp = new Domain.Deciding.Stamp(now.AddDays(-364), _host.View.Host.Id!.Value);
        var issued = new Domain.Registry.CredentialIssued(stamp, "ci", "client", "", "ab", "cd", now.AddDays(1));
        Assert.IsNotType<Refused>(await _host.Ask(new RecordCredentialCommand(new(issued, IsRenewal: false))));
        await Eventually.True(() => _host.ReadModels.Catalogue.Current.Credentials.Count == 1, "it is recorded");

        var scraped = await _http.GetStringAsync("/metrics");

        Assert.InRange(Value(scraped, "ipvland_profile_left_seconds", "ipvland_profile=\"ci\""), 86_000, 86_400);
        Assert.Equal(1, Value(scraped, "ipvland_health_conditions", "ipvland_code=\"profile-expiring\""));
    }

    [Fact]
    public async Task Every_scraped_metric_has_an_instrument_with_a_description_and_unit()
    {
        await _host.TryJoin("nowhere", "c2");
        var scraped = await _http.GetStringAsync("/metrics");
        var known = GetExportedNames();
        var names = Lines(scraped)
            .Select(l => Name().Match(l).Value)
            .Where(n => n.StartsWith("ipvland_", StringComparison.Ordinal))
            .ToList();
        Assert.Contains("ipvland_fenced", names);
        Assert.All(names, name => Assert.Contains(name, known));

        Assert.All(_instruments.Values, i =>
            Assert.False(string.IsNullOrEmpty(i.Description) || string.IsNullOrEmpty(i.Unit), i.Name)
        );
    }

    [Theory]
    [InlineData("dashboard.json")]
    [InlineData("alerts.yml")]
    public void Metrics_used_by_the_dashboard_and_alerts_exist(string file)
    {
        var known = GetExportedNames();
        known.UnionWith([
            "ipvland_network",
            "ipvland_state",
            "ipvland_reason",
            "ipvland_host",
            "ipvland_code",
            "ipvland_part",
            "ipvland_subnet",
            "ipvland_address",
            "ipvland_command",
            "ipvland_outcome",
            "ipvland_kernel_operation",
            "ipvland_journal_kind",
            "ipvland_certificate_left_seconds",
        ]);
        var referenced = MetricReference()
            .Matches(File.ReadAllText(Path.Combine(Repository(), "host", "monitoring", file)))
            .Select(m => m.Value)
            .Distinct()
            .ToList();
        Assert.True(referenced.Count > 10);
        Assert.All(referenced, name => Assert.Contains(name, known));
    }

    [Fact]
    public async Task Web_listener_is_read_only_and_rejects_foreign_Host_headers()
    {
        var post = await _http.PostAsync("/v1/networks", new StringContent("{}"));
        Assert.Equal(HttpStatusCode.MethodNotAllowed, post.StatusCode);
        Assert.Contains("read-only", await post.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Empty(_host.View.Networks);

        using var rebound = new HttpRequestMessage(HttpMethod.Get, "/v1/status");
        rebound.Headers.Host = "evil.example";
        Assert.Equal(HttpStatusCode.BadRequest, (await _http.SendAsync(rebound)).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await _http.GetAsync("/v1/status")).StatusCode);
        // The doctor route is not exposed, because it creates links and pings all hosts.
        Assert.Equal(HttpStatusCode.NotFound, (await _http.GetAsync("/v1/doctor")).StatusCode);
    }

    [Theory]
    [InlineData("/metrics", HttpStatusCode.OK)]
    [InlineData("/livez", HttpStatusCode.OK)]
    [InlineData("/", HttpStatusCode.OK)]
    [InlineData("/v1/directory/endpoints", HttpStatusCode.Unauthorized)]
    [InlineData("/V1/policy/rules?key=", HttpStatusCode.Unauthorized)]
    [InlineData("/v1/events?from=0&key=00000000000000000000000000000000", HttpStatusCode.Unauthorized)]
    [InlineData("/v1/page", HttpStatusCode.Unauthorized)]
    public async Task Web_listener_serves_no_data_without_the_key(string path, HttpStatusCode expected)
    {
        _http.DefaultRequestHeaders.Authorization = null;

        Assert.Equal(expected, (await _http.GetAsync(path)).StatusCode);
    }

    private static double Value(string scraped, string name, params string[] labels)
    {
        var line = Assert.Single(Lines(scraped), l => Name().Match(l).Value == name && labels.All(l.Contains));
        return double.Parse(line[(line.LastIndexOf(' ') + 1)..], System.Globalization.CultureInfo.InvariantCulture);
    }

    private static IEnumerable<string> Lines(string scraped) =>
        scraped.Split('\n').Where(l => l.Length > 0 && l[0] != '#');

    /// <summary>
    /// Returns the Prometheus metric names, following "Prometheus and OpenMetrics compatibility" in the OpenTelemetry
    /// specification.
    /// </summary>
    private HashSet<string> GetExportedNames()
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (var instrument in _instruments.Values)
        {
            var unit = instrument.Unit switch
            {
                "s" => "_seconds",
                "By" => "_bytes",
                _ => "",
            };
            var name = instrument.Name.Replace('.', '_') + unit;
            var kind = instrument.GetType().Name;
            if (kind.StartsWith("Histogram", StringComparison.Ordinal))
                names.UnionWith([name + "_bucket", name + "_sum", name + "_count"]);
            else
                names.Add(kind.Contains("Counter", StringComparison.Ordinal) ? name + "_total" : name);
        }

        return names;
    }

    private static string Repository()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "IpvlanActors.sln")))
            folder = Path.GetDirectoryName(folder)!;
        return folder;
    }

    [GeneratedRegex("^[a-z_]+")]
    private static partial Regex Name();

    [GeneratedRegex(@"\bipvland_[a-z_]+")]
    private static partial Regex MetricReference();
}
