using System.Diagnostics;
using Akka.Configuration;
using Akka.Dispatch;

namespace IpvlanActors.Runtime;

/// <summary>
/// An Akka scheduler based on .NET timers. It wakes only when work is due, and runs periodic work on the
/// <see cref="WakeupGrid"/>. Akka's default scheduler wakes on every tick, even when idle, and can be one tick late.
/// </summary>
public sealed class SleepingScheduler(Config config, ILoggingAdapter log)
    : SchedulerBase(config, log),
        IDateTimeOffsetNowTimeProvider,
        IDisposable
{
    private static readonly TimeSpan MaxDelay = TimeSpan.FromDays(40); // Within the limit of .NET timers.

    private volatile bool _isStopped;

    public override TimeSpan MonotonicClock => HighResMonotonicClock;

    public override TimeSpan HighResMonotonicClock => Stopwatch.GetElapsedTime(0);

    protected override DateTimeOffset TimeNow => DateTimeOffset.Now;

    /// <summary>Stops the scheduler and discards pending work.</summary>
    public void Dispose() => _isStopped = true;

    protected override void InternalScheduleTellOnce(
        TimeSpan delay,
        ICanTell receiver,
        object message,
        IActorRef sender,
        ICancelable cancelable
    ) => Schedule(delay, null, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay,
        TimeSpan interval,
        ICanTell receiver,
        object message,
        IActorRef sender,
        ICancelable cancelable
    ) => Schedule(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Schedule(delay, null, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Schedule(delay, null, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay,
        TimeSpan interval,
        Action action,
        ICancelable cancelable
    ) => Schedule(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay,
        TimeSpan interval,
        IRunnable action,
        ICancelable cancelable
    ) => Schedule(initialDelay, interval, action.Run, cancelable);

    /// <param name="interval">The repeat interval, or null to run once.</param>
    private void Schedule(TimeSpan delay, TimeSpan? interval, Action action, ICancelable? cancelable)
    {
        if (_isStopped)
            throw new SchedulerException("Cannot schedule work after the actor system has terminated.");
        if (cancelable is not { IsCancellationRequested: true })
        {
            new Entry(this, action, interval, cancelable).Start(delay);
        }
    }

    private static TimeSpan Clamp(TimeSpan time) => time < MaxDelay ? time : MaxDelay;

    /// <summary>A scheduled action. The timer queue keeps it alive while it is pending.</summary>
    private sealed class Entry
    {
        private readonly SleepingScheduler _scheduler;
        private readonly Action _action;
        private readonly TimeSpan? _interval;
        private readonly ITimer _timer;
        private readonly CancellationTokenRegistration _cancellation;
        private TimeSpan? _dueAt;
        private int _isRunning;

        public Entry(SleepingScheduler scheduler, Action action, TimeSpan? interval, ICancelable? cancelable)
        {
            (_scheduler, _action, _interval) = (scheduler, action, interval);
            _timer = TimeProvider.System.CreateTimer(
                static entry => ((Entry)entry!).OnTimer(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
            _cancellation = cancelable?.Token.UnsafeRegister(static entry => ((Entry)entry!)._timer.Dispose(), this)
                ?? default;
        }

        public void Start(TimeSpan delay) => _timer.Change(Clamp(delay), Timeout.InfiniteTimeSpan);

        /// <summary>Runs the action, unless its previous invocation is still running.</summary>
        private void OnTimer()
        {
            if (_interval is { } interval && !_scheduler._isStopped)
                Repeat(Clamp(interval));
            else
                Stop();
            if (
                _scheduler._isStopped
                || _cancellation.Token.IsCancellationRequested
                || Interlocked.Exchange(ref _isRunning, 1) == 1
            )
            {
                return;
            }

            try
            {
                _action();
            }
            catch (Exception e)
            {
                _scheduler.Log.Error(e, "A scheduled action failed.");
            }

            Volatile.Write(ref _isRunning, 0);
        }

        private void Repeat(TimeSpan interval)
        {
            var now = WakeupGrid.Now;
            (_dueAt, var delay) = WakeupGrid.GetNext(_dueAt ?? now, interval, now);
            Start(delay);
        }

        private void Stop()
        {
            _timer.Dispose();
            _cancellation.Unregister();
        }
    }
}
