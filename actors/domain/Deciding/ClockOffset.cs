namespace IpvlanActors.Domain.Deciding;

/// <summary>The offset of a remote host's clock, estimated from one request and reply.</summary>
/// <param name="Ahead">How far the remote clock is ahead of the local one. Negative if it is behind.</param>
/// <param name="RoundTrip">The round-trip time. The estimate may be off by up to half of it.</param>
public sealed record ClockOffset(TimeSpan Ahead, TimeSpan RoundTrip)
{
    /// <summary>The most by which two hosts' clocks may differ for their events to count as ordered.</summary>
    public static readonly TimeSpan MaxSkew = TimeSpan.FromSeconds(10);

    /// <param name="remoteTime">The remote time in the reply.</param>
    /// <param name="receivedAt">The local time when the reply arrived.</param>
    public static ClockOffset Estimate(DateTimeOffset remoteTime, DateTimeOffset receivedAt, TimeSpan roundTrip) =>
        new(remoteTime + (roundTrip / 2) - receivedAt, roundTrip);

    /// <summary>Whether the offset exceeds the limit even after allowing for the maximum measurement error.</summary>
    public bool Exceeds(TimeSpan limit) => Ahead.Duration() - (RoundTrip / 2) > limit;
}

/// <summary>The clock offset of the registry host.</summary>
/// <param name="Offset">Null if the host has not reported its time yet, or its version does not support that.</param>
public sealed record RegistryClock(ClockOffset? Offset)
{
    public static RegistryClock Unknown { get; } = new((ClockOffset?)null);
}
