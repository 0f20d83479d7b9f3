using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>Sends and receives whole frames of one protocol on one link (packet(7)).</summary>
internal sealed class PacketSocket : SafeHandleZeroOrMinusOneIsInvalid
{
    // linux/bpf_common.h: load a byte at an offset; compare with a number; return
    private const ushort LoadByte = 0x30;
    private const ushort JumpIfEqual = 0x15;
    private const ushort Return = 0x06;

    // SOL_PACKET and PACKET_ADD_MEMBERSHIP
    private const int PacketLevel = 263;
    private const int AddMembership = 1;

    private PacketSocket(int fd)
        : base(ownsHandle: true) => SetHandle(fd);

    /// <summary>
    /// Opens a socket in the calling thread's namespace. It receives nothing until bound, so no frame bypasses the
    /// filter.
    /// </summary>
    /// <param name="match">The byte that a frame must have, or null for the protocol's default filter.</param>
    public static unsafe PacketSocket Open(int link, ushort etherType, (uint Offset, uint Value)? match = null)
    {
        var fd = socket(Packets.AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
        if (fd < 0)
            throw NetlinkException.FromErrno("socket(AF_PACKET)");
        var opened = new PacketSocket(fd);
        try
        {
            if ((match ?? ProbeFrames.GetFilter(etherType)) is { } filter)
                opened.AttachFilter(filter.Offset, filter.Value);
            if (etherType == Packets.ETH_P_IPV6)
                opened.JoinAllNodes(link);
            var address = new sockaddr_ll
            {
                sll_family = Packets.AF_PACKET,
                sll_protocol = BinaryPrimitives.ReverseEndianness(etherType),
                sll_ifindex = link,
            };
            if (bind(fd, (sockaddr*)&address, (uint)sizeof(sockaddr_ll)) != 0)
                throw NetlinkException.FromErrno("bind(AF_PACKET)");
            return opened;
        }
        catch
        {
            opened.Dispose();
            throw;
        }
    }

    /// <summary>Returns why this process cannot open packet sockets, or null if it can. Sends nothing.</summary>
    public static string? GetUnavailableReason()
    {
        try
        {
            Open(link: 0, etherType: 0).Dispose();
            return null;
        }
        catch (NetlinkException e)
        {
            return e.Message;
        }
    }

    /// <returns>False if the frame was not sent because the queue is full.</returns>
    public unsafe bool Send(ReadOnlySpan<byte> frame)
    {
        fixed (byte* bytes = frame)
        {
            if ((long)send((int)handle, bytes, frame.Length, MSG_DONTWAIT) >= 0)
                return true;
        }

        return errno is Errno.EAGAIN or Errno.EINTR or Errno.ENOBUFS
            ? false
            : throw NetlinkException.FromErrno("send(AF_PACKET)");
    }

    /// <returns>The frame length, or 0 if no frame is waiting.</returns>
    public unsafe int Receive(Span<byte> buffer)
    {
        fixed (byte* bytes = buffer)
        {
            var length = (long)recv((int)handle, bytes, buffer.Length, MSG_DONTWAIT);
            if (length >= 0)
                return (int)length;
        }

        return errno is Errno.EAGAIN or Errno.EINTR ? 0 : throw NetlinkException.FromErrno("recv(AF_PACKET)");
    }

    /// <summary>Closes the socket without making the caller wait for an RCU grace period.</summary>
    public void CloseInBackground() => _ = Task.Run(Dispose);

    protected override bool ReleaseHandle() => close((int)handle) == 0;

    /// <summary>
    /// Subscribes to the all-nodes group, to which neighbours send their replies. The network card filters it out if
    /// IPv6 is disabled on the link.
    /// </summary>
    private unsafe void JoinAllNodes(int link)
    {
        // struct packet_mreq: the link index, the type (0 for multicast), the address length and the address.
        Span<byte> request = stackalloc byte[16];
        request.Clear();
        BitConverter.TryWriteBytes(request, link);
        BitConverter.TryWriteBytes(request[6..], (ushort)ProbeFrames.AllNodes.Length);
        ProbeFrames.AllNodes.CopyTo(request[8..]);
        fixed (byte* value = request)
        {
            if (setsockopt((int)handle, PacketLevel, AddMembership, value, (uint)request.Length) != 0)
                throw NetlinkException.FromErrno("setsockopt(PACKET_ADD_MEMBERSHIP)");
        }
    }

    private unsafe void AttachFilter(uint offset, uint value)
    {
        var program = stackalloc sock_filter[]
        {
            new() { code = LoadByte, k = offset },
            new()
            {
                code = JumpIfEqual,
                jt = 0,
                jf = 1,
                k = value,
            },
            new() { code = Return, k = ushort.MaxValue },
            new() { code = Return, k = 0 },
        };
        var attached = new sock_fprog { len = 4, filter = program };
        if (setsockopt((int)handle, SOL_SOCKET, Packets.SO_ATTACH_FILTER, &attached, (uint)sizeof(sock_fprog)) != 0)
            throw NetlinkException.FromErrno("setsockopt(SO_ATTACH_FILTER)");
    }
}
