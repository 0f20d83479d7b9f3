namespace IpvlanActors.Tests.Unit.Support;

/// <summary>
/// A running clock with adjustable offsets, for real clusters. They cannot use <c>FakeTimeProvider</c>, because their
/// elections need time to pass while Akka.Remote runs on the system clock.
/// </summary>
internal sealed class OffsetClock : TimeProvider
{
    public TimeSpan WallOffset { get; set; }

    public TimeSpan MonotonicOffset { get; set; }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + WallOffset;

    public override long GetTimestamp() =>
        base.GetTimestamp() + (long)(MonotonicOffset.TotalSeconds * TimestampFrequency);
}
