namespace IpvlanActors.Client.Remoting;

/// <summary>Spaces the connection attempts to one peer with exponential backoff and jitter.</summary>
internal sealed class ReconnectBackoff(TimeProvider clock, Random random)
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private TaskCompletionSource? _reset;
    private TimeSpan _ceiling;
    private TimeSpan _delay;
    private long _failedAt;

    /// <summary>Returns the time until the next attempt, and a task that completes at the next reset.</summary>
    public (TimeSpan Delay, Task Reset) GetNextAttempt()
    {
        lock (_lock)
        {
            _reset ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            var remaining = _delay - clock.GetElapsedTime(_failedAt);
            return (remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero, _reset.Task);
        }
    }

    public void RecordFailure(TimeSpan maxDelay)
    {
        lock (_lock)
        {
            _ceiling = TimeSpan.FromTicks(Math.Min(Math.Max(_ceiling.Ticks * 2, InitialDelay.Ticks), maxDelay.Ticks));
            _delay = _ceiling * (1 + random.NextDouble()) / 2;
            _failedAt = clock.GetTimestamp();
        }
    }

    public void Reset()
    {
        lock (_lock)
        {
            _reset?.SetResult();
            (_reset, _ceiling, _delay) = (null, TimeSpan.Zero, TimeSpan.Zero);
        }
    }
}
