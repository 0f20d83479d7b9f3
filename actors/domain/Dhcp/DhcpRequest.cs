using System.Security.Cryptography;
using System.Text;
using static System.Buffers.Binary.BinaryPrimitives;
using static IpvlanActors.Domain.Dhcp.DhcpLayout;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>A message to a DHCP server.</summary>
public sealed record DhcpRequest(DhcpMessageType Type, uint Transaction, DhcpIdentity Client)
{
    /// <summary>The length of a BOOTP message. Some relays drop shorter ones.</summary>
    private const int MinLength = 300;

    private const ushort BroadcastFlag = 0x8000;
    private const byte HardwareEthernet = 1;
    private const byte HardwareIeee802 = 6;

    private static readonly byte[] Parameters =
    [
        (byte)DhcpOption.SubnetMask,
        (byte)DhcpOption.ClasslessRoutes, // RFC 3442 requires it before the router.
        (byte)DhcpOption.Router,
        (byte)DhcpOption.DnsServers,
        (byte)DhcpOption.DomainName,
        (byte)DhcpOption.DomainSearch,
        (byte)DhcpOption.Mtu,
        (byte)DhcpOption.RenewalTime,
        (byte)DhcpOption.RebindingTime,
    ];

    /// <summary>The address in use (ciaddr), which is also the source address.</summary>
    public Ip? CurrentAddress { get; init; }

    public Ip? RequestedAddress { get; init; }

    /// <summary>The server to name in option 54.</summary>
    public Ip? Server { get; init; }

    /// <summary>The term whose server receives the message by unicast, or null to broadcast it.</summary>
    public LeaseTerm? Recipient { get; init; }

    /// <summary>The time since the exchange began.</summary>
    public TimeSpan Elapsed { get; init; }

    public DhcpSender Sender { get; init; }

    public static DhcpRequest CreateRelease(Lease lease, uint transaction) =>
        new(DhcpMessageType.Release, transaction, lease.Client)
        {
            CurrentAddress = lease.Address.Address,
            Server = lease.Term.Server,
            Recipient = lease.Term,
        };

    /// <summary>
    /// Returns the broadcast that replaces a unicast to a server with the parent's MAC address, or null for any other
    /// message. A renewal takes the form used after a reboot, because only a broadcast reply passes the parent.
    /// </summary>
    public DhcpRequest? AdaptToLocalServer(string parentMac) =>
        Recipient is null || !DhcpIdentity.IsSameMac(Recipient.ServerMac, parentMac) ? null
        : ExpectsReply ? this with { Recipient = null, CurrentAddress = null, RequestedAddress = CurrentAddress }
        : this with { Recipient = null };

    /// <summary>Encodes the message as the payload of a UDP datagram.</summary>
    public byte[] ToDatagram(string mac)
    {
        var options = EncodeOptions();
        var datagram = new byte[Math.Max(Options + options.Length, MinLength)];
        var message = datagram.AsSpan();
        var hardware = Sender == DhcpSender.OtherHardwareType ? HardwareIeee802 : HardwareEthernet;
        (message[0], message[1], message[2]) = (1, hardware, 6); // BOOTREQUEST, address type and length
        WriteUInt32BigEndian(message[TransactionId..], Transaction);
        WriteUInt16BigEndian(message[Seconds..], (ushort)Math.Clamp(Elapsed.TotalSeconds, 0, ushort.MaxValue));
        if (ExpectsReply && CurrentAddress is null)
            WriteUInt16BigEndian(message[Flags..], BroadcastFlag);
        CurrentAddress?.WriteNetworkBytes(message[ClientAddress..]);
        GetHardwareAddress(mac).CopyTo(message[ClientMac..]);
        MagicCookie.CopyTo(message[Cookie..]);
        options.CopyTo(message[Options..]);
        return datagram;
    }

