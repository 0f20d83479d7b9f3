namespace IpvlanActors.Domain.Addressing;

/// <summary>The checksum of IPv4, ICMP and UDP (RFC 1071).</summary>
public static class InternetChecksum
{
    /// <summary>Returns the ones' complement of the ones' complement sum of all 16-bit words.</summary>
    /// <param name="sum">The sum of the pseudo-header's words that are not in <paramref name="bytes"/>.</param>
    public static ushort Compute(ReadOnlySpan<byte> bytes, uint sum = 0)
    {
        for (var n = 0; n < bytes.Length; n++)
            sum += (uint)(n % 2 == 0 ? bytes[n] << 8 : bytes[n]);
        while (sum > ushort.MaxValue)
            sum = (sum & ushort.MaxValue) + (sum >> 16);
        return (ushort)(sum ^ ushort.MaxValue);
    }
}
