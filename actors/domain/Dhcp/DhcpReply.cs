using static System.Buffers.Binary.BinaryPrimitives;
using static IpvlanActors.Domain.Dhcp.DhcpLayout;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>A message from a DHCP server. Any device on the LAN can send one, so every field is untrusted.</summary>
public sealed class DhcpReply
{
    private const int MaxReasonLength = 200;
    private const byte BootReply = 2;

    /// <summary>The "more fragments" flag and the fragment offset.</summary>
    private const ushort FragmentBits = 0x3FFF;

    private readonly Dictionary<DhcpOption, byte[]> _options = [];

    private DhcpReply() { }

    public DhcpMessageType Type => (DhcpMessageType)GetOption(DhcpOption.MessageType)[0];

    public uint Transaction { get; private init; }

    /// <summary>The offered or assigned address (yiaddr).</summary>
    public Ip Address { get; private init; }

    public Ip Server => Ip.FromNetworkBytes(GetOption(DhcpOption.ServerId));

    /// <summary>The frame's source address, in hexadecimal.</summary>
    public string SenderMac { get; private init; } = "";

    /// <summary>The server's explanation in printable ASCII, for the end of a sentence.</summary>
    public string Reason =>
        GetOption(DhcpOption.Message).TrimEnd((byte)0).ToArray() is { Length: > 0 } text
            ? $"\"{string.Concat(text.Take(MaxReasonLength).Select(b => b is >= 32 and < 127 ? (char)b : '?'))}\""
            : "no reason given";

    /// <summary>
    /// Parses an Ethernet frame, or returns null if it is not a well-formed reply. Checksums are not verified, because
    /// a virtual link delivers frames before they are computed.
    /// </summary>
    public static DhcpReply? Parse(ReadOnlySpan<byte> frame)
    {
        var message = GetUdpPayload(frame);
        if (message.Length < Options || message[0] != BootReply || !message[Cookie..Options].SequenceEqual(MagicCookie))
            return null;
        var reply = new DhcpReply
        {
            Transaction = ReadUInt32BigEndian(message[TransactionId..]),
            Address = Ip.FromNetworkBytes(message.Slice(YourAddress, 4)),
            SenderMac = Convert.ToHexStringLower(frame[6..12]),
        };
        if (!reply.TryAddOptions(message[Options..]))
            return null;
        var overload = reply.GetOption(DhcpOption.Overload) is [var fields] ? fields : 0;
        var isValid =
            ((overload & 1) == 0 || reply.TryAddOptions(message[BootFile..Cookie]))
            && ((overload & 2) == 0 || reply.TryAddOptions(message[ServerName..BootFile]))
            && reply.GetOption(DhcpOption.MessageType).Length == 1
            && reply.GetOption(DhcpOption.ServerId).Length == 4;
        return isValid ? reply : null;
    }

    /// <summary>Returns an option's value, which is empty if the option is absent.</summary>
    public ReadOnlySpan<byte> GetOption(DhcpOption option) => _options.GetValueOrDefault(option);

    /// <summary>Returns whether this is a reply to the client. A server may echo the identifier (RFC 6842).</summary>
    public bool IsFor(uint transaction, DhcpIdentity client) =>
        Transaction == transaction
        && (
            GetOption(DhcpOption.ClientId).IsEmpty
            || GetOption(DhcpOption.ClientId).SequenceEqual(MacAddresses.ToBytes(client.ClientId))
        );

    private static ReadOnlySpan<byte> GetUdpPayload(ReadOnlySpan<byte> frame)
    {
        if (frame.Length < EthernetLength + IpLength || ReadUInt16BigEndian(frame[12..]) != EtherTypeIp)
            return [];
        var ip = frame[EthernetLength..];
        var (headerLength, length) = ((ip[0] & 0x0F) * 4, ReadUInt16BigEndian(ip[2..]));
        if (
            ip[0] >> 4 != 4
            || ip[9] != ProtocolUdp
            || (ReadUInt16BigEndian(ip[6..]) & FragmentBits) != 0
            || headerLength < IpLength
            || length < headerLength + UdpLength
            || length > ip.Length
        )
        {
            return [];
        }

        var udp = ip[headerLength..length];
        var udpLength = ReadUInt16BigEndian(udp[4..]);
        return ReadUInt16BigEndian(udp[2..]) == ClientPort && udpLength >= UdpLength && udpLength <= udp.Length
            ? udp[UdpLength..udpLength]
            : [];
    }

    /// <summary>Reads one field of options. The values of a repeated option are concatenated (RFC 3396).</summary>
    private bool TryAddOptions(ReadOnlySpan<byte> field)
    {
        while (field is [not (byte)DhcpOption.End and var code, .. var rest])
        {
            field = rest;
            if (code == (byte)DhcpOption.Pad)
                continue;
            if (rest.IsEmpty || rest[0] >= rest.Length)
                return false;
            _options[(DhcpOption)code] = [.. GetOption((DhcpOption)code), .. rest.Slice(1, rest[0])];
            field = rest[(rest[0] + 1)..];
        }

        return true;
    }
}
