namespace IpvlanActors.Domain.Addressing;

/// <summary>Converts MAC addresses, which are kept as lowercase text in the format of <c>ip link</c>.</summary>
public static class MacAddresses
{
    public const int Length = 6;

    /// <summary>Reads six pairs of hexadecimal digits that are separated by colons or hyphens.</summary>
    /// <returns>The address in its usual format, or null if the text is something else.</returns>
    public static string? Normalize(string text) =>
        text.Split(':', '-') is { Length: Length } parts
        && Array.TrueForAll(parts, p => p.Length == 2 && p.All(char.IsAsciiHexDigit))
            ? string.Join(':', parts).ToLowerInvariant()
            : null;

    public static byte[] ToBytes(string mac) => Convert.FromHexString(mac.Replace(":", "", StringComparison.Ordinal));

    public static string Format(IEnumerable<byte> bytes) =>
        string.Join(':', bytes.Select(b => Convert.ToHexStringLower([b])));
}
