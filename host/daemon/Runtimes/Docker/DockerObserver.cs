using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Discovery;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Discovery;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Learns the names of Docker's containers and networks, which Docker does not pass to plugins. It follows dockerd's
/// events and inspects a container as soon as it connects, so that even one that exits immediately is named.
/// </summary>
internal sealed class DockerObserver(
    DockerInspector inspector,
    IContainerModels models,
    Latest<SortedMap<NetworkId, string>> networkNames,
    DockerApi api,
    DockerContainerFiles files,
    ILoggingAdapter log
)
{
    private const string EventFilters =
        """{"type":["network","container"],"event":"""
        + """["connect","disconnect","create","destroy","rename","health_status","kill","pause","unpause","""
        + "\"start\",\"die\"]}";

    /// <summary>With the doubling delays, the attempts to name a container span at least three minutes.</summary>
    private const int MaxNamingAttempts = 11;

    /// <summary>A container that outlasts its stop signal for this long counts as running again.</summary>
    private static readonly TimeSpan StopPeriod = TimeSpan.FromSeconds(15);

    /// <summary>Limits the wake-ups on a busy host.</summary>
    private static readonly TimeSpan BindingsPause = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(60);

    /// <summary>The names of Docker's networks, by Docker's ID.</summary>
    private readonly ConcurrentDictionary<string, string> _networks = [];
    private readonly Lock _publishing = new();
    private volatile TaskCompletionSource _pluginCalled = new();
    private TimeSpan _retryDelay = MinRetryDelay;
    private string _lastError = "";
    private object? _lastSidecarSearch;

    /// <summary>Times its own retries, because an early request would start a socket-activated dockerd.</summary>
    public Job Job => new("the Docker name watcher", Run);

    /// <summary>Reports that dockerd is running, so that a watcher without a connection retries immediately.</summary>
    public void OnPluginCalled() => _pluginCalled.TrySetResult();

    private async Task Run(CancellationToken stop)
    {
        await using var abort = stop.Register(api.Dispose); // Aborts the requests in progress.
        while (!stop.IsCancellationRequested)
        {
            _pluginCalled = new(TaskCreationOptions.RunContinuationsAsynchronously);
            if (api.HasSocket)
            {
                inspector.Start();
                await Attempt(() => Follow(stop), stop);
                inspector.Stop();
            }

            // A host that does not use Docker waits without a timer.
            var isUsed = models.View.Current.Networks.Values.Any(n => n.Binding is not null);
            await _pluginCalled
                .Task.WaitAsync(isUsed ? _retryDelay : Timeout.InfiniteTimeSpan, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _retryDelay = GetNextDelay(_retryDelay);
        }
    }

    /// <summary>Subscribes before it reads the current state, so that no change falls between the two.</summary>
    private async Task Follow(CancellationToken stop)
    {
        using var events = await api.OpenEvents(EventFilters, stop);
        var networks = await api.ListNetworks();
        _networks.Clear();
        foreach (var network in networks)
            _networks[network.Id!] = network.Name;
        PublishNetworkNames();
        using var subscription = CancellationTokenSource.CreateLinkedTokenSource(stop);
        _ = Attempt(() => FollowBindings(subscription.Token), subscription.Token);
        _ = Retry(() => files.Locate(api), subscription.Token);
        _ = Retry(FindSidecars, subscription.Token);
        _ = Attempt(() => FollowLabels(subscription.Token), subscription.Token);
        foreach (var container in inspector.Known)
            Inspect(container, subscription.Token);
        try
        {
            while (await events.ReadLineAsync(stop) is { } line)
            {
                (_retryDelay, _lastError) = (MinRetryDelay, "");
                OnEvent(JsonNode.Parse(line), subscription.Token);
            }
        }
        catch (HttpIOException e) when (e.HttpRequestError == HttpRequestError.ResponseEnded)
        {
            // dockerd exits without ending the stream.
        }
        finally
        {
            await subscription.CancelAsync();
        }

        // dockerd is stopping. With socket activation, an early retry would start it again.
        (_pluginCalled, _retryDelay) = (new(TaskCreationOptions.RunContinuationsAsynchronously), MaxRetryDelay);
    }

    /// <summary>A binding that is restored after a loss of data causes no event in Docker.</summary>
    private async Task FollowBindings(CancellationToken subscription)
    {
        while (true)
        {
            var change = models.View.NextChange;
            PublishNetworkNames();
            await change.WaitAsync(subscription);
            await Task.Delay(BindingsPause, subscription);
        }
    }

    /// <summary>Inspects all containers now, and again whenever they may lack a label that is needed.</summary>
    private async Task FollowLabels(CancellationToken subscription)
    {
        IReadOnlySet<string>? inspected = null;
        var adoption = models.Adopted.NextChange;
        while (true)
        {
            var change = models.Catalogue.NextChange;
            var needed = NeededLabels.Of(models.Catalogue.Current);
            var isDue = inspected?.SetEquals(needed) != true || (adoption.IsCompleted && needed.Count > 0);
            (inspected, adoption) = (needed, adoption.IsCompleted ? models.Adopted.NextChange : adoption);
            var bindings = models.View.Current.Networks.Values.Select(n => n.Binding?.Key).OfType<string>();
            if (isDue)
                await Task.WhenAll(bindings.Select(id => Retry(() => inspector.InspectEndpointsOf(id), subscription)));
            await Task.WhenAny(change, adoption).WaitAsync(subscription);
        }
    }

    private void OnEvent(JsonNode? @event, CancellationToken subscription)
    {
        var (id, attributes) = (GetString(@event?["Actor"], "ID"), @event?["Actor"]?["Attributes"]);
        var container = GetString(attributes, "container");
        switch (GetString(@event, "Type"), GetString(@event, "Action").Split(':')[0])
        {
            case ("network", "connect") when BindRules.Find(id, models.View.Current) is { } network:
                Inspect(container, subscription);
                if (models.Discovery.Sidecars.Current.Any(outsider => outsider.Id == container))
                    _ = Retry(FindSidecars, subscription);
                var published = networkNames.Current.GetValueOrDefault(network) ?? models.GetSpec(network)?.Name;
                if (published != _networks.GetValueOrDefault(id)) // The binding was restored after a loss of data.
                    PublishNetworkNames();
                break;
            case ("network", "connect" or "disconnect") when inspector.IsFollowed(id) || inspector.IsKnown(container):
                Inspect(container, subscription);
                break;
            case ("network", "create"):
                _networks[id] = GetString(attributes, "name");
                PublishNetworkNames();
                break;
            case ("network", "destroy"):
                _networks.TryRemove(id, out _);
                inspector.Forget(id);
                PublishNetworkNames();
                break;
            case ("container", "rename" or "health_status" or "pause" or "unpause") when inspector.IsKnown(id):
                Inspect(id, subscription);
                break;
            case ("container", "start" or "die") when !inspector.IsKnown(id) && HasDiscoveryLabels(attributes):
                _ = Retry(FindSidecars, subscription);
                break;
            case ("container", "kill") when int.TryParse(GetString(attributes, "signal"), out var signal):
                if (inspector.OnSignal(id, signal))
                    _ = InspectLater(id, subscription);
                break;
        }
    }

    /// <summary>An inspection waits until the container has started, so it must not hold up other events.</summary>
    private void Inspect(string container, CancellationToken subscription) =>
        _ = Retry(() => inspector.Inspect(container), subscription);

    private async Task InspectLater(string container, CancellationToken subscription)
    {
        await Task.Delay(StopPeriod, subscription).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!subscription.IsCancellationRequested && inspector.IsKnown(container))
            Inspect(container, subscription);
    }

    /// <summary>Of concurrent calls, only the last one publishes its result.</summary>
    private async Task FindSidecars()
    {
        var own = _lastSidecarSearch = new();
        var labelled = await ContainerFacts.ListLabelled(api);
        var ours = _networks
            .Where(n => BindRules.Find(n.Key, models.View.Current) is not null)
            .Select(n => n.Value)
            .ToHashSet();
        var found = labelled
            .Select(c => ContainerFacts.ToSidecar(c, c.HostConfig?.NetworkMode) ?? ContainerFacts.ToOutsider(c, ours))
            .OfType<Sidecar>();
        models.Discovery.Sidecars.Update(known => own == Volatile.Read(ref _lastSidecarSearch) ? [.. found] : known);
    }

    private static bool HasDiscoveryLabels(JsonNode? attributes) =>
        attributes is JsonObject labels && labels.Any(label => DiscoveredContainer.IsShared(label.Key));

    private static string GetString(JsonNode? node, string key) => node?[key]?.GetValue<string>() ?? "";

    private void PublishNetworkNames()
    {
        lock (_publishing)
        {
            var next = StoredNetworkNames.FromDocker(_networks, models);
            if (!next.SequenceEqual(networkNames.Current))
                networkNames.Current = next;
        }
    }

    private static TimeSpan GetNextDelay(TimeSpan delay) => delay * 2 < MaxRetryDelay ? delay * 2 : MaxRetryDelay;

    /// <summary>
    /// Repeats a failed step, such as an inspection that timed out. It stops when the event stream ends, because a
    /// request could restart a socket-activated dockerd, and the next subscription catches up anyway.
    /// </summary>
    private async Task Retry(Func<Task> step, CancellationToken subscription)
    {
        var delay = MinRetryDelay;
        for (var attempt = 1; !await Attempt(step, subscription) && attempt < MaxNamingAttempts; attempt++)
        {
            await Task.Delay(delay, subscription).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (subscription.IsCancellationRequested)
                return;
            delay = GetNextDelay(delay);
        }
    }

    /// <summary>Runs a step and logs each distinct failure once. Containers work without their names.</summary>
    /// <returns>Whether the step succeeded.</returns>
    private async Task<bool> Attempt(Func<Task> step, CancellationToken stop)
    {
        try
        {
            await step();
            return true;
        }
        catch (Exception e)
        {
            if (!stop.IsCancellationRequested && Interlocked.Exchange(ref _lastError, e.Message) != e.Message)
                log.Info("a request to dockerd failed: {Cause}", e.Message);
            return false;
        }
    }
}
