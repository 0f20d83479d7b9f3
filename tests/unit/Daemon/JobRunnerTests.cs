using System.Collections.Concurrent;
using Akka.Event;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class JobRunnerTests : IAsyncLifetime
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly RecordingClock _clock = new();
    private readonly RecordingLog _log = new();
    private readonly ReportedConditions _conditions;
    private readonly JobRunner _runner;
    private volatile string? _error = "broken";
    private int _runs;

    public JobRunnerTests()
    {
        _conditions = new() { Log = _log };
        _runner = new(_conditions, _log, _clock);
    }

    /// <summary>A job that fails while <see cref="_error"/> is set.</summary>
    private Job Flaky => new("flaky", _ =>
        {
            Interlocked.Increment(ref _runs);
            return _error is { } error ? throw new IOException(error) : Task.CompletedTask;
        }) { RetryDelay = Second, Interval = 10 * Second };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _runner.DisposeAsync().AsTask();

    [Fact]
    public async Task Services_start_in_order_and_stop_one_at_a_time_in_reverse()
    {
        var events = new ConcurrentQueue<string>();
        _runner.Start(Forever("a"));
        _runner.OnShutdown(() => events.Enqueue("step"));
        _runner.Start(Forever("b"));

        await _runner.DisposeAsync();

        Assert.Equal(["start a", "start b", "stop b", "step", "stop a"], events);
        Assert.Empty(_log.Lines);

        Job Forever(string name) => new(name, async stop =>
            {
                events.Enqueue($"start {name}");
                await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await Task.Yield();
                events.Enqueue($"stop {name}");
                stop.ThrowIfCancellationRequested();
            });
    }

    [Fact]
    public async Task Failed_shutdown_step_is_thrown_after_the_remaining_steps_have_run()
    {
        var hasStopped = false;
        _runner.OnShutdown(() => hasStopped = true);
        _runner.OnShutdown(() => Task.FromException(new IOException("stuck")));

        await Assert.ThrowsAsync<IOException>(() => _runner.DisposeAsync().AsTask());
        Assert.True(hasStopped);
    }

    [Fact]
    public async Task Failure_is_a_condition_until_a_retry_succeeds()
    {
        await _runner.StartAndWait(Flaky with { DescribeFailure = e => HealthCondition.Warning("x", e.Message) });
        Assert.Equal("broken", Assert.Single(_conditions.Get("flaky")).Text);

        _error = null;
        Assert.Equal(Second, await Resume());

        Assert.Empty(_conditions.All);
        Assert.Equal(["WarningLevel broken", "InfoLevel resolved: broken"], _log.Lines);
        Assert.Equal(10 * Second, await Resume());
        Assert.Equal(3, _runs);
    }

    [Fact]
    public async Task Failure_without_a_condition_is_logged_once_for_each_cause()
    {
        _runner.Start(Flaky);
        await Resume();
        _error = "still broken";
        await Resume();

        Assert.Equal((3, 2), (_runs, _log.Lines.Count));
        Assert.Empty(_conditions.All);
    }

    [Fact]
    public async Task Retry_waits_as_long_as_a_throttling_server_asks()
    {
        var throttled = KubernetesException.FromRefusal("refused", 429, null, 20 * Second);
        _runner.Start(Flaky with { Run = _ => Task.FromException(throttled) });

        Assert.InRange(await Resume(), 20 * Second, 25 * Second);
    }

    [Fact]
    public async Task Retry_delay_doubles_up_to_its_limit_and_is_reset_by_a_success()
    {
        _runner.Start(Flaky with { MaxRetryDelay = 4 * Second });
        foreach (var seconds in new[] { 1, 2, 4, 4 })
            Assert.InRange(await Resume(), seconds * Second, seconds * 1.25 * Second);

        _error = null;
        await Resume();
        _error = "broken";
        Assert.Equal(10 * Second, await Resume());
        Assert.InRange(await Resume(), Second, 1.25 * Second);
    }

    [Fact]
    public async Task Tolerated_failure_is_not_reported()
    {
        _runner.Start(
            Flaky with
            {
                ToleratedFailures = 1,
                DescribeFailure = e => HealthCondition.Error("x", e.Message),
            }
        );
        Assert.Empty(_conditions.All);

        await Resume();

        Assert.Equal(["ErrorLevel broken"], _log.Lines);
    }

    [Fact]
    public async Task Trigger_ends_the_retry_delay()
    {
        var change = new TaskCompletionSource();
        _runner.Start(Flaky with { RetryTrigger = () => change.Task });

        _error = null;
        change.SetResult();

        await Eventually.True(() => _runs == 2, "the job is retried although no time has passed");
    }

    [Fact]
    public async Task Service_without_an_interval_runs_once_when_it_is_needed()
    {
        var needed = new TaskCompletionSource();
        _error = null;
        var firstRun = _runner.StartAndWait(Flaky with { Interval = null, WaitUntilNeeded = needed.Task.WaitAsync });
        Assert.Equal(0, _runs);

        needed.SetResult();
        await firstRun;
        await _runner.DisposeAsync();

        Assert.Equal(1, _runs);
        Assert.Empty(_clock.Pauses);
    }

    [Fact]
    public void Check_result_is_not_logged_again_when_only_its_measurement_changes()
    {
        _conditions.Set("disk", [CheckResult.Error("disk", "9 MiB left", "Free space.")]);
        _conditions.Set("disk", [CheckResult.Error("disk", "8 MiB left", "Free space.")]);

        Assert.Equal("8 MiB left", Assert.Single(_conditions.All).Text);
        Assert.Equal(["ErrorLevel 9 MiB left. Free space."], _log.Lines);
    }

    /// <summary>Ends the current pause, waits for the next one to begin, and returns the length of the first.</summary>
    private async Task<TimeSpan> Resume()
    {
        await Eventually.True(() => !_clock.Pauses.IsEmpty, "the job pauses");
        _clock.Pauses.TryDequeue(out var pause);
        _clock.Advance(pause);
        await Eventually.True(() => !_clock.Pauses.IsEmpty, "the job pauses again");

        // WakeupGrid moves the end of an interval by up to 200 ms.
        return (pause - Flaky.Interval!.Value).Duration() <= Second / 5 ? Flaky.Interval.Value : pause;
    }

    private sealed class RecordingClock : FakeTimeProvider
    {
        public ConcurrentQueue<TimeSpan> Pauses { get; } = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Pauses.Enqueue(dueTime);
            return timer;
        }
    }

    private sealed class RecordingLog() : LoggingAdapterBase(SemanticLogMessageFormatter.Instance)
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public override bool IsDebugEnabled => true;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) =>
            Lines.Enqueue($"{logLevel} {message}");
    }
}
