using System.Net;
using System.Net.Sockets;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Serves the API over TLS at ipvland.api.tcp. The address may not exist yet at boot, or the port may be in use. Such
/// failures are reported and retried rather than fatal, so that networks keep working.
/// </summary>
internal sealed class TcpApi : IAsyncDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);
    private readonly DaemonContext _daemon;
    private readonly ApiTcp _tcp;
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _retriesFinished = new(0);

    private TcpApi(DaemonContext daemon, ApiTcp tcp) => (_daemon, _tcp) = (daemon, tcp);

    public IPEndPoint Address => new(_tcp.Bind, _tcp.Port);

    /// <summary>The server, or null if it has not started yet.</summary>
    public WebApplication? App { get; private set; }

    /// <summary>Tries to start the listener once, and retries in the background on failure.</summary>
    /// <returns>The API, or null if it is not configured.</returns>
    public static async Task<TcpApi?> Open(DaemonContext daemon, TimeSpan? retryInterval = null)
    {
        if (daemon.Settings.ApiTcp is not { } tcp)
            return null;
        var api = new TcpApi(daemon, tcp);
        if (await api.TryStart() is { } error)
            _ = api.RetryUntilStarted(error, retryInterval ?? RetryInterval);
        else
            api._retriesFinished.Release();
        return api;
    }

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
            return;
        await _stop.CancelAsync();
        await _retriesFinished.WaitAsync(); // Otherwise a retry could open the listener after disposal.
        if (App is not null)
            await App.DisposeAsync();
        _retriesFinished.Dispose();
        _stop.Dispose();
    }

    private async Task RetryUntilStarted(string error, TimeSpan retryInterval)
    {
        var message =
            $"ipvland.api.tcp: failed to listen on {Address} ({error}). The API is available only on its Unix socket "
            + "until a retry succeeds. Free the port, or bind to an address of this host.";
        _daemon.Report(nameof(TcpApi), [HealthCondition.Error(HealthCodes.ListenerFailed, message)]);
        try
        {
            using var timer = new PeriodicTimer(retryInterval);
            do await timer.WaitForNextTickAsync(_stop.Token);
            while (await TryStart() is not null);
            _daemon.Report(nameof(TcpApi), []);
        }
        catch (OperationCanceledException)
        {
            // Shutdown was requested.
        }
        finally
        {
            _retriesFinished.Release();
        }
    }

    /// <returns>The error message, or null if the listener started.</returns>
    private async Task<string?> TryStart()
    {
        var app = ApiServer.Build(_daemon, kestrel => kestrel.Listen(Address, o =>
            {
                o.UseHttps(https => ApiAuthentication.ConfigureTls(https, _tcp, () => _daemon.Settings.ApiTcp!));
                ConnectionLimit.Apply(o);
            }));
        try
        {
            await app.StartAsync();
            App = app;
            return null;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await app.DisposeAsync();
            return e.Message;
        }
    }
}
