namespace IpvlanActors.Sqlite;

/// <summary>Times the writer's transactions, so that a slow or hung disk is noticed without extra writes.</summary>
/// <param name="writeProbe">Commits a transaction that rewrites one page and changes nothing.</param>
public sealed class DiskMonitor(TimeProvider clock, Func<Task> writeProbe)
{
    public const int SampleCount = 5;

    /// <summary>A transaction that takes this long counts as hung, unless the disk is always slow.</summary>
    public static readonly TimeSpan MinHangTime = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan MaxHangTime = TimeSpan.FromSeconds(30);

    /// <summary>A commit with a checkpoint needs up to four fsyncs.</summary>
    private const int HangMultiplier = 5;

    private readonly Lock _lock = new();
    private readonly Queue<TimeSpan> _samples = new(new TimeSpan[SampleCount]);
    private long _endedAt = clock.GetTimestamp();
    private long? _startedAt;
    private TimeSpan _latency;
    private long _commits;

    /// <summary>The median duration of the last five commits, which ignores a single slow one.</summary>
    public TimeSpan Latency => Locked(() => _latency);

    /// <summary>Whether there have been enough commits for <see cref="Latency"/> to show a slow disk.</summary>
    public bool IsMeasured => Interlocked.Read(ref _commits) > SampleCount / 2;

    public TimeSpan LastLatency => Locked(_samples.Last);

    /// <summary>How long the current transaction has been running, or zero if there is none.</summary>
    public TimeSpan Pending => Locked(() => _startedAt is { } start ? clock.GetElapsedTime(start) : TimeSpan.Zero);

    /// <summary>The time since the last transaction, or zero during one.</summary>
    public TimeSpan Idle => Locked(() => _startedAt is null ? clock.GetElapsedTime(_endedAt) : TimeSpan.Zero);

    /// <summary>The duration after which a transaction counts as hung.</summary>
    public TimeSpan HangTime => new(Math.Clamp(HangMultiplier * Latency.Ticks, MinHangTime.Ticks, MaxHangTime.Ticks));

    public bool IsHung => Pending >= HangTime;

    /// <summary>Takes a sample on an idle disk.</summary>
    public async Task WriteProbe() => await writeProbe();

    internal void Begin()
    {
        lock (_lock)
            _startedAt = clock.GetTimestamp();
    }

    /// <param name="hasCommitted">Whether the transaction wrote to the disk. Only writes are measured.</param>
    internal void End(bool hasCommitted)
    {
        lock (_lock)
        {
            if (hasCommitted)
            {
                _samples.Dequeue();
                _samples.Enqueue(Pending);
                _latency = _samples.Order().ElementAt(SampleCount / 2);
                Interlocked.Increment(ref _commits);
            }

            (_startedAt, _endedAt) = (null, clock.GetTimestamp());
        }
    }

    private TimeSpan Locked(Func<TimeSpan> read)
    {
        lock (_lock)
            return read();
    }
}
