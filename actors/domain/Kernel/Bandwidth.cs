using System.Globalization;

namespace IpvlanActors.Domain.Kernel;

/// <summary>An endpoint's bandwidth limits. A null direction is unlimited.</summary>
/// <param name="Ingress">The container's receive limit. Excess packets are dropped.</param>
/// <param name="Egress">The container's send limit. Excess packets are queued.</param>
public sealed record Bandwidth(RateLimit? Ingress, RateLimit? Egress)
{
    /// <summary>Creates limits from CNI units: rates in bits per second and bursts in bits. 0 means unset.</summary>
    /// <returns>Null if no value is set.</returns>
    public static Bandwidth? Create(long ingressRate, long ingressBurst, long egressRate, long egressBurst) =>
        (CreateLimit(ingressRate, ingressBurst), CreateLimit(egressRate, egressBurst)) is var (ingress, egress)
        && (ingress ?? egress) is not null
            ? new(ingress, egress)
            : null;

    /// <summary>Whether the kernel's limits match these. Directions without a requested limit are ignored.</summary>
    public bool IsEnforcedBy(Bandwidth? actual) =>
        (Ingress is not { } ingress || (actual?.Ingress is { } received && ingress.Matches(received)))
        && (Egress is not { } egress || (actual?.Egress is { } sent && egress.Matches(sent)));

    public override string ToString() =>
        string.Join(", ", new[] { FormatLimit("ingress", Ingress), FormatLimit("egress", Egress) }.OfType<string>());

    private static string? FormatLimit(string direction, RateLimit? limit) =>
        limit is { } value ? $"{direction} {value}" : null;

    private static RateLimit? CreateLimit(long rate, long burst) => (rate, burst) == (0, 0) ? null : new(rate, burst);
}

/// <param name="Rate">The rate in bits per second.</param>
/// <param name="Burst">The number of bits that can pass at once after an idle period.</param>
public readonly record struct RateLimit(long Rate, long Burst)
{
    public const long MinRate = 20 * BitCount.Kilo;
    public const long MaxRate = BitCount.Tera;

    /// <summary>The kernel coalesces up to 64 KiB into one packet and drops any packet larger than the burst.</summary>
    public const long MinBurst = BitCount.Mega;

    private const int BitsPerByte = 8;

    /// <summary>tc stores both a burst's size in bytes and its duration as 32-bit values.</summary>
    public long MaxBurst => Math.Min(Rate * 60, uint.MaxValue * (long)BitsPerByte);

    /// <summary>
    /// The default burst: 250 ms of traffic. TCP may stall for 200 ms after a loss and catches up only with a longer
    /// burst. With 100 ms it reaches only half the rate.
    /// </summary>
    public long UsualBurst => Math.Clamp(Rate / 4, MinBurst, MaxBurst);

    /// <summary>
    /// Compares limits, allowing for the kernel rounding rates to bytes per second and bursts to 64 ns.
    /// </summary>
    public bool Matches(RateLimit actual) =>
        Rate / BitsPerByte == actual.Rate / BitsPerByte
        && Math.Abs(Burst - actual.Burst) <= (Burst / 100) + (Rate / 8_000_000);

    public override string ToString() => $"{BitCount.Format(Rate)} (burst {BitCount.Format(Burst)})";
}

/// <summary>Parses and formats bit counts in tc syntax: <c>64000</c>, <c>100mbit</c>, <c>2.5gbit</c>.</summary>
public static class BitCount
{
    public const long Kilo = 1000;
    public const long Mega = 1000 * Kilo;
    public const long Giga = 1000 * Mega;
    public const long Tera = 1000 * Giga;

    private static readonly (string Name, long Bits)[] Units =
    [
        ("tbit", Tera),
        ("gbit", Giga),
        ("mbit", Mega),
        ("kbit", Kilo),
        ("bit", 1),
    ];

    public static bool TryParse(string text, out long bits)
    {
        var unit = Array.Find(Units, u => text.EndsWith(u.Name, StringComparison.OrdinalIgnoreCase));
        var (length, size) = unit == default ? (0, 1) : (unit.Name.Length, unit.Bits);
        bits = 0;
        if (
            !decimal.TryParse(
                text.AsSpan(0, text.Length - length),
                NumberStyles.AllowDecimalPoint,
                CultureInfo.InvariantCulture,
                out var count
            )
            || count > long.MaxValue / size
            || count * size % 1 != 0
        )
        {
            return false;
        }

        bits = (long)(count * size);
        return true;
    }

    public static string Format(long bits)
    {
        var (name, size) = Array.Find(Units, u => bits >= u.Bits && bits * 100m % u.Bits == 0);
        return size == 0 ? "0" : string.Create(CultureInfo.InvariantCulture, $"{(decimal)bits / size:0.##}{name}");
    }
}
