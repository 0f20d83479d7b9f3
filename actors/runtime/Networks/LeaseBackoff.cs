using IpvlanActors.Domain.Dhcp;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Tracks the delays of <see cref="LeaseSchedule.GetBackoff"/> on the monotonic clock.</summary>
internal sealed class LeaseBackoff(TimeProvider clock)
{
    private int _failures;
    private bool _isUnanswered;

    /// <summary>The timestamp of the last failure, or 0 if there was none.</summary>
    public long LastFailure { get; private set; }

    /// <summary>The time until the next attempt, or zero if it is due.</summary>
    public TimeSpan Remaining =>
        _failures > 0
        && LeaseSchedule.GetBackoff(_failures, _isUnanswered) - clock.GetElapsedTime(LastFailure) is { Ticks: > 0 } left
            ? left
            : TimeSpan.Zero;

    /// <summary>Starts the next delay. The delays start over when a server begins or ceases to respond.</summary>
    public void RecordFailure(bool isUnanswered)
    {
        _failures = isUnanswered == _isUnanswered ? _failures + 1 : 1;
        (_isUnanswered, LastFailure) = (isUnanswered, clock.GetTimestamp());
    }

    public void Reset() => _failures = 0;
}
