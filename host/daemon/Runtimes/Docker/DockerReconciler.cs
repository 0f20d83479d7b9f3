using Akka.Actor;
using IpvlanActors.Api.Docker;
using IpvlanActors.Runtime.Runtimes;
using LogLevel = Akka.Event.LogLevel;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Polls dockerd and carries out what <see cref="DockerDecider"/> derives, because calls lost in a crash of either
/// daemon are never repeated. Does nothing while dockerd is unreachable, since containers keep running without it.
/// </summary>
/// <param name="gracePeriod">
/// How long an endpoint or network may be absent from dockerd's lists before it is released. New ones appear within
/// milliseconds, or seconds under load.
/// </param>
internal sealed class DockerReconciler(
    DockerCommands commands,
    IContainerModels models,
    DockerApi api,
    string driver,
    DockerVersion version,
    ILoggingAdapter log,
    TimeSpan? gracePeriod = null
)
{
    private const string StartsSource = "docker starts";
    private const string UnknownSource = "unknown docker networks";
    private const string ProtectionSource = "unprotected docker networks";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The polling interval while dockerd and ipvland disagree: one lacks an endpoint or network of the other,
    /// dockerd has released an address that is still in use, or a container is reported as stopped.
    /// </summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan DefaultGracePeriod = TimeSpan.FromSeconds(5);

    private readonly MissingItemTracker<EndpointId> _endpoints = new(gracePeriod ?? DefaultGracePeriod);
    private readonly MissingItemTracker<string> _bindings = new(gracePeriod ?? DefaultGracePeriod);
    private readonly MissingItemTracker<string> _unknown = new(gracePeriod ?? DefaultGracePeriod);

    /// <summary>A network that Docker creates appears on this host shortly before it is bound.</summary>
    private readonly MissingItemTracker<NetworkId> _unmirrored = new(TickInterval);
    private readonly Dictionary<string, string> _mirrorErrors = [];
    private Task<bool> _lastStart = Task.FromResult(false);
    private DockerFacts? _polled;
    private long _nextPoll = TimeProvider.System.GetTimestamp();
    private string _lastError = "";

    /// <inheritdoc cref="DockerFacts.IsMirroring"/>
    public bool IsMirroring { get; init; }

    public Job Job =>
        new("the Docker reconciler", stop => IsDue ? Poll(stop) : Task.CompletedTask) { Interval = TickInterval };

    public bool IsDue =>
        _polled is null
        || TimeProvider.System.GetTimestamp() >= Volatile.Read(ref _nextPoll)
        || DockerFacts.Read(models, IsMirroring).NeedsPoll(_polled, !models.Reported.Get(ProtectionSource).IsEmpty);

    /// <summary>Schedules an early poll after a suspected inconsistency.</summary>
    public void RequestResync() => SchedulePoll(RetryInterval);

    /// <returns>False if dockerd could not be read.</returns>
    public async Task<bool> Poll(CancellationToken stop)
    {
        Volatile.Write(ref _nextPoll, long.MaxValue);
        SchedulePoll(PollInterval);
        var facts = _polled = DockerFacts.Read(models, IsMirroring);
        try
        {
            var snapshot = await DockerSnapshot.Read(api, facts);
            if (snapshot.Version is { } current)
                version.Set(current);
            var decider = new DockerDecider(facts, snapshot, driver);

            // A new binding outdates the snapshot.
            if (await Bind(decider))
                SchedulePoll(TimeSpan.Zero);
            else
                await Apply(decider, facts, stop);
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

        if (!_endpoints.IsEmpty || !_bindings.IsEmpty || !_unknown.IsEmpty || (IsMirroring && _lastError.Length > 0))
            SchedulePoll(RetryInterval);
        return _lastError.Length == 0;
    }

    private void SchedulePoll(TimeSpan delay)
    {
        var next =
            TimeProvider.System.GetTimestamp() + (long)(delay.TotalSeconds * TimeProvider.System.TimestampFrequency);
        if (next < Volatile.Read(ref _nextPoll))
            Volatile.Write(ref _nextPoll, next);
    }

    /// <summary>Matches connection failures and timeouts. Any other exception is a bug.</summary>
    private static bool IsTransient(Exception e) =>
        e is HttpRequestException or TaskCanceledException or AskTimeoutException;

    /// <returns>Whether a network was bound.</returns>
    private async Task<bool> Bind(DockerDecider decider)
    {
        var hasBound = false;
        foreach (var (name, command) in decider.GetBindings())
        {
            var refusal = (await commands.Send(command)).Refusal;
            hasBound |= refusal is null;
            if (refusal is null)
                continue;
            log.Warning("Cannot rebind Docker network {Name}: {Cause}", name, refusal.Text);
            SchedulePoll(RetryInterval);
        }

        return hasBound;
    }

    private async Task Apply(DockerDecider decider, DockerFacts facts, CancellationToken stop)
    {
        var now = TimeProvider.System.GetUtcNow();
        foreach (var lost in _endpoints.Update(decider.GetMissingEndpoints(), now))
            await Send(new ForgetEndpointCommand(lost));
        foreach (var lost in _bindings.Update(decider.GetMissingBindings(), now))
            await Send(new UnbindNetworkCommand(lost));
        foreach (var restoration in decider.GetRestorations())
        {
            if (!await Restore(restoration))
                SchedulePoll(RetryInterval);
        }

        var unknown = _unknown.Update(decider.GetUnknownNetworks().Select(n => n.Name), now);
        models.Reported.Set(
            UnknownSource,
            [.. unknown.Order(StringComparer.Ordinal).Select(DockerDecider.DescribeUnknownNetwork)]
        );
        models.Reported.Set(ProtectionSource, [.. decider.GetProtectionWarnings()]);
        await Mirror(decider, facts, now);
        await Start([.. decider.GetFailedStarts()], stop);
    }

    /// <returns>False if a command was refused.</returns>
    private async Task<bool> Restore(EndpointRestoration restoration)
    {
        var (endpoint, names, ports, isComplete) = restoration;
        var id = endpoint.Endpoint;
        if (endpoint.Names != names && (await commands.Send(new NameEndpointCommand(id, names))).Refused is not null)
            return false;
        if (!ports.IsEmpty && (await commands.Send(new PublishPortsCommand(id, ports))).Refused is not null)
            return false;
        if (isComplete)
            models.Adopted.Complete(id);
        return true;
    }

    private async Task Mirror(DockerDecider decider, DockerFacts facts, DateTimeOffset now)
    {
        var unmirrored = decider.GetUnmirrored().ToList();
        var overdue = _unmirrored.Update(unmirrored, now);
        if (overdue.Count < unmirrored.Count)
            SchedulePoll(TimeSpan.Zero);
        var name = overdue.Count > 0 ? await api.GetDriverName(driver) : driver;
        foreach (var (id, spec) in overdue.Select(id => (id, facts.View.Networks[id].Spec!)))
            await ChangeNetwork(spec.Name, api.CreateNetwork(DockerDecider.BuildCreateRequest(id, spec, name)));
        foreach (var obsolete in decider.GetObsoleteMirrors())
            await ChangeNetwork(obsolete.Name, api.RemoveNetwork(obsolete));
    }

    /// <summary>Logs each distinct rejection once. Its cause, such as a remaining container, may end later.</summary>
    private async Task ChangeNetwork(string name, Task change)
    {
        try
        {
            await change;
            _mirrorErrors.Remove(name);
        }
        catch (HttpRequestException e) when (e.StatusCode is not null)
        {
            if (_mirrorErrors.GetValueOrDefault(name) != e.Message)
                log.Warning("Failed to synchronize Docker network {Name}: {Cause}", name, e.Message);
            _mirrorErrors[name] = e.Message;
        }
    }

    /// <summary>Starts containers one at a time, so that <see cref="StartingContainers"/> can identify each.</summary>
    private async Task Start(List<FailedStart> failed, CancellationToken stop)
    {
        if (failed.Exists(f => f.Warning?.Code == HealthCodes.ContainerStopped))
            SchedulePoll(RetryInterval); // Only a user can start it, and the warning ends soon after that.
        var starts = new Dictionary<string, Task<bool>>();
        foreach (var container in failed.Where(f => f.CanStart))
            starts[container.Id] = _lastStart = StartAfter(_lastStart, container);
        Report();
        Task all = Task.WhenAll(starts.Values);
        await all.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Report();

        void Report() =>
            models.Reported.Set(
                StartsSource,
                [
                    .. failed
                        .Where(f =>
                            starts.GetValueOrDefault(f.Id) is not { IsCompletedSuccessfully: true, Result: true }
                        )
                        .Select(f => f.Warning)
                        .OfType<HealthCondition>(),
                ]
            );
    }

    private async Task<bool> StartAfter(Task previous, FailedStart container)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            await api.StartContainer(container.Id);
            log.Info("started container {Container}, which was waiting for its network", container.Name);
            return true;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            log.Warning("failed to start container {Container}: {Cause}", container.Name, e.Message);
            return false;
        }
    }

    private async Task Send<T>(NodeCommand<T> command)
        where T : notnull
    {
        if (await commands.Send(command) is { Refused: { } refused })
            log.Warning("{Command}: {Refusal}", command, string.Join(" ", refused.Reasons));
    }
}
