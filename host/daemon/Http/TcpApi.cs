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
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private readonly NodeFacts _facts;
    private readonly ApiTcp _tcp;
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _settled = new(0);

    private TcpApi(NodeFacts facts, ApiTcp tcp) => (_facts, _tcp) = (facts, tcp);

    public IPEndPoint Address => new(_tcp.Bind, _tcp.Port);

    /// <summary>The server, or null if it has not started yet.</summary>
    public WebApplication? App { get; private set; }

    /// <summary>Tries to start the listener once, and retries in the background on failure.</summary>
    /// <returns>The API, or null if it is not configured.</returns>
    public static async Task<TcpApi?> Open(NodeFacts facts, TimeSpan? pause = null)
    {
        if (facts.Settings.ApiTcp is not { } tcp)
            return null;
        var api = new TcpApi(facts, tcp);
        if (await api.Try() is { } why)
            _ = api.TryAgain(why, pause ?? Pause);
        else
            api._settled.Release();
        return api;
    }

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
            return;
        await _stop.CancelAsync();
        await _settled.WaitAsync(); // Otherwise a retry could open the listener after disposal.
        if (App is not null)
            await App.DisposeAsync();
        _settled.Dispose();
        _stop.Dispose();
    }

    private async Task TryAgain(string why, TimeSpan pause)
    {
        var trouble =
            $"ipvland.api.tcp: failed to listen on {Address} ({why}). The API is available only on its Unix socket "
            + "until a retry succeeds. Free the port, or bind to an address of this host.";
        _facts.Report(nameof(TcpApi), [HealthCondition.Error(HealthCodes.ListenerFailed, trouble)]);
        try
        {
            using var timer = new PeriodicTimer(pause);
            do await timer.WaitForNextTickAsync(_stop.Token);
            while (await Try() is not null);
            _facts.Report(nameof(TcpApi), []);
        }
        catch (OperationCanceledException)
        {
            // Shutdown was requested.
        }
        finally
        {
            _settled.Release();
        }
    }

    /// <returns>The error message, or null if the listener started.</returns>
    private async Task<string?> Try()
    {
        var app = ApiServer.Build(_facts, kestrel => kestrel.Listen(Address, o =>
            {
                o.UseHttps(https => ApiAuthentication.Secure(https, _tcp, () => _facts.Settings.ApiTcp!));
                ConnectionLimit.Guard(o);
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
