using System.Net;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Telemetry;

namespace IpvlanActors.Daemon.Web;

/// <summary>
/// Opens the listeners for the page and the metrics. A port may be in use, and an address or certificate may appear
/// later. Such failures are reported and retried, so that networks keep working.
/// </summary>
internal static class WebListeners
{
    /// <summary>Also names the job, and the group of its health condition.</summary>
    public const string PageSetting = "ipvland.web";

    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);

    /// <summary>Completes after one attempt for each listener. The runner closes them on shutdown.</summary>
    public static async Task Open(DaemonContext daemon, NodeTelemetry telemetry, JobRunner jobs)
    {
        await Serve(PageSetting, daemon.Settings.Web, "the web page and metrics are unavailable", WebServer.Start);
        await Serve("ipvland.metrics", daemon.Settings.Metrics, "remote scrapes fail", MetricsServer.Start);

        Task Serve(
            string setting,
            IPEndPoint? address,
            string effect,
            Func<DaemonContext, NodeTelemetry, Task<WebApplication?>> start
        )
        {
            WebApplication? app = null;
            jobs.OnShutdown(() => app?.DisposeAsync().AsTask() ?? Task.CompletedTask);
            return jobs.StartAndWait(
                new(setting, async _ => app = await start(daemon, telemetry))
                {
                    MaxRetryDelay = MaxRetryDelay,
                    RetryTrigger = () => daemon.NextSettingsChange,
                    DescribeFailure = e =>
                        HealthCondition.Error(
                            Runtime.Health.HealthCodes.ListenerFailed,
                            $"{setting}: failed to listen on {address} ({e.Message}), so {effect}",
                            e is not CredentialsException
                                    ? "Free the port, or choose another address and restart ipvland."
                                : daemon.Settings.Tls is null
                                    ? "Run 'ipvlanctl cluster join' or 'ipvlanctl cluster init', or bind to 127.0.0.1."
                                : "Check the certificate with 'ipvlanctl doctor'."
                        ),
                }
            );
        }
    }

    /// <summary>Starts a server, and disposes it if that fails.</summary>
    public static async Task<WebApplication> StartOrDispose(this WebApplication app)
    {
        try
        {
            await app.StartAsync();
            return app;
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }
    }
}
