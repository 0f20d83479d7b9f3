using IpvlanActors.Daemon.Features.Flows;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Telemetry;

namespace IpvlanActors.Daemon.Web;

/// <summary>
/// The optional listener for a Prometheus server on another machine. It has no authentication, so unlike
/// <see cref="WebServer"/> it serves only the metrics.
/// </summary>
internal static class MetricsServer
{
    private const int MaxConnections = 100;

    /// <inheritdoc cref="WebServer.Start"/>
    public static async Task<WebApplication?> Start(DaemonContext daemon, NodeTelemetry telemetry)
    {
        if (daemon.Settings.Metrics is not { } address)
            return null;
        var builder = MinimalWebHost.CreateBuilder();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.AddServerHeader = false;
            kestrel.Listen(address, listen => ConnectionLimit.Apply(listen, MaxConnections));
        });
        var app = builder.Build();
        app.UseOpenTelemetryPrometheusScrapingEndpoint(telemetry.Metrics, null, WebServer.MetricsPath, null, null);
        app.MapGet(FlowApi.MetricsPath, () => FlowApi.Scrape(daemon.Node));
        return await app.StartOrDispose();
    }
}