    /// <summary>Encodes the message as an Ethernet frame from the given MAC address.</summary>
    public byte[] ToFrame(string mac)
    {
        byte[] frame = [.. new byte[EthernetLength + IpLength + UdpLength], .. ToDatagram(mac)];
        var ip = frame.AsSpan(EthernetLength);
        (Recipient is null ? [255, 255, 255, 255, 255, 255] : MacAddresses.ToBytes(Recipient.ServerMac)).CopyTo(
            frame,
            0
        );
        MacAddresses.ToBytes(mac).CopyTo(frame, 6);
        WriteUInt16BigEndian(frame.AsSpan(12), EtherTypeIp);
        WriteHeaders(ip, ip[IpLength..]);
        return frame;
    }

    private bool ExpectsReply => Type is DhcpMessageType.Discover or DhcpMessageType.Request;

    private byte[] GetHardwareAddress(string mac) =>
        Sender == DhcpSender.OtherHardwareAddress
            ? [0x02, .. SHA256.HashData(MacAddresses.ToBytes(Client.ClientId))[..5]]
            : MacAddresses.ToBytes(mac);

    private void WriteHeaders(Span<byte> ip, Span<byte> udp)
    {
        (ip[0], ip[8], ip[9]) = (0x45, 64, ProtocolUdp); // version and header length, TTL, protocol
        WriteUInt16BigEndian(ip[2..], (ushort)ip.Length);
        CurrentAddress?.WriteNetworkBytes(ip[12..]);
        WriteUInt32BigEndian(ip[16..], Recipient is null ? uint.MaxValue : (uint)Recipient.Server.Low);
        WriteUInt16BigEndian(ip[10..], InternetChecksum.Compute(ip[..IpLength]));

        WriteUInt16BigEndian(udp, ClientPort);
        WriteUInt16BigEndian(udp[2..], ServerPort);
        WriteUInt16BigEndian(udp[4..], (ushort)udp.Length);
        // The two addresses of the pseudo-header directly precede the UDP header. A checksum of 0 would mean none.
        var checksum = InternetChecksum.Compute(ip[12..], (uint)(ProtocolUdp + udp.Length));
        WriteUInt16BigEndian(udp[6..], checksum == 0 ? ushort.MaxValue : checksum);
    }

    private byte[] EncodeOptions()
    {
        var options = new List<byte>();
        Add(DhcpOption.MessageType, [(byte)Type]);
        if (Sender != DhcpSender.Anonymous)
            Add(DhcpOption.ClientId, MacAddresses.ToBytes(Client.ClientId));
        AddAddress(DhcpOption.RequestedAddress, RequestedAddress);
        AddAddress(DhcpOption.ServerId, Server);
        if (ExpectsReply)
        {
            Add(DhcpOption.MaxMessageSize, [0x05, 0x00]); // 1280 bytes, because fragments are not reassembled
            Add(DhcpOption.ParameterList, Parameters);
            if (Client.HostName.Length > 0 && Sender != DhcpSender.Anonymous)
                Add(DhcpOption.HostName, Encoding.ASCII.GetBytes(Client.HostName));
        }

        return [.. options, (byte)DhcpOption.End];

        void Add(DhcpOption option, byte[] value) => options.AddRange([(byte)option, (byte)value.Length, .. value]);

        void AddAddress(DhcpOption option, Ip? address)
        {
            var bytes = new byte[4];
            if (address?.WriteNetworkBytes(bytes) is not null)
                Add(option, bytes);
        }
    }
}

/// <summary>How a message identifies its sender. Only <see cref="HostLeaseGuard"/> uses the other forms.</summary>
public enum DhcpSender
{
    /// <summary>The parent's hardware address and the endpoint's client identifier.</summary>
    Endpoint = 0,

    /// <summary>
    /// Like <see cref="Endpoint"/>, but with the hardware type IEEE 802 instead of Ethernet. Servers see another
    /// hardware address, while a switch that compares it with the frame's source sees the same.
    /// </summary>
    OtherHardwareType = 1,

    /// <summary>The parent's hardware address alone, as a host's client without an identifier sends it.</summary>
    Anonymous = 2,

    /// <summary>The client identifier, and a locally administered hardware address that is derived from it.</summary>
    OtherHardwareAddress = 3,
}
