using System.Buffers.Binary;
using IpvlanActors.Domain.Tracing;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>
/// Captures the headers of one probe's echo packets on all links of a namespace. A packet socket sees incoming packets
/// before any filter and outgoing packets after all filters, which separates a host's firewall from the network.
/// </summary>
internal sealed class EchoCapture : SafeHandleZeroOrMinusOneIsInvalid, IProbeCapture
{
    // linux/bpf_common.h and linux/filter.h
    private const ushort LoadHalfWord = 0x28;
    private const ushort LoadByte = 0x30;
    private const ushort JumpIfEqual = 0x15;
    private const ushort Return = 0x06;
    private const uint EtherTypeOffset = 0xFFFF_F000;

    /// <summary>PACKET_OUTGOING in linux/if_packet.h.</summary>
    private const byte Outgoing = 4;
    private const int SnapLength = 48;

    /// <summary>Ends a read even if matching packets keep arriving.</summary>
    private const int MaxPackets = 1000;

    private readonly bool _isV6;

    private EchoCapture(int fd, bool isV6)
        : base(ownsHandle: true)
    {
        SetHandle(fd);
        _isV6 = isV6;
    }

    /// <summary>The offset of the ICMP header. Probes have no IP options or extension headers.</summary>
    private int IcmpOffset => _isV6 ? 40 : 20;

    /// <summary>Starts a capture in the calling thread's namespace, or returns null if that is not permitted.</summary>
    public static unsafe EchoCapture? TryStart(IpFamily family, ushort echoId)
    {
        // With protocol 0, the socket receives nothing until it is bound, so no packet bypasses the filter.
        var fd = socket(Packets.AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
            return null;
        var capture = new EchoCapture(fd, family == IpFamily.V6);
        var address = new sockaddr_ll
        {
            sll_family = Packets.AF_PACKET,
            sll_protocol = BinaryPrimitives.ReverseEndianness((ushort)TrafficControl.ETH_P_ALL),
        };
        if (capture.AttachFilter(echoId) && bind(fd, (sockaddr*)&address, (uint)sizeof(sockaddr_ll)) == 0)
            return capture;
        capture.Dispose();
        return null;
    }

    public unsafe Sightings Read()
    {
        var (seen, packet) = (Sightings.None, new byte[SnapLength]);
        for (var count = 0; count < MaxPackets; count++)
        {
            sockaddr_ll from = default;
            socklen_t fromLength = (uint)sizeof(sockaddr_ll);
            long length;
            fixed (byte* bytes = packet)
                length = (long)recvfrom((int)handle, bytes, SnapLength, MSG_DONTWAIT, (sockaddr*)&from, &fromLength);
            if (length <= IcmpOffset)
                break;
            var isOutgoing = from.sll_pkttype == Outgoing;
            seen |= (_isV6, packet[IcmpOffset]) switch
            {
                (false, 8) or (true, 128) => isOutgoing ? Sightings.RequestOut : Sightings.RequestIn,
                (false, 0) or (true, 129) => isOutgoing ? Sightings.ReplyOut : Sightings.ReplyIn,
                _ => Sightings.None,
            };
        }

        return seen;
    }

    protected override bool ReleaseHandle() => close((int)handle) == 0;

    /// <summary>Accepts only ICMP packets of the capture's family that carry the echo identifier.</summary>
    private unsafe bool AttachFilter(ushort echoId)
    {
        sock_filter[] program =
        [
            new() { code = LoadHalfWord, k = EtherTypeOffset },
            DropUnless(_isV6 ? Packets.ETH_P_IPV6 : Packets.ETH_P_IP, distance: 5),
            new() { code = LoadByte, k = _isV6 ? 6u : 9u }, // next header, protocol
            DropUnless(_isV6 ? 58u : 1u, distance: 3),
            new() { code = LoadHalfWord, k = (uint)IcmpOffset + 4 },
            DropUnless(echoId, distance: 1),
            new() { code = Return, k = SnapLength },
            new() { code = Return, k = 0 },
        ];
        fixed (sock_filter* instructions = program)
        {
            var filter = new sock_fprog { len = (ushort)program.Length, filter = instructions };
            return setsockopt((int)handle, SOL_SOCKET, Packets.SO_ATTACH_FILTER, &filter, (uint)sizeof(sock_fprog))
                == 0;
        }
    }

    /// <param name="distance">The number of instructions between this one and the one that drops the packet.</param>
    private static sock_filter DropUnless(uint value, byte distance) =>
        new()
        {
            code = JumpIfEqual,
            jf = distance,
            k = value,
        };
}
