using System.Collections.Concurrent;

namespace IpvlanActors.Daemon.Jobs;

/// <summary>Background work of the daemon, and the policy by which <see cref="JobRunner"/> repeats it.</summary>
/// <param name="Name">The name in the log, and the source of the job's health conditions.</param>
/// <param name="Run">Does the work. It may run until it is cancelled, and reports a failure by throwing.</param>
internal sealed record Job(string Name, Func<CancellationToken, Task> Run)
{
    /// <summary>Delays the first run, so that an unused feature costs nothing.</summary>
    public Func<CancellationToken, Task>? WaitUntilNeeded { get; init; }

    /// <summary>The pause after a successful run, or null if the job is then finished.</summary>
    public TimeSpan? Interval { get; init; }

    /// <summary>The pause after a failed run.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>If set, the pause doubles with each consecutive failure up to this limit, and has jitter.</summary>
    public TimeSpan? MaxRetryDelay { get; init; }

    /// <summary>Returns a task that ends the pause after a failure early, such as a change of the settings.</summary>
    public Func<Task>? RetryTrigger { get; init; }

    /// <summary>The number of consecutive failures that are not reported.</summary>
    public int ToleratedFailures { get; init; }

    /// <summary>Creates the condition that lasts until a run succeeds. If null, failures are only logged.</summary>
    public Func<Exception, HealthCondition>? DescribeFailure { get; init; }
}

/// <summary>An exception from a server that may have set the earliest time for another attempt.</summary>
internal interface IThrottledFailure
{
    TimeSpan? RetryAfter { get; }
}

/// <summary>
/// Runs the background jobs of a node, restarts them after failures and reports the failures. Disposal stops the
/// jobs and runs the shutdown steps one at a time, in the reverse order of their registration.
/// </summary>
internal sealed class JobRunner(ReportedConditions conditions, ILoggingAdapter log, TimeProvider clock)
    : IAsyncDisposable
{
    private readonly ConcurrentStack<Func<Task>> _shutdown = new();

    public JobRunner(Node node)
        : this(node.Context.ReadModels.Reported, node.System.Log, TimeProvider.System) { }

    /// <summary>Starts a job. It runs on the caller's thread until it first waits.</summary>
    public void Start(Job job) => Start(job, new());

    /// <summary>Starts a job, and completes when its first run has succeeded or failed.</summary>
    public Task StartAndWait(Job job)
    {
        var firstRun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Start(job, firstRun);
        return firstRun.Task;
    }

    /// <summary>Adds a shutdown step. It runs after everything that is registered later has stopped.</summary>
    public void OnShutdown(Func<Task> step) => _shutdown.Push(step);

    /// <inheritdoc cref="OnShutdown(Func{Task})"/>
    public void OnShutdown(Action step) =>
        OnShutdown(() =>
        {
            step();
            return Task.CompletedTask;
        });

    /// <summary>Adds a shutdown step that disposes the resource.</summary>
    public T Own<T>(T resource)
        where T : IDisposable
    {
        OnShutdown(resource.Dispose);
        return resource;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_shutdown.TryPop(out var step))
            return;
        try
        {
            await step();
        }
        finally
        {
            await DisposeAsync(); // A failed step must not keep the node or the journal from stopping.
        }
    }

    private void Start(Job job, TaskCompletionSource firstRun)
    {
        var stop = new CancellationTokenSource();
        var running = Supervise(job, firstRun, stop.Token);
        OnShutdown(async () =>
        {
            await stop.CancelAsync();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.Dispose();
        });
    }

    private async Task Supervise(Job job, TaskCompletionSource firstRun, CancellationToken stop)
    {
        if (job.WaitUntilNeeded is { } waitUntilNeeded)
            await waitUntilNeeded(stop);
        var (failures, lastError) = (0, "");
        HealthCondition? reported = null;
        while (!stop.IsCancellationRequested)
        {
            TimeSpan? retryAfter = null;
            try
            {
                await job.Run(stop);
                // Keep any conditions that the job has reported itself since the failure.
                if (reported is not null)
                    conditions.Set(job.Name, conditions.Get(job.Name).Remove(reported));
                (failures, lastError, reported) = (0, "", null);
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                retryAfter = (e as IThrottledFailure)?.RetryAfter;
                if (++failures > job.ToleratedFailures)
                {
                    if (job.DescribeFailure is { } describe)
                        conditions.Set(job.Name, [reported = describe(e)]);
                    else if (e.Message != lastError)
                        log.Error(e, "{Service} failed. Retrying", job.Name);
                    lastError = e.Message;
                }
            }

            firstRun.TrySetResult();
            if (failures > 0)
                await WaitForRetry(job, failures, retryAfter, stop);
            else if (job.Interval is { } interval)
                await Task.Delay(WakeupGrid.Align(interval), clock, stop);
            else
                return;
        }
    }

    private async Task WaitForRetry(Job job, int failures, TimeSpan? retryAfter, CancellationToken stop)
    {
        var delay = job.MaxRetryDelay is { } max ? Backoff.GetDelay(failures - 1, job.RetryDelay, max) : job.RetryDelay;
        if (retryAfter > delay)
            delay = Backoff.AddJitter(retryAfter.Value);
        var pause = job.RetryTrigger?.Invoke().WaitAsync(delay, clock, stop) ?? Task.Delay(delay, clock, stop);
        await pause.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
