namespace IpvlanActors.Runtime;

/// <summary>Detects steps of the wall clock by comparing it with the monotonic clock. Not thread-safe.</summary>
public sealed class ClockSteps(TimeProvider clock)
{
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    private (DateTimeOffset Time, long Timestamp) _last = (clock.GetUtcNow(), clock.GetTimestamp());
    private long _steadySince = clock.GetTimestamp();

    /// <summary>The time since creation, the last detected step or the last <see cref="Reset"/>.</summary>
    public TimeSpan SteadyFor => clock.GetElapsedTime(_steadySince);

    /// <summary>Returns whether the clock was set since the previous call.</summary>
    public bool Detect()
    {
        var (previous, current) = (_last, _last = (clock.GetUtcNow(), clock.GetTimestamp()));
        var drift = current.Time - previous.Time - clock.GetElapsedTime(previous.Timestamp, current.Timestamp);
        if (drift.Duration() <= Tolerance)
            return false;
        Reset();
        return true;
    }

    public void Reset() => _steadySince = clock.GetTimestamp();
}
