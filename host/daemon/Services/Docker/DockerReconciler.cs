using Akka.Actor;
using IpvlanActors.Daemon.Services.Docker.Engine;
using IpvlanActors.Domain.Hosts;
using LogLevel = Akka.Event.LogLevel;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>
/// Polls dockerd and releases the resources that it no longer has, because calls lost in a crash of either daemon are
/// never repeated. Does nothing while dockerd is unreachable, since containers keep running without it.
/// </summary>
/// <param name="networks">Mirrors the cluster's networks in Docker. Null if auto-create is off.</param>
internal sealed class DockerReconciler(
    DockerCommands commands,
    ReadModels models,
    DockerApi api,
    string driver,
    DockerVersion version,
    DockerNetworkMirror? networks,
    ILoggingAdapter log
)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The polling interval while dockerd and ipvland disagree: one lacks an endpoint or network of the other,
    /// dockerd has released an address that is still in use, or a container is reported as stopped.
    /// </summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long an endpoint or network may be absent from dockerd's lists before it is released. New ones appear within
    /// milliseconds, or seconds under load.
    /// </summary>
    private static readonly TimeSpan MissingGracePeriod = TimeSpan.FromSeconds(5);

    private readonly DockerBindingRestorer _bindingRestorer = new(commands, models, api, driver, log);
    private readonly DockerEndpointRestorer _endpointRestorer = new(commands, models, api);
    private readonly UnboundNetworkReporter _unbound = new(models, api, driver, MissingGracePeriod);
    private readonly UnprotectedNetworkReporter _unprotected = new(models, api);
    private readonly DockerStartRetrier _starts = new(models, api, log);
    private readonly MissingItemTracker<EndpointId> _endpoints = new(MissingGracePeriod);
    private readonly MissingItemTracker<string> _bindings = new(MissingGracePeriod);
    private long _nextPoll = TimeProvider.System.GetTimestamp();
    private string _lastError = "";

    public DaemonService Service => new("the Docker reconciler", PollIfDue) { Interval = TickInterval };

    /// <summary>Schedules an early poll after a suspected inconsistency.</summary>
    public void RequestResync() => SchedulePoll(RetryInterval);

    private void SchedulePoll(TimeSpan delay)
    {
        var next =
            TimeProvider.System.GetTimestamp() + (long)(delay.TotalSeconds * TimeProvider.System.TimestampFrequency);
        if (next < Volatile.Read(ref _nextPoll))
            Volatile.Write(ref _nextPoll, next);
    }

    private async Task PollIfDue(CancellationToken stop)
    {
        var needsSync =
            _starts.DetectChange()
            || _unprotected.DetectChange()
            || _bindingRestorer.NeedsSync
            || _endpointRestorer.NeedsSync
            || networks?.NeedsSync == true;
        if (TimeProvider.System.GetTimestamp() < Volatile.Read(ref _nextPoll) && !needsSync)
            return;
        Volatile.Write(ref _nextPoll, long.MaxValue);
        SchedulePoll(PollInterval);
        await Poll(stop);
    }

    private async Task Poll(CancellationToken stop)
    {
        _endpointRestorer.BeginPoll();
        try
        {
            if (!await _bindingRestorer.Rebuild())
                SchedulePoll(RetryInterval);
            await ReleaseMissing();
            if (!await _endpointRestorer.Restore())
                SchedulePoll(RetryInterval);
            if (networks is not null)
                await networks.Synchronize();
            await _starts.Retry(stop);
            await _unbound.Update();
            await _unprotected.Update();
            _lastError = "";
        }
        catch (Exception e)
        {
            // A failed poll is no evidence that anything is missing.
            _endpoints.Clear();
            _bindings.Clear();
            if (_lastError != e.Message)
            {
                log.Log(
                    IsTransient(e) ? LogLevel.InfoLevel : LogLevel.ErrorLevel,
                    e,
                    "failed to reconcile networks and endpoints with dockerd; will retry"
                );
            }

            _lastError = e.Message;
        }

        var disagrees = !_endpoints.IsEmpty || !_bindings.IsEmpty || !_unbound.IsEmpty || _starts.HasRefused;
        if (disagrees || (networks is not null && _lastError.Length > 0))
            SchedulePoll(RetryInterval);
    }

    /// <summary>Matches connection failures and timeouts. Any other exception is a bug.</summary>
    private static bool IsTransient(Exception e) =>
        e is HttpRequestException or TaskCanceledException or AskTimeoutException;

    private async Task ReleaseMissing()
    {
        if (await api.GetVersion() is { } current)
            version.Set(current);
        var view = models.View.Current; // Read first, so that newer items are not reported missing.
        var (endpoints, bindings) = (new List<EndpointId>(), new List<string>());
        foreach (var (id, network) in view.Networks)
        {
            if (network.Binding is not { IsRemoved: false } binding)
                continue;
            var known = await api.InspectNetwork(binding.Key);
            if (known is null)
                bindings.Add(binding.Key);
            endpoints.AddRange(FindMissingEndpoints(view, id, known));
        }

        var now = TimeProvider.System.GetUtcNow();
        foreach (var lost in _endpoints.Update(endpoints, now))
            await SendCommand(new ForgetEndpointCommand(lost));
        foreach (var lost in _bindings.Update(bindings, now))
            await SendCommand(new UnbindNetworkCommand(lost));
    }

    private static IEnumerable<EndpointId> FindMissingEndpoints(HostView view, NetworkId network, DockerNetwork? known)
    {
        var ids = (known?.Containers ?? []).Select(c => NetworkDriver.ToEndpointId(c.Value.EndpointID)).ToHashSet();
        return view.GetEndpoints(network)
            .Where(e => e.IsOfRuntime && !ids.Contains(e.Endpoint))
            .Select(e => e.Endpoint);
    }

    private async Task SendCommand<T>(NodeCommand<T> command)
        where T : notnull
    {
        if (await commands.Send(command) is { Refused: { } refused })
            log.Warning("{Command}: {Refusal}", command, string.Join(" ", refused.Reasons));
    }
}
