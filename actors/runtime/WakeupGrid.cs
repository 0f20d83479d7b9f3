using System.Diagnostics;

namespace IpvlanActors.Runtime;

/// <summary>
/// Aligns periodic work, so that it shares the process's wakeups. Waking threads costs an idle host more than the work
/// itself.
/// </summary>
public static class WakeupGrid
{
    /// <summary>The default interval of the probes between ring neighbours, which is the most frequent work.</summary>
    private const long StepMilliseconds = 400;

    /// <summary>Differs between processes, so that they do not wake together.</summary>
    private static readonly long Origin = Stopwatch.GetTimestamp();

    /// <summary>The time on the grid's clock.</summary>
    public static TimeSpan Now => Stopwatch.GetElapsedTime(Origin);

    /// <summary>Changes a pause by at most 200 ms, so that it ends at a shared wakeup. Keeps a short one.</summary>
    public static TimeSpan Align(TimeSpan pause) => GetNext(Now, pause, Now).Delay;

    /// <summary>Schedules a series whose average interval is exact. Missed runs are skipped.</summary>
    /// <param name="due">When the last run was due before it was aligned.</param>
    internal static (TimeSpan Due, TimeSpan Delay) GetNext(TimeSpan due, TimeSpan interval, TimeSpan now)
    {
        if (interval.TotalMilliseconds < StepMilliseconds)
            return (now + interval, interval);
        due = (Round(due + interval) > now ? due : now) + interval;
        return (due, Round(due) - now);
    }

    private static TimeSpan Round(TimeSpan time) =>
        TimeSpan.FromMilliseconds(
            ((long)time.TotalMilliseconds + (StepMilliseconds / 2)) / StepMilliseconds * StepMilliseconds
        );
}
