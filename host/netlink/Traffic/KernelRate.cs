namespace IpvlanActors.Netlink.Traffic;

/// <summary>A <see cref="RateLimit"/> in kernel units.</summary>
/// <param name="BytesPerSecond">The rate in bytes per second.</param>
/// <param name="BurstTicks">The duration of a burst at this rate, which the kernel stores instead of its size.</param>
internal readonly record struct KernelRate(ulong BytesPerSecond, uint BurstTicks)
{
    private const int BitsPerByte = 8;

    /// <summary>
    /// The length of a packet scheduler tick since Linux 2.6.31: PSCHED_TICKS2NS(1), as shown in /proc/net/psched.
    /// </summary>
    private const int TickNanoseconds = 64;

    private const decimal TicksPerSecond = 1_000_000_000m / TickNanoseconds;

    public static KernelRate From(RateLimit limit) =>
        new(
            (ulong)(limit.Rate / BitsPerByte),
            (uint)Math.Min(uint.MaxValue, Math.Round(limit.Burst * TicksPerSecond / limit.Rate))
        );

    /// <param name="rate64">The 64-bit rate, or 0 if it was omitted because the rate fits in 32 bits.</param>
    public static KernelRate From(in tc_ratespec rate, ulong rate64, uint ticks) =>
        new(rate64 > 0 ? rate64 : rate.rate, ticks);

    /// <summary>Whether the rate needs an attribute of its own, since tc_ratespec has 32 bits for it.</summary>
    public bool NeedsRate64 => BytesPerSecond > uint.MaxValue;

    /// <summary>The rate specification. The kernel rejects a rate table unless cell_log is set.</summary>
    public tc_ratespec Spec =>
        new()
        {
            cell_log = 3,
            linklayer = TrafficControl.TC_LINKLAYER_ETHERNET,
            rate = (uint)Math.Min(uint.MaxValue, BytesPerSecond),
        };

    public RateLimit ToLimit() =>
        new(
            (long)Math.Min(long.MaxValue / BitsPerByte, BytesPerSecond) * BitsPerByte,
            (long)Math.Min(long.MaxValue, BurstTicks / TicksPerSecond * BytesPerSecond * BitsPerByte)
        );
}
