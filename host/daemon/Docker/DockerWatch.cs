using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using LogLevel = Akka.Event.LogLevel;

namespace IpvlanActors.Daemon.Docker;

/// <summary>
/// Polls dockerd and releases the resources that it no longer has, because calls lost in a crash of either daemon are
/// never repeated. Does nothing while dockerd is unreachable, since containers keep running without it.
/// </summary>
internal sealed class DockerWatch : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    /// <summary>The polling interval while an item is missing, or after dockerd released one that is in use.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(3);

    /// <summary>dockerd lists what it creates within milliseconds; a machine under load may take seconds.</summary>
    private static readonly TimeSpan MissingFor = TimeSpan.FromSeconds(5);

    private readonly AskNode _ask;
    private readonly ReadModels _models;
    private readonly DockerApi _api;
    private readonly DockerVersion _version;
    private readonly DockerNetworks? _networks;
    private readonly LostBindings _lost;
    private readonly ILoggingAdapter _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly Suspicion<EndpointId> _endpoints = new(MissingFor);
    private readonly Suspicion<string> _bindings = new(MissingFor);
    private readonly SemaphoreSlim _ended = new(0);
    private long _next = TimeProvider.System.GetTimestamp();
    private string _trouble = "";

    /// <param name="networks">Mirrors the cluster's networks in Docker. Null if auto-create is off.</param>
    public DockerWatch(
        AskNode ask,
        ReadModels models,
        DockerApi api,
        string driver,
        DockerVersion version,
        DockerNetworks? networks,
        ILoggingAdapter log
    )
    {
        (_ask, _models, _api, _version, _networks, _log) = (ask, models, api, version, networks, log);
        _lost = new(ask, models, api, driver, log);
        _ = Run();
    }

    /// <summary>Schedules an early poll after a suspected inconsistency.</summary>
    public void Doubt() => LookIn(Soon);

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
            return;
        await _stop.CancelAsync();
        await _ended.WaitAsync(); // Let the current poll finish.
        _ended.Dispose();
        _stop.Dispose();
        _api.Dispose();
    }

    private void LookIn(TimeSpan time)
    {
        var next =
            TimeProvider.System.GetTimestamp() + (long)(time.TotalSeconds * TimeProvider.System.TimestampFrequency);
        if (next < Volatile.Read(ref _next))
            Volatile.Write(ref _next, next);
    }

    private async Task Run()
    {
        using var timer = new PeriodicTimer(Tick);
        try
        {
            while (await timer.WaitForNextTickAsync(_stop.Token))
            {
                var isBehind = _lost.IsBehind || _networks?.IsBehind == true;
                if (TimeProvider.System.GetTimestamp() < Volatile.Read(ref _next) && !isBehind)
                    continue;
                Volatile.Write(ref _next, long.MaxValue);
                LookIn(Period);
                await LookSafely();
            }
        }
        catch (OperationCanceledException)
        {
            // Shutdown was requested.
        }
        finally
        {
            _ended.Release();
        }
    }

    private async Task LookSafely()
    {
        try
        {
            if (!await _lost.Rebuild())
                LookIn(Soon);
            await Look();
            if (_networks is not null)
                await _networks.Follow();
            _trouble = "";
        }
        catch (Exception e)
        {
            // A failed poll is no evidence that anything is missing.
            _endpoints.Clear();
            _bindings.Clear();
            if (_trouble != e.Message)
            {
                _log.Log(
                    IsPassing(e) ? LogLevel.InfoLevel : LogLevel.ErrorLevel,
                    e,
                    "failed to reconcile networks and endpoints with dockerd; will retry"
                );
            }

            _trouble = e.Message;
        }

        if (!_endpoints.IsEmpty || !_bindings.IsEmpty || (_networks is not null && _trouble.Length > 0))
            LookIn(Soon);
    }

    /// <summary>Matches connection failures and timeouts. Any other exception is a bug.</summary>
    private static bool IsPassing(Exception e) =>
        e is HttpRequestException or TaskCanceledException or AskTimeoutException;

    private async Task Look()
    {
        if (await _api.Version() is { } version)
            _version.Is(version);
        var view = _models.View.Current; // Read first, so that newer items are not reported missing.
        var (endpoints, bindings) = (new List<EndpointId>(), new List<string>());
        foreach (var (id, network) in view.Networks)
        {
            if (network.Binding is not { } binding)
                continue;
            var known = await _api.Endpoints(binding.Key);
            if (known is null)
                bindings.Add(binding.Key);
            endpoints.AddRange(Missing(view, id, known));
        }

        var now = TimeProvider.System.GetUtcNow();
        foreach (var lost in _endpoints.Look(endpoints, now))
            await Try(new ForgetEndpointCommand(lost));
        foreach (var lost in _bindings.Look(bindings, now))
            await Try(new UnbindNetworkCommand(lost));
    }

    private static IEnumerable<EndpointId> Missing(HostView view, NetworkId network, IReadOnlyList<string>? known)
    {
        var ids = (known ?? []).Select(NetworkDriver.EndpointIdOf).ToHashSet();
        return view.EndpointsOf(network).Where(e => e.IsOfRuntime && !ids.Contains(e.Endpoint)).Select(e => e.Endpoint);
    }

    private async Task Try(INodeCommand command)
    {
        if (await _ask(command) is Refused refused)
            _log.Warning("{Command}: {Refusal}", command, string.Join(" ", refused.Reasons));
    }
}
