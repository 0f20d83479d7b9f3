using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace IpvlanActors.Domain.Addressing;

/// <summary>
/// An allocation-free IPv4 or IPv6 address without a scope ID. IPv4 sorts first. Stored as two 64-bit values, because
/// the 16-byte alignment of UInt128 would make tables a third larger.
/// </summary>
public readonly record struct Ip : IComparable<Ip>, IParsable<Ip>
{
    private Ip(ulong high, ulong low, IpFamily family)
    {
        High = high;
        Low = low;
        Family = family;
    }

    /// <summary>The upper 64 of 128 bits; 0 for IPv4.</summary>
    public ulong High { get; }

    /// <summary>The lower 64 bits; all 32 of IPv4.</summary>
    public ulong Low { get; }

    public IpFamily Family { get; }

    public int BitWidth => Family.BitWidth();

    public bool IsV4 => Family == IpFamily.V4;

    public bool IsV6 => Family == IpFamily.V6;

    public bool IsUnspecified => (High | Low) == 0;

    public bool IsLoopback => IsV4 ? Low >> 24 == 127 : High == 0 && Low == 1;

    public bool IsMulticast => IsV4 ? Low >> 28 == 0xE : High >> 56 == 0xFF;

    /// <summary>169.254.0.0/16 and fe80::/10.</summary>
    public bool IsLinkLocal => IsV4 ? Low >> 16 == 0xA9FE : High >> 54 == 0x3FA;

    public static Ip FromBits(ulong high, ulong low, IpFamily family) => new(high, low, family);

    public static Ip FromNetworkBytes(ReadOnlySpan<byte> bytes) =>
        bytes.Length switch
        {
            4 => new(0, BinaryPrimitives.ReadUInt32BigEndian(bytes), IpFamily.V4),
            16 => new(
                BinaryPrimitives.ReadUInt64BigEndian(bytes),
                BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]),
                IpFamily.V6
            ),
            _ => throw new ArgumentException($"An address must be 4 or 16 bytes, not {bytes.Length}.", nameof(bytes)),
        };

    /// <summary>Writes the address in network byte order and returns how many bytes that took (4 or 16).</summary>
    public int WriteNetworkBytes(Span<byte> destination)
    {
        if (IsV4)
        {
            BinaryPrimitives.WriteUInt32BigEndian(destination, (uint)Low);
            return 4;
        }

        BinaryPrimitives.WriteUInt64BigEndian(destination, High);
        BinaryPrimitives.WriteUInt64BigEndian(destination[8..], Low);
        return 16;
    }

    /// <summary>
    /// Adds <paramref name="amount"/> times 2^<paramref name="shift"/>. The caller must rule out overflow.
    /// </summary>
    public Ip Offset(ulong amount, int shift = 0)
    {
        var (high, low) = shift switch
        {
            0 => (0UL, amount),
            < 64 => (amount >> (64 - shift), amount << shift),
            _ => (amount << (shift - 64), 0UL),
        };
        var sum = Low + low;
        return new(High + high + (sum < Low ? 1UL : 0), sum, Family);
    }

    /// <summary>Returns the preceding address. The caller must rule out underflow.</summary>
    public Ip Previous() => new(Low == 0 ? High - 1 : High, Low - 1, Family);

    /// <summary>Returns the distance to <paramref name="later"/>, saturating at 2^64 - 1.</summary>
    public ulong DistanceTo(Ip later)
    {
        var high = later.High - High - (later.Low < Low ? 1UL : 0);
        return high == 0 ? later.Low - Low : ulong.MaxValue;
    }

    /// <summary>Clears the lowest <paramref name="count"/> bits.</summary>
    public Ip ClearLowBits(int count) => new(High & ~HighMask(count), Low & ~LowMask(count), Family);

    /// <summary>Sets the lowest <paramref name="count"/> bits.</summary>
    public Ip SetLowBits(int count) => new(High | HighMask(count), Low | LowMask(count), Family);

    public int CompareTo(Ip other)
    {
        if (Family != other.Family)
            return Family < other.Family ? -1 : 1;
        return High == other.High ? Low.CompareTo(other.Low) : High.CompareTo(other.High);
    }

    // Avoids the generated implementation, which calls an equality comparer for each field.
    public override int GetHashCode() => HashCode.Combine(High, Low, (byte)Family);

    private static ulong LowMask(int count) => count >= 64 ? ulong.MaxValue : (1UL << count) - 1;

    private static ulong HighMask(int count) => count <= 64 ? 0 : LowMask(count - 64);

    public static bool operator <(Ip left, Ip right) => left.CompareTo(right) < 0;

    public static bool operator >(Ip left, Ip right) => left.CompareTo(right) > 0;

    public static bool operator <=(Ip left, Ip right) => left.CompareTo(right) <= 0;

    public static bool operator >=(Ip left, Ip right) => left.CompareTo(right) >= 0;

    public static Ip Parse(string s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var ip) ? ip : throw new FormatException($"'{s}' is not an IP address.");

    public static bool TryParse(string? s, out Ip result) => TryParse(s, null, out result);

    /// <summary>
    /// Reads a dotted quad or an IPv6 address. Stricter than the base class library: no short or octal IPv4 forms
    /// (<c>10.1</c> is a typing error, not 10.0.0.1), no zone, no IPv4-mapped IPv6.
    /// </summary>
    public static bool TryParse([NotNullWhen(true)] string? s, IFormatProvider? provider, out Ip result)
    {
        result = default;
        if (s is null || !IPAddress.TryParse(s, out var parsed) || parsed.IsIPv4MappedToIPv6)
            return false;
        var isV6 = s.Contains(':', StringComparison.Ordinal);
        if (isV6 ? s.AsSpan().ContainsAny('%', '[', ']') : s != parsed.ToString())
            return false;
        result = FromNetworkBytes(parsed.GetAddressBytes());
        return true;
    }

    public IPAddress ToIPAddress()
    {
        Span<byte> bytes = stackalloc byte[16];
        return new(bytes[..WriteNetworkBytes(bytes)]);
    }

    public override string ToString() => Family == default ? "none" : ToIPAddress().ToString();
}

/// <summary>Address families. The values match the kernel's AF_INET and AF_INET6.</summary>
public enum IpFamily : byte
{
    V4 = 2,
    V6 = 10,
}

public static class IpFamilies
{
    public static int BitWidth(this IpFamily family) => family == IpFamily.V4 ? 32 : 128;

    /// <summary>Returns the display name, "IPv4" or "IPv6".</summary>
    public static string Name(this IpFamily family) => family == IpFamily.V4 ? "IPv4" : "IPv6";
}
