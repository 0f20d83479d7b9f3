using System.Diagnostics;

namespace IpvlanActors.Runtime;

/// <summary>
/// Starts all of the process's scheduled actions from one thread. Actions that are due together cost one wakeup of this
/// thread and one work item. Separate .NET timers wake their thread again whenever one of them is set.
/// </summary>
internal static class AlarmThread
{
    /// <summary>An alarm may be late by a hundredth of its delay, up to this limit, to share a wakeup.</summary>
    private static readonly TimeSpan MaxSlack = TimeSpan.FromMilliseconds(4);

    private static readonly TimeSpan MaxSleep = TimeSpan.FromHours(1);

    private static readonly object Gate = new();
    private static readonly SortedSet<Alarm> Pending =
    [
        with(Comparer<Alarm>.Create(static (a, b) => (a.DueAt, a.Order).CompareTo((b.DueAt, b.Order)))),
    ];
    private static long _count;
    private static TimeSpan _wakesAt;

    static AlarmThread() => new Thread(Run) { IsBackground = true, Name = "alarms" }.UnsafeStart();

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Sets an alarm that is not pending. Does nothing if it has been cancelled.</summary>
    public static void Set(Alarm alarm, TimeSpan delay)
    {
        lock (Gate)
        {
            if (alarm.IsCancelled)
                return;
            (alarm.DueAt, alarm.Order) = (Now + delay, ++_count);
            alarm.Slack = delay / 100 < MaxSlack ? delay / 100 : MaxSlack;
            Pending.Add(alarm);
            if (alarm.DueAt + alarm.Slack < _wakesAt)
                Monitor.Pulse(Gate);
        }
    }

    public static void Cancel(Alarm alarm)
    {
        lock (Gate)
        {
            alarm.IsCancelled = true;
            Pending.Remove(alarm);
        }
    }

    private static void Run()
    {
        while (true)
            ThreadPool.UnsafeQueueUserWorkItem(static due => due.ForEach(a => a.Run()), TakeDue(), preferLocal: false);
    }

    private static List<Alarm> TakeDue()
    {
        var due = new List<Alarm>();
        lock (Gate)
        {
            while (true)
            {
                var now = Now;
                while (Pending.Min is { } alarm && alarm.DueAt <= now)
                {
                    Pending.Remove(alarm);
                    if (alarm.OnDue())
                        due.Add(alarm);
                }

                if (due.Count > 0)
                {
                    _wakesAt = TimeSpan.Zero;
                    return due;
                }

                _wakesAt =
                    Pending.Min is { } next && next.DueAt < now + MaxSleep ? next.DueAt + next.Slack : now + MaxSleep;
                Monitor.Wait(Gate, (int)Math.Ceiling((_wakesAt - now).TotalMilliseconds));
            }
        }
    }
}

/// <summary>An action for the <see cref="AlarmThread"/>, whose lock protects the properties.</summary>
internal abstract class Alarm
{
    public TimeSpan DueAt { get; set; }

    public TimeSpan Slack { get; set; }

    /// <summary>Orders alarms that are due at the same time, and identifies them.</summary>
    public long Order { get; set; }

    public bool IsCancelled { get; set; }

    /// <summary>Called on the alarm thread, so it must not block. It may set the alarm again.</summary>
    /// <returns>Whether to call <see cref="Run"/>.</returns>
    public abstract bool OnDue();

    /// <summary>Called on the thread pool, after the alarms that were due earlier. It must not throw.</summary>
    public abstract void Run();
}
