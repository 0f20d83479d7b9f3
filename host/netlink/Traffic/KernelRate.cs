using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Uapi;

namespace IpvlanActors.Netlink.Traffic;

/// <summary>A <see cref="RateLimit"/> in kernel units.</summary>
/// <param name="Bytes">The rate in bytes per second.</param>
/// <param name="Ticks">The duration of a burst at this rate, which the kernel stores instead of its size.</param>
internal readonly record struct KernelRate(ulong Bytes, uint Ticks)
{
    private const int BitsOfByte = 8;

    /// <summary>PSCHED_TICKS2NS(1), and the third number of /proc/net/psched, since Linux 2.6.31.</summary>
    private const int TickNanoseconds = 64;

    private const decimal TicksOfSecond = 1_000_000_000m / TickNanoseconds;

    public static KernelRate Of(RateLimit limit) =>
        new(
            (ulong)(limit.Rate / BitsOfByte),
            (uint)Math.Min(uint.MaxValue, Math.Round(limit.Burst * TicksOfSecond / limit.Rate))
        );

    /// <param name="rate64">The 64-bit rate, or 0 if it was omitted because the rate fits in 32 bits.</param>
    public static KernelRate Of(in tc_ratespec rate, ulong rate64, uint ticks) =>
        new(rate64 > 0 ? rate64 : rate.rate, ticks);

    /// <summary>Whether the rate needs an attribute of its own, since tc_ratespec has 32 bits for it.</summary>
    public bool IsLarge => Bytes > uint.MaxValue;

    /// <summary>The rate specification. The kernel rejects a rate table unless cell_log is set.</summary>
    public tc_ratespec Spec =>
        new()
        {
            cell_log = 3,
            linklayer = TrafficControl.TC_LINKLAYER_ETHERNET,
            rate = (uint)Math.Min(uint.MaxValue, Bytes),
        };

    public RateLimit ToLimit() =>
        new(
            (long)Math.Min(long.MaxValue / BitsOfByte, Bytes) * BitsOfByte,
            (long)Math.Min(long.MaxValue, Ticks / TicksOfSecond * Bytes * BitsOfByte)
        );
}
