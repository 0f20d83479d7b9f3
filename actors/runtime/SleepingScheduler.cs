using System.Diagnostics;
using Akka.Configuration;
using Akka.Dispatch;

namespace IpvlanActors.Runtime;

/// <summary>
/// An Akka scheduler that wakes only when work is due, and runs periodic work on the <see cref="WakeupGrid"/>. Akka's
/// default scheduler wakes on every tick, even when idle, and can be one tick late.
/// </summary>
public sealed class SleepingScheduler(Config config, ILoggingAdapter log)
    : SchedulerBase(config, log),
        IDateTimeOffsetNowTimeProvider,
        IDisposable
{
    private static readonly TimeSpan MaxDelay = TimeSpan.FromDays(3650); // Far from overflowing a sum.

    private readonly CancellationTokenSource _stop = new();

    public override TimeSpan MonotonicClock => HighResMonotonicClock;

    public override TimeSpan HighResMonotonicClock => Stopwatch.GetElapsedTime(0);

    protected override DateTimeOffset TimeNow => DateTimeOffset.Now;

    /// <summary>Stops the scheduler and discards pending work.</summary>
    public void Dispose() => _stop.Cancel();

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
        if (_stop.IsCancellationRequested)
            throw new SchedulerException("Cannot schedule work after the actor system has terminated.");
        if (cancelable is not { IsCancellationRequested: true })
            AlarmThread.Set(new Entry(this, action, interval, cancelable), Clamp(delay));
    }

    private static TimeSpan Clamp(TimeSpan time) => time < MaxDelay ? time : MaxDelay;

    private sealed class Entry : Alarm
    {
        private readonly ILoggingAdapter _log;
        private readonly Action _action;
        private readonly TimeSpan? _interval;
        private readonly CancellationTokenRegistration _cancellation;
        private readonly CancellationTokenRegistration _shutdown;
        private TimeSpan? _gridTime;
        private bool _isRunning;

        public Entry(SleepingScheduler scheduler, Action action, TimeSpan? interval, ICancelable? cancelable)
        {
            (_log, _action, _interval) = (scheduler.Log, action, interval);
            _cancellation = cancelable?.Token.UnsafeRegister(static entry => ((Entry)entry!).Stop(), this) ?? default;
            _shutdown = scheduler._stop.Token.UnsafeRegister(static entry => ((Entry)entry!).Stop(), this);
            if (cancelable is { IsCancellationRequested: true })
                Stop(); // The first callback may have run before the second was registered.
        }

        /// <summary>Skips a run while the previous one is still queued or running.</summary>
        public override bool OnDue()
        {
            if (_interval is { } interval)
            {
                var now = WakeupGrid.Now;
                (_gridTime, var delay) = WakeupGrid.GetNext(_gridTime ?? now, Clamp(interval), now);
                AlarmThread.Set(this, delay);
            }

            return !Interlocked.Exchange(ref _isRunning, true);
        }

        public override void Run()
        {
            if (_interval is null)
                Unregister();
            if (_cancellation.Token.IsCancellationRequested || IsCancelled)
                return;
            try
            {
                _action();
            }
            catch (Exception e)
            {
                _log.Error(e, "A scheduled action failed.");
            }

            Volatile.Write(ref _isRunning, false);
        }

        private void Stop()
        {
            AlarmThread.Cancel(this);
            Unregister();
        }

        private void Unregister()
        {
            _cancellation.Unregister();
            _shutdown.Unregister();
        }
    }
}
