using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>
/// Serves a listing over HTTP. Clients take an error or a short list to mean that containers are gone, so requests wait
/// for the first listing, and a stop waits for a client that is reading the containers one by one.
/// </summary>
internal sealed class DiscoveryServer : IAsyncDisposable
{
    private const int MaxConnections = 512;

    /// <summary>A client that has sent no request for this long has finished reading.</summary>
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan MaxStopDelay = TimeSpan.FromSeconds(2);

    private readonly Latest<DiscoveryListing?> _listing = new(null);
    private readonly WebApplication _app;
    private long _lastActivity;

    /// <param name="listen">Selects the socket.</param>
    public DiscoveryServer(Action<KestrelServerOptions> listen)
    {
        var builder = MinimalWebHost.CreateBuilder();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            (kestrel.AddServerHeader, kestrel.Limits.MaxConcurrentConnections) = (false, MaxConnections);
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.ConfigureEndpointDefaults(o => o.Protocols = HttpProtocols.Http1);
            listen(kestrel);
        });
        _app = builder.Build();
        _app.Run(Handle);
    }

    public Task Start() => _app.StartAsync();

    public void Publish(DiscoveryListing listing) => _listing.Current = listing;

    public async ValueTask DisposeAsync()
    {
        var started = Stopwatch.GetTimestamp();
        while (
            Stopwatch.GetElapsedTime(Volatile.Read(ref _lastActivity)) < QuietPeriod
            && Stopwatch.GetElapsedTime(started) < MaxStopDelay
        )
        {
            await Task.Delay(QuietPeriod / 4);
        }

        await ServerShutdown.Drain(_app);
        await _app.DisposeAsync();
    }

    /// <summary>Removes a prefix such as <c>/v1.47</c>.</summary>
    private static string GetRoute(string path) =>
        path.StartsWith("/v1.", StringComparison.Ordinal) && path.IndexOf('/', 1) is > 0 and var end
            ? path[end..]
            : path;

    private static Task Write(HttpContext context, (int Status, JsonNode Body) response)
    {
        context.Response.StatusCode = response.Status;
        return Write(context, response.Body.ToJsonString());
    }

    private static async Task Write(HttpContext context, string text)
    {
        var body = Encoding.UTF8.GetBytes(text);
        context.Response.ContentLength = body.Length;
        if (!HttpMethods.IsHead(context.Request.Method))
            await context.Response.Body.WriteAsync(body, context.RequestAborted);
    }

    private async Task Handle(HttpContext context)
    {
        var (request, route) = (context.Request, GetRoute(context.Request.Path.Value ?? ""));
        context.Response.Headers["Api-Version"] = EngineResponses.ApiVersion;
        context.Response.ContentType = route == "/_ping" ? "text/plain" : "application/json";
        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            await Write(context, EngineResponses.Error(StatusCodes.Status403Forbidden, "this socket is read-only"));
            return;
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(
            context.RequestAborted,
            _app.Lifetime.ApplicationStopping
        );
        try
        {
            var listing = await WaitForListing(other: null, end.Token);
            Volatile.Write(ref _lastActivity, Stopwatch.GetTimestamp());
            await (
                route == "/_ping" ? Write(context, "OK")
                : route == "/events" && HttpMethods.IsGet(request.Method) ? StreamEvents(context, listing, end.Token)
                : Write(context, EngineResponses.Get(route, request.Query, listing))
            );
        }
        catch (OperationCanceledException)
        {
            context.Abort();
        }
    }

    /// <summary>
    /// Sends one event for each new listing, because clients list everything again after any event. The first one
    /// covers the changes between a client's first list and its subscription.
    /// </summary>
    private async Task StreamEvents(HttpContext context, DiscoveryListing listing, CancellationToken end)
    {
        for (var id = new string('0', 64); ; )
        {
            if (id is not null)
            {
                var isRunning = listing.Containers.GetValueOrDefault(id)?.IsRunning ?? id.All(c => c == '0');
                var line = EngineResponses.CreateEvent(id, isRunning, TimeProvider.System.GetUtcNow()).ToJsonString();
                Volatile.Write(ref _lastActivity, Stopwatch.GetTimestamp());
                await context.Response.Body.WriteAsync(Encoding.UTF8.GetBytes(line + "\n"), end);
            }

            var previous = listing;
            listing = await WaitForListing(previous, end);
            id = listing.FindChange(previous);
        }
    }

    private async Task<DiscoveryListing> WaitForListing(DiscoveryListing? other, CancellationToken end)
    {
        while (true)
        {
            var change = _listing.NextChange;
            if (_listing.Current is { } listing && !ReferenceEquals(listing, other))
                return listing;
            await change.WaitAsync(end);
        }
    }
}
