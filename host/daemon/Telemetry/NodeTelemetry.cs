using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Telemetry;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace IpvlanActors.Daemon.Telemetry;

/// <summary>
/// Exposes metrics for scraping and exports them to a collector if one is configured. Tracing is enabled only with a
/// collector.
/// </summary>
internal sealed class NodeTelemetry : IDisposable
{
    private const string RuntimeMeter = "System.Runtime";

    /// <summary>ASP.NET Core's own source: a request is the root of a command's trace.</summary>
    private const string RequestSource = "Microsoft.AspNetCore";

    /// <summary>The SDK reserves 88 bytes for each possible series, and its default limit is 2,000.</summary>
    private const int FewSeries = 64;
    private readonly NodeGauges _gauges;
    private readonly TracerProvider? _traces;

    public NodeTelemetry(DaemonContext daemon, bool enableScraping)
    {
        _gauges = new(daemon);
        var node = ResourceBuilder
            .CreateEmpty()
            .AddService(
                "ipvland",
                serviceVersion: NodeApi.GetVersion().Version,
                serviceInstanceId: daemon.Node.Context.Host.ToString()
            )
            .AddAttributes([new("host.name", daemon.Node.Context.HostName)]);
        var metrics = Sdk.CreateMeterProviderBuilder()
            .SetResourceBuilder(node)
            .AddMeter(Instruments.MeterName, RuntimeMeter)
            .AddView(i => HasManySeries(i.Name) ? null : new() { CardinalityLimit = FewSeries });
        if (enableScraping)
            metrics.AddPrometheusExporter(o => o.ScrapeResponseCacheDurationMilliseconds = 0);
        if (daemon.Settings.Collector is { } collector)
        {
            metrics
                .SetExemplarFilter(ExemplarFilterType.TraceBased)
                .AddOtlpExporter(o => ConfigureExporter(o, daemon, collector, "v1/metrics"));
            _traces = Sdk.CreateTracerProviderBuilder()
                .SetResourceBuilder(node)
                .AddSource(Spans.SourceName, RequestSource)
                .AddOtlpExporter(o => ConfigureExporter(o, daemon, collector, "v1/traces"))
                .Build();
        }

        Metrics = metrics.Build();
    }

    public MeterProvider Metrics { get; }

    public void Dispose()
    {
        Metrics.Dispose();
        _traces?.Dispose();
        _gauges.Dispose();
    }

    /// <summary>Whether a metric has a series for each network, host, or value from a long list.</summary>
    private static bool HasManySeries(string metric) =>
        metric
            is "ipvland.endpoints"
                or "ipvland.blocks"
                or "ipvland.addresses"
                or "ipvland.subnet.size"
                or "ipvland.subnet.used"
                or "ipvland.leases"
                or "ipvland.service_address.held"
                or "ipvland.service_address.ready"
                or "ipvland.service_address.moves"
                or "ipvland.wireguard.handshake_age"
                or "ipvland.gossip.age"
                or "ipvland.command.duration"
                or "ipvland.kernel.operations"
                or "ipvland.health.conditions"
                or "dotnet.exceptions";

    /// <summary>
    /// Sets the full URL, because no signal path is appended to an explicit endpoint (OTLP/HTTP specification,
    /// "Endpoint URLs").
    /// </summary>
    private static void ConfigureExporter(
        OtlpExporterOptions exporter,
        DaemonContext daemon,
        Uri collector,
        string signal
    )
    {
        exporter.Protocol = OtlpExportProtocol.HttpProtobuf;
        exporter.Endpoint = Endpoint(collector, signal);
        var reported = daemon.Node.Context.ReadModels.Reported;
        exporter.HttpClientFactory = () =>
            new(
                new CollectorHandler(collector, problem =>
                    reported.Set($"export to {signal}", problem is null ? [] : [problem])
                )
            )
            {
                Timeout = TimeSpan.FromMilliseconds(exporter.TimeoutMilliseconds),
            };
    }

    /// <summary>Appends the signal's path to any base path, and removes the credentials.</summary>
    internal static Uri Endpoint(Uri collector, string signal) =>
        new($"{collector.Scheme}://{collector.Authority}{collector.AbsolutePath.TrimEnd('/')}/{signal}");
}
