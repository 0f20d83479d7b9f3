using System.Buffers.Binary;

namespace IpvlanActors.Netlink.Neighbours;

/// <summary>
/// Encodes and parses ICMP echo packets (RFC 792, RFC 4443). The big-endian layout is type (1), code (1), checksum (2),
/// identifier (2), sequence number (2), payload.
/// </summary>
public static class EchoRequest
{
    public const int MaxPacket = ushort.MaxValue;

    private const int HeaderLength = 8;
    private const int ChecksumOffset = 2;
    private const int IdOffset = 4;
    private const int SequenceOffset = 6;
    private const int Ipv4Header = 20;
    private const int Ipv6Header = 40;

    /// <param name="size">The packet size including the IP header, which the kernel adds.</param>
    /// <returns>
    /// The packet, with a checksum for ICMPv4. The kernel computes the ICMPv6 checksum, which covers the addresses.
    /// </returns>
    public static byte[] CreatePacket(bool isV6, ushort id, ushort sequence, int size)
    {
        var packet = new byte[Math.Max(size - (isV6 ? Ipv6Header : Ipv4Header), HeaderLength)];
        packet[0] = GetIcmpType(isV6, isReply: false);
        BinaryPrimitives.WriteUInt16BigEndian(packet.AsSpan(IdOffset), id);
        BinaryPrimitives.WriteUInt16BigEndian(packet.AsSpan(SequenceOffset), sequence);
        if (!isV6)
            BinaryPrimitives.WriteUInt16BigEndian(packet.AsSpan(ChecksumOffset), Checksum(packet));
        return packet;
    }

    /// <param name="packet">A packet from a raw socket. It includes the IP header only for IPv4.</param>
    public static bool IsReply(ReadOnlySpan<byte> packet, bool isV6, ushort id, out ushort sequence)
    {
        sequence = 0;
        var skip = isV6 || packet.IsEmpty ? 0 : (packet[0] & 0xf) * sizeof(uint);
        if (packet.Length < skip + HeaderLength)
            return false;
        var echo = packet[skip..];
        sequence = BinaryPrimitives.ReadUInt16BigEndian(echo[SequenceOffset..]);
        return echo[0] == GetIcmpType(isV6, isReply: true)
            && BinaryPrimitives.ReadUInt16BigEndian(echo[IdOffset..]) == id;
    }

    /// <summary>The ones' complement of the ones' complement sum of all 16-bit words (RFC 1071).</summary>
    public static ushort Checksum(ReadOnlySpan<byte> bytes)
    {
        uint sum = 0;
        for (var offset = 0; offset < bytes.Length; offset += 2)
            sum += (uint)(bytes[offset] << 8) | (offset + 1 < bytes.Length ? bytes[offset + 1] : 0u);
        sum = (sum & 0xffff) + (sum >> 16);
        return (ushort)~((sum & 0xffff) + (sum >> 16));
    }

    private static byte GetIcmpType(bool isV6, bool isReply) =>
        (isV6, isReply) switch
        {
            (false, false) => 8,
            (false, true) => 0,
            (true, false) => 128,
            (true, true) => 129,
        };
}
