namespace IpvlanActors.Sqlite;

/// <summary>Times the writer's transactions, so that a slow or hung disk is noticed without extra writes.</summary>
public sealed class DiskMonitor(TimeProvider clock)
{
    /// <summary>A transaction that takes this long counts as hung, unless the disk is always slow.</summary>
    public static readonly TimeSpan MinHangTime = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan MaxHangTime = TimeSpan.FromSeconds(30);

    /// <summary>A commit with a checkpoint needs up to four fsyncs.</summary>
    private const int HangMultiplier = 5;

    private const int SampleCount = 5;

    private readonly Lock _lock = new();
    private readonly Queue<TimeSpan> _samples = new();
    private long _endedAt = clock.GetTimestamp();
    private long? _startedAt;
    private TimeSpan _latency;

    /// <summary>The median duration of the last five commits, which ignores a single slow one.</summary>
    public TimeSpan Latency => Locked(() => _latency);

    /// <summary>How long the current transaction has been running, or zero if there is none.</summary>
    public TimeSpan Pending => Locked(() => _startedAt is { } start ? clock.GetElapsedTime(start) : TimeSpan.Zero);

    /// <summary>The time since the last commit, or zero during a transaction.</summary>
    public TimeSpan Idle => Locked(() => _startedAt is null ? clock.GetElapsedTime(_endedAt) : TimeSpan.Zero);

    /// <summary>The duration after which a transaction counts as hung.</summary>
    public TimeSpan HangTime => new(Math.Clamp(HangMultiplier * Latency.Ticks, MinHangTime.Ticks, MaxHangTime.Ticks));

    public bool IsHung => Pending >= HangTime;

    internal void Begin()
    {
        lock (_lock)
            _startedAt = clock.GetTimestamp();
    }

    /// <param name="hasCommitted">Whether the transaction wrote to the disk. Others say nothing about it.</param>
    internal void End(bool hasCommitted)
    {
        lock (_lock)
        {
            if (hasCommitted)
            {
                if (_samples.Count == SampleCount)
                    _samples.Dequeue();
                _samples.Enqueue(Pending);
                _latency = _samples.Order().ElementAt((_samples.Count - 1) / 2);
                _endedAt = clock.GetTimestamp();
            }

            _startedAt = null;
        }
    }

    private TimeSpan Locked(Func<TimeSpan> read)
    {
        lock (_lock)
            return read();
    }
}
