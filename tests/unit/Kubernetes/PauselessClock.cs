using Microsoft.Extensions.Time.Testing;

namespace IpvlanActors.Tests.Unit.Kubernetes;

/// <summary>Records each pause and ends it immediately. Timeouts expire only when the clock is advanced.</summary>
internal sealed class PauselessClock : FakeTimeProvider
{
    public List<TimeSpan> Pauses { get; } = [];

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (state is CancellationTokenSource)
            return base.CreateTimer(callback, state, dueTime, period);
        Pauses.Add(dueTime);
        return System.CreateTimer(callback, state, TimeSpan.Zero, period);
    }
}
