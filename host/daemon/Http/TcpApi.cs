using System.Net;
using IpvlanActors.Daemon.Web;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Serves the API over TLS at ipvland.api.tcp. The address may not exist yet at boot, or the port may be in use. Such
/// failures are reported and retried rather than fatal, so that networks keep working.
/// </summary>
internal sealed class TcpApi(DaemonContext daemon, ApiTcp tcp)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    public IPEndPoint Address => new(tcp.Bind, tcp.Port);

    /// <summary>The server, or null if it has not started yet.</summary>
    public WebApplication? App { get; private set; }

    /// <summary>Tries to start the listener once. The runner retries on failure, and closes it on shutdown.</summary>
    /// <returns>The API, or null if it is not configured.</returns>
    public static async Task<TcpApi?> Open(DaemonContext daemon, JobRunner jobs, TimeSpan? retryInterval = null)
    {
        if (daemon.Settings.ApiTcp is not { } tcp)
            return null;
        var api = new TcpApi(daemon, tcp);
        jobs.OnShutdown(() => api.App?.DisposeAsync().AsTask() ?? Task.CompletedTask);
        await jobs.StartAndWait(
            new(nameof(TcpApi), _ => api.Listen())
            {
                RetryDelay = retryInterval ?? RetryInterval,
                DescribeFailure = api.DescribeFailure,
            }
        );
        return api;
    }

    private HealthCondition DescribeFailure(Exception cause) =>
        HealthCondition.Error(
            HealthCodes.ListenerFailed,
            $"ipvland.api.tcp: failed to listen on {Address} ({cause.Message}). The API is available only on its Unix "
                + "socket until a retry succeeds. Free the port, or bind to an address of this host."
        );

    private async Task Listen()
    {
        var app = ApiServer.Build(daemon, kestrel => kestrel.Listen(Address, o =>
            {
                o.UseHttps(https => ApiAuthentication.ConfigureTls(https, tcp, () => daemon.Settings.ApiTcp!));
                ConnectionLimit.Apply(o);
            }));
        App = await app.StartOrDispose();
    }
}
