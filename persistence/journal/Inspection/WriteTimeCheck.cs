namespace IpvlanActors.Journal.Inspection;

/// <summary>
/// Detects that a step of the clock makes a replay unreliable. That is so if the last row up to the replay's time, or
/// the first one after it, was written out of order. Steps at other times do not affect the result.
/// </summary>
internal sealed class WriteTimeCheck(DateTimeOffset at)
{
    private const long Tolerance = TimeSpan.TicksPerSecond;

    private long _latest;
    private long? _firstLater;
    private bool _isLastEarlierOutOfOrder;
    private bool _isFirstLaterOutOfOrder;

    /// <summary>A row from the future also proves a step, although no other row follows it yet.</summary>
    public bool HasClockStep =>
        _isLastEarlierOutOfOrder
        || _isFirstLaterOutOfOrder
        || _firstLater > TimeProvider.System.GetUtcNow().UtcTicks + Tolerance;

    /// <param name="ticks">The write time of the next row.</param>
    public void Add(long ticks)
    {
        _isFirstLaterOutOfOrder |= _firstLater > ticks + Tolerance;
        if (ticks <= at.UtcTicks)
            _isLastEarlierOutOfOrder = _latest > ticks + Tolerance;
        else
            _firstLater ??= ticks;
        _latest = Math.Max(_latest, ticks);
    }
}
