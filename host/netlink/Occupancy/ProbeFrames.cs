using System.Buffers.Binary;
using IpvlanActors.Netlink.Icmp;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>
/// Builds Ethernet frames that test whether an address is in use without claiming it. L2 mode uses an ARP probe (RFC
/// 5227) or a duplicate address detection solicitation (RFC 4862). L3 modes send an echo request to all hosts on the
/// segment: the host whose container has the address delivers it, and the others drop it.
/// </summary>
internal static class ProbeFrames
{
    private const int EthernetHeader = 14;
    private const int Ipv4Header = 20;
    private const int Ipv6Header = 40;
    private const int MacBytes = 6;
    private const byte Icmp = 1;
    private const byte Icmpv6 = 58;
    private const byte EchoRequest4 = 8;
    private const byte EchoReply4 = 0;
    private const byte EchoRequest6 = 128;
    private const byte EchoReply6 = 129;
    private const byte Solicitation = 135;
    private const byte Advertisement = 136;

    /// <summary>Returns the offset and required value of the IP protocol byte, for the socket filter.</summary>
    public static (uint Offset, uint Value)? GetFilter(ushort etherType) =>
        etherType switch
        {
            Packets.ETH_P_IP => (EthernetHeader + 9, Icmp),
            Packets.ETH_P_IPV6 => (EthernetHeader + 6, Icmpv6),
            _ => null,
        };

    public static byte[] Arp(ReadOnlySpan<byte> mac, Ip target)
    {
        var frame = CreateFrame(EthernetHeader + 28, mac, Broadcast, Packets.ETH_P_ARP);
        var arp = frame.AsSpan(EthernetHeader);
        ReadOnlySpan<byte> request = [0, 1, 8, 0, MacBytes, 4, 0, 1]; // Ethernet, IPv4, ARP request
        request.CopyTo(arp);
        mac.CopyTo(arp[8..]);
        target.WriteNetworkBytes(arp[24..]); // the sender IP stays 0, so no ARP cache is updated
        return frame;
    }

    /// <summary>Builds a gratuitous ARP reply, which resolves the address on hosts that are waiting for it.</summary>
    public static byte[] Announce(ReadOnlySpan<byte> mac, Ip address)
    {
        const byte Reply = 2;
        var frame = Arp(mac, address);
        var arp = frame.AsSpan(EthernetHeader);
        arp[7] = Reply;
        address.WriteNetworkBytes(arp[14..]);
        mac.CopyTo(arp[18..]);
        return frame;
    }

