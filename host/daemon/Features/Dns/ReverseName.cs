using System.Globalization;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>Parses names under in-addr.arpa and ip6.arpa, which list octets or nibbles in reverse.</summary>
internal static class ReverseName
{
    private const string V4Suffix = ".in-addr.arpa";
    private const string V6Suffix = ".ip6.arpa";

    /// <summary>Returns the prefix that a lower-case name stands for, or null if it is not a reverse name.</summary>
    public static Prefix? Parse(ReadOnlySpan<char> name) =>
        name.EndsWith(V4Suffix, StringComparison.Ordinal) ? Parse(name[..^V4Suffix.Length], IpFamily.V4)
        : name.EndsWith(V6Suffix, StringComparison.Ordinal) ? Parse(name[..^V6Suffix.Length], IpFamily.V6)
        : null;

    /// <summary>
    /// Returns the prefix length of a subnet's reverse zones. Zones end at label boundaries, so a /22 has four /24
    /// zones, and a /26 is part of one.
    /// </summary>
    public static int GetZoneLength(Prefix subnet)
    {
        var bits = GetBitsPerLabel(subnet.Family);
        return Math.Clamp((subnet.Length + bits - 1) / bits * bits, bits, subnet.Family.BitWidth() - bits);
    }

    /// <summary>Returns the index at which the name of an enclosing zone starts in a prefix's name.</summary>
    public static int FindZone(ReadOnlySpan<char> name, Prefix prefix, int zoneLength)
    {
        var index = 0;
        for (var length = prefix.Length; length > zoneLength; length -= GetBitsPerLabel(prefix.Family))
            index += name[index..].IndexOf('.') + 1;
        return index;
    }

    private static int GetBitsPerLabel(IpFamily family) => family == IpFamily.V4 ? 8 : 4;

    private static Prefix? Parse(ReadOnlySpan<char> labels, IpFamily family)
    {
        var (bits, width) = (GetBitsPerLabel(family), family.BitWidth());
        var style = family == IpFamily.V4 ? NumberStyles.None : NumberStyles.AllowHexSpecifier;
        var (address, length) = (UInt128.Zero, 0);
        foreach (var range in labels.Split('.'))
        {
            var label = labels[range];
            var isCanonical = label.Length == 1 || (family == IpFamily.V4 && label is not ['0', ..]);
            length += bits;
            if (length > width || !isCanonical || !byte.TryParse(label, style, CultureInfo.InvariantCulture, out var n))
                return null;
            address = (address >> bits) | ((UInt128)n << (width - bits));
        }

        return Prefix.Create(Ip.FromBits((ulong)(address >> 64), (ulong)address, family), length);
    }
}
