using System.Buffers.Binary;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>Sends and receives whole frames of one protocol on one link (packet(7)).</summary>
internal sealed class PacketSocket : SafeHandleZeroOrMinusOneIsInvalid
{
    // SOL_PACKET and PACKET_ADD_MEMBERSHIP
    private const int PacketLevel = 263;
    private const int AddMembership = 1;

    private PacketSocket(int fd)
        : base(ownsHandle: true) => SetHandle(fd);

    /// <param name="match">The byte that a frame must have, or null for the protocol's default filter.</param>
    public static PacketSocket Open(int link, ushort etherType, (uint Offset, uint Value)? match = null) =>
        OpenFiltered(
            link,
            etherType,
            (match ?? ProbeFrames.GetFilter(etherType)) is var (offset, value)
                ? [Bpf.LoadByte(offset), Bpf.SkipUnless(value, 1), Bpf.Return(ushort.MaxValue), Bpf.Return(0)]
                : []
        );

    /// <summary>
    /// Opens a socket in the calling thread's namespace. It receives nothing until bound, so no frame bypasses the
    /// filter.
    /// </summary>
    /// <param name="link">The index of the link, or 0 for all links.</param>
    /// <param name="hasLinkHeader">False if packets, and the filter's offsets, begin at the IP header.</param>
    public static unsafe PacketSocket OpenFiltered(
        int link,
        ushort etherType,
        ReadOnlySpan<sock_filter> filter,
        bool hasLinkHeader = true
    )
    {
        var fd = socket(Packets.AF_PACKET, (hasLinkHeader ? SOCK_RAW : SOCK_DGRAM) | SOCK_CLOEXEC, 0);
        if (fd < 0)
            throw NetlinkException.FromErrno("socket(AF_PACKET)");
        var opened = new PacketSocket(fd);
        try
        {
            if (!filter.IsEmpty)
                opened.AttachFilter(filter);
            if (etherType == Packets.ETH_P_IPV6)
                Subscribe(fd, link, ProbeFrames.AllNodes); // Neighbours reply to this group, even if IPv6 is disabled.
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
    public int Receive(Span<byte> buffer) => Receive(buffer, out _);

    /// <inheritdoc cref="Receive(Span{byte})"/>
    public unsafe int Receive(Span<byte> buffer, out bool isOutgoing)
    {
        sockaddr_ll from = default;
        socklen_t fromLength = (uint)sizeof(sockaddr_ll);
        fixed (byte* bytes = buffer)
        {
            var length = (long)recvfrom((int)handle, bytes, buffer.Length, MSG_DONTWAIT, (sockaddr*)&from, &fromLength);
            isOutgoing = from.sll_pkttype == Packets.PACKET_OUTGOING;
            if (length >= 0)
                return (int)length;
        }

        return errno is Errno.EAGAIN or Errno.EINTR ? 0 : throw NetlinkException.FromErrno("recv(AF_PACKET)");
    }

    /// <summary>Blocks until a frame can be received, or for at most the given time.</summary>
    public unsafe void Wait(TimeSpan timeout)
    {
        var entry = new pollfd { fd = (int)handle, events = POLLIN };
        _ = poll(&entry, 1, (int)timeout.TotalMilliseconds);
    }

    /// <summary>Hands the descriptor over to a socket that can receive asynchronously.</summary>
    public Socket Detach()
    {
        SetHandleAsInvalid();
        return new(new SafeSocketHandle(handle, ownsHandle: true)) { Blocking = false };
    }

    /// <summary>Closes the socket without making the caller wait for an RCU grace period.</summary>
    public void CloseInBackground() => _ = Task.Run(Dispose);

    protected override bool ReleaseHandle() => close((int)handle) == 0;

    /// <summary>Makes the network card accept a destination for as long as the socket is open.</summary>
    public static unsafe void Subscribe(int fd, int link, ReadOnlySpan<byte> mac)
    {
        // struct packet_mreq: the link index, the type (0 for multicast, 3 for unicast), the length and the address.
        Span<byte> request = stackalloc byte[16];
        request.Clear();
        BitConverter.TryWriteBytes(request, link);
        BitConverter.TryWriteBytes(request[4..], (ushort)((mac[0] & 1) == 1 ? 0 : 3));
        BitConverter.TryWriteBytes(request[6..], (ushort)mac.Length);
        mac.CopyTo(request[8..]);
        fixed (byte* value = request)
        {
            if (setsockopt(fd, PacketLevel, AddMembership, value, (uint)request.Length) != 0)
                throw NetlinkException.FromErrno("setsockopt(PACKET_ADD_MEMBERSHIP)");
        }
    }

    private unsafe void AttachFilter(ReadOnlySpan<sock_filter> filter)
    {
        fixed (sock_filter* instructions = filter)
        {
            var program = new sock_fprog { len = (ushort)filter.Length, filter = instructions };
            if (setsockopt((int)handle, SOL_SOCKET, Packets.SO_ATTACH_FILTER, &program, (uint)sizeof(sock_fprog)) != 0)
                throw NetlinkException.FromErrno("setsockopt(SO_ATTACH_FILTER)");
        }
    }
}