    /// <summary>
    /// Builds a frame that updates existing neighbour cache entries: an ARP announcement (RFC 5227, 2.3) or an
    /// unsolicited neighbour advertisement (RFC 4861, 7.2.6).
    /// </summary>
    public static byte[] Claim(ReadOnlySpan<byte> mac, Ip address)
    {
        if (address.IsV4)
        {
            var arp = Arp(mac, address);
            address.WriteNetworkBytes(arp.AsSpan(EthernetHeader + 14));
            return arp;
        }

        const int Length = 32;
        const byte OverrideFlag = 0x20;
        const byte TargetMacOption = 2;
        Span<byte> target = stackalloc byte[16];
        address.WriteNetworkBytes(target);
        var frame = CreateFrame(EthernetHeader + Ipv6Header + Length, mac, AllNodes, Packets.ETH_P_IPV6);
        WriteIpv6(frame, Length, target, [0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
        byte[] message = [Advertisement, 0, 0, 0, OverrideFlag, 0, 0, 0, .. target, TargetMacOption, 1, .. mac];
        message.CopyTo(frame, EthernetHeader + Ipv6Header);
        WriteChecksum6(frame);
        return frame;
    }

    /// <summary>Builds an ordinary ARP request, which unlike a probe does not contest the address.</summary>
    public static byte[] Resolve(ReadOnlySpan<byte> mac, Ip source, Ip target)
    {
        var frame = Arp(mac, target);
        source.WriteNetworkBytes(frame.AsSpan(EthernetHeader + 14));
        return frame;
    }

    /// <summary>
    /// Builds an ordinary solicitation, which does not contest the address either. Its source is the link-local address
    /// that is derived from the MAC address, so the reply arrives even if the link has no IPv6.
    /// </summary>
    public static byte[] Resolve6(ReadOnlySpan<byte> mac, Ip target, bool isUnicast = false)
    {
        const byte SourceMacOption = 1;
        byte[] source = [0xfe, 0x80, 0, 0, 0, 0, 0, 0, (byte)(mac[0] ^ 2), .. mac[1..3], 0xff, 0xfe, .. mac[3..]];
        return Solicit(mac, target, source, [SourceMacOption, 1, .. mac], isUnicast);
    }

    public static byte[] Solicit(ReadOnlySpan<byte> mac, Ip target) =>
        Solicit(mac, target, new byte[16], [], isUnicast: false);

    private static byte[] Solicit(
        ReadOnlySpan<byte> mac,
        Ip target,
        byte[] source,
        ReadOnlySpan<byte> options,
        bool isUnicast
    )
    {
        const int OptionsOffset = 24;
        var length = OptionsOffset + options.Length;
        Span<byte> address = stackalloc byte[16];
        target.WriteNetworkBytes(address);
        byte[] group = [0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xff, .. address[13..]];
        var frame = CreateFrame(
            EthernetHeader + Ipv6Header + length,
            mac,
            [0x33, 0x33, .. group[12..]],
            Packets.ETH_P_IPV6
        );
        WriteIpv6(frame, length, source, isUnicast ? address : group);
        var icmp = frame.AsSpan(EthernetHeader + Ipv6Header);
        icmp[0] = Solicitation;
        address.CopyTo(icmp[8..]);
        options.CopyTo(icmp[OptionsOffset..]);
        WriteChecksum6(frame);
        return frame;
    }

    public static byte[] Echo(ReadOnlySpan<byte> mac, Ip source, Ip target, ushort identifier)
    {
        var length = IcmpEcho.HeaderLength + IcmpEcho.Signature.Length;
        if (target.IsV6)
        {
            var frame6 = CreateFrame(EthernetHeader + Ipv6Header + length, mac, AllNodes, Packets.ETH_P_IPV6);
            Span<byte> addresses = stackalloc byte[32];
            source.WriteNetworkBytes(addresses);
            target.WriteNetworkBytes(addresses[16..]);
            WriteIpv6(frame6, length, addresses[..16], addresses[16..]);
            frame6[EthernetHeader + Ipv6Header] = EchoRequest6;
            BinaryPrimitives.WriteUInt16BigEndian(frame6.AsSpan(EthernetHeader + Ipv6Header + 4), identifier);
            IcmpEcho.Signature.CopyTo(frame6.AsSpan(EthernetHeader + Ipv6Header + IcmpEcho.HeaderLength));
            WriteChecksum6(frame6);
            return frame6;
        }

        var frame = CreateFrame(EthernetHeader + Ipv4Header + length, mac, Broadcast, Packets.ETH_P_IP);
        var ip = frame.AsSpan(EthernetHeader, Ipv4Header);
        var icmp = frame.AsSpan(EthernetHeader + Ipv4Header);
        ip[0] = 0x45;
        BinaryPrimitives.WriteUInt16BigEndian(ip[2..], (ushort)(Ipv4Header + length));
        ip[8] = 64;
        ip[9] = Icmp;
        source.WriteNetworkBytes(ip[12..]);
        target.WriteNetworkBytes(ip[16..]);
        BinaryPrimitives.WriteUInt16BigEndian(ip[10..], InternetChecksum.Compute(ip));
        icmp[0] = EchoRequest4;
        BinaryPrimitives.WriteUInt16BigEndian(icmp[4..], identifier);
        IcmpEcho.Signature.CopyTo(icmp[IcmpEcho.HeaderLength..]);
        BinaryPrimitives.WriteUInt16BigEndian(icmp[2..], InternetChecksum.Compute(icmp));
        return frame;
    }

    /// <summary>Returns the address that a frame shows to be in use and the sender's MAC, or null.</summary>
    public static (Ip Address, string Mac)? ParseReply(ReadOnlySpan<byte> frame)
    {
        if (frame.Length < EthernetHeader)
            return null;
        var mac = MacAddresses.Format(frame.Slice(MacBytes, MacBytes).ToArray());
        var body = frame[EthernetHeader..];
        return BinaryPrimitives.ReadUInt16BigEndian(frame[(2 * MacBytes)..]) switch
        {
            Packets.ETH_P_ARP when body.Length >= 28 => (
                Ip.FromNetworkBytes(body.Slice(14, 4)),
                MacAddresses.Format(body.Slice(8, MacBytes).ToArray())
            ),
            Packets.ETH_P_IP
                when body.Length > Ipv4Header
                    && body[9] == Icmp
                    && body.Length > (body[0] & 15) * 4
                    && body[(body[0] & 15) * 4] == EchoReply4 => (Ip.FromNetworkBytes(body.Slice(12, 4)), mac),
            Packets.ETH_P_IPV6
                when body.Length >= Ipv6Header + 24 && body[6] == Icmpv6 && body[Ipv6Header] == Advertisement => (
                Ip.FromNetworkBytes(body.Slice(Ipv6Header + 8, 16)),
                mac
            ),
            Packets.ETH_P_IPV6 when body.Length > Ipv6Header && body[6] == Icmpv6 && body[Ipv6Header] == EchoReply6 => (
                Ip.FromNetworkBytes(body.Slice(8, 16)),
                mac
            ),
            _ => null,
        };
    }

    /// <summary>
    /// Returns whether a reply that <see cref="ParseReply"/> accepts answers a probe without a source, or is Linux's
    /// reply to a unicast solicitation. A switch that replies from its cache adds the MAC address as an option.
    /// </summary>
    public static bool IsConfirmation(ReadOnlySpan<byte> frame)
    {
        const byte SolicitedFlag = 0x40;
        const int LengthWithoutOptions = 24;
        var body = frame[EthernetHeader..];
        return BinaryPrimitives.ReadUInt16BigEndian(frame[(2 * MacBytes)..]) == Packets.ETH_P_ARP
            ? body.Slice(24, 4) is [0, 0, 0, 0]
            : (body[Ipv6Header + 4] & SolicitedFlag) == 0
                || BinaryPrimitives.ReadUInt16BigEndian(body[4..]) == LengthWithoutOptions;
    }

    /// <summary>The MAC address of the multicast group ff02::1.</summary>
    public static ReadOnlySpan<byte> AllNodes => [0x33, 0x33, 0, 0, 0, 1];

    private static ReadOnlySpan<byte> Broadcast => [0xff, 0xff, 0xff, 0xff, 0xff, 0xff];

    private static byte[] CreateFrame(int length, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, ushort etherType)
    {
        var frame = new byte[length];
        to.CopyTo(frame);
        from.CopyTo(frame.AsSpan(MacBytes));
        BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(2 * MacBytes), etherType);
        return frame;
    }

    private static void WriteIpv6(byte[] frame, int length, ReadOnlySpan<byte> source, ReadOnlySpan<byte> destination)
    {
        var ip = frame.AsSpan(EthernetHeader, Ipv6Header);
        ip[0] = 0x60;
        BinaryPrimitives.WriteUInt16BigEndian(ip[4..], (ushort)length);
        ip[6] = Icmpv6;
        ip[7] = 255;
        source.CopyTo(ip[8..]);
        destination.CopyTo(ip[24..]);
    }

    /// <summary>Writes the checksum over the pseudo-header and message (RFC 8200, 8.1).</summary>
    private static void WriteChecksum6(byte[] frame)
    {
        var message = frame.AsSpan(EthernetHeader + Ipv6Header);

        // The two addresses directly precede the message.
        var checksum = InternetChecksum.Compute(frame.AsSpan(EthernetHeader + 8), (uint)(message.Length + Icmpv6));
        BinaryPrimitives.WriteUInt16BigEndian(message[2..], checksum);
    }
}
