using System.Buffers.Binary;

namespace IpvlanActors.Netlink.Icmp;

/// <summary>Encodes the ICMP error with which a host rejects a UDP datagram (RFC 792, RFC 4443).</summary>
internal static class PortUnreachable
{
    private const int IcmpChecksumOffset = 2;
    private const int Ipv4ChecksumOffset = 10;
    private const byte UdpHeaderLength = 8;
    private const byte Udp = 17;
    private const byte HopLimit = 64;

    /// <summary>Returns an error that quotes an empty datagram. The kernel computes the checksum of ICMPv6.</summary>
    public static byte[] Create(SocketEnd sender, SocketEnd receiver)
    {
        byte[] addresses = [.. GetBytes(sender.Address), .. GetBytes(receiver.Address)];
        byte[] udp = [.. GetBytes(sender.Port), .. GetBytes(receiver.Port), 0, UdpHeaderLength, 0, 0];
        if (sender.Address.IsV6)
            return [1, 4, 0, 0, 0, 0, 0, 0, 0x60, 0, 0, 0, 0, UdpHeaderLength, Udp, HopLimit, .. addresses, .. udp];
        byte[] header = [0x45, 0, 0, 20 + UdpHeaderLength, 0, 0, 0, 0, HopLimit, Udp, 0, 0, .. addresses];
        return SetChecksum(
            [3, 3, 0, 0, 0, 0, 0, 0, .. SetChecksum(header, Ipv4ChecksumOffset), .. udp],
            IcmpChecksumOffset
        );
    }

    private static byte[] GetBytes(Ip address) => address.ToIPAddress().GetAddressBytes();

    private static byte[] GetBytes(ushort port) => [(byte)(port >> 8), (byte)port];

    private static byte[] SetChecksum(byte[] bytes, int offset)
    {
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(offset), InternetChecksum.Compute(bytes));
        return bytes;
    }
}
