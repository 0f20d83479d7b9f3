using IpvlanActors.Domain.Slaac;
using IpvlanActors.Netlink.Addresses;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Slaac;

/// <summary>
/// Receives the IPv6 address notifications of every namespace that has an ID (nsid) in the constructing thread's
/// namespace. A socket inside a container would keep its namespace alive, but an ID does not.
/// </summary>
public sealed class ContainerAddressMonitor : IDisposable
{
    /// <summary>Fits the notifications that one advertisement causes in several thousand containers.</summary>
    private const int ReceiveBuffer = 8 * 1024 * 1024;

    /// <summary>Limits one read, so that a flood of notifications cannot stall the caller.</summary>
    private const int MaxDatagramsPerRead = 4096;

    private const int MaxDatagramLength = 4096;
    private const int ControlLength = 64;

    private readonly NetlinkSocket _socket = NetlinkSocket.Open(ReceiveBuffer);
    private readonly int _wakeFd;

    /// <exception cref="IOException">The socket cannot be opened.</exception>
    public unsafe ContainerAddressMonitor()
    {
        try
        {
            var on = 1;
            IsListening = setsockopt(_socket.Fd, SOL_NETLINK, Nl.NETLINK_LISTEN_ALL_NSID, &on, sizeof(int)) == 0;
            if (IsListening)
                _socket.JoinGroup(Rtnetlink.RTNLGRP_IPV6_IFADDR);
            _wakeFd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
            if (_wakeFd < 0)
                throw NetlinkException.FromErrno("eventfd");
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    /// <summary>Whether notifications arrive. False if the process lacks CAP_NET_BROADCAST.</summary>
    public bool IsListening { get; }

    /// <summary>Ends the current or next <see cref="Wait"/>. Thread-safe.</summary>
    public unsafe void Wake()
    {
        var one = 1UL;
        _ = write(_wakeFd, &one, sizeof(ulong));
    }

    /// <summary>Blocks until notifications arrive, the timeout expires or <see cref="Wake"/> is called.</summary>
    /// <returns>False if notifications were lost, so that any address may have changed.</returns>
    public unsafe bool Wait(TimeSpan timeout, Action<Ipv6Change> onChange)
    {
        var fds = stackalloc pollfd[2];
        fds[0] = new() { fd = _wakeFd, events = POLLIN };
        fds[1] = new() { fd = _socket.Fd, events = POLLIN };
        _ = poll(fds, 2, timeout < TimeSpan.Zero ? -1 : (int)Math.Ceiling(timeout.TotalMilliseconds));
        ulong wakeUps;
        _ = read(_wakeFd, &wakeUps, sizeof(ulong));
        return fds[1].revents == 0 || ReadQueued(onChange);
    }

    public void Dispose()
    {
        if (_socket.IsClosed)
            return;
        _socket.Dispose();
        _ = close(_wakeFd);
    }

    private unsafe bool ReadQueued(Action<Ipv6Change> onChange)
    {
        var data = stackalloc byte[MaxDatagramLength];
        var control = stackalloc long[ControlLength / sizeof(long)];
        var vector = new iovec { iov_base = data, iov_len = MaxDatagramLength };
        var isComplete = true;
        for (var i = 0; i < MaxDatagramsPerRead; i++)
        {
            var header = new msghdr
            {
                msg_iov = &vector,
                msg_iovlen = 1,
                msg_control = control,
                msg_controllen = ControlLength,
            };
            var length = (int)recvmsg(_socket.Fd, &header, MSG_DONTWAIT);
            if (length < 0)
            {
                if (errno is Errno.EAGAIN or Errno.EINTR)
                    break;
                if (errno != Errno.ENOBUFS)
                    throw NetlinkException.FromErrno("receive address notifications");
                isComplete = false;
                continue;
            }

            // The only control message is the namespace's ID. The host's own notifications have none.
            var nsid = CMSG_FIRSTHDR(&header);
            if (nsid != null)
                Parse(new(data, length), *(int*)CMSG_DATA(nsid), onChange);
        }

        return isComplete;
    }

    private static void Parse(ReadOnlySpan<byte> datagram, int nsid, Action<Ipv6Change> onChange)
    {
        var reader = new NetlinkReader(datagram);
        while (reader.Next(out var message))
        {
            if (Ipv6AddressMessages.TryParse(message, out var address))
                onChange(new(nsid, address, message.Type == Rtnetlink.RTM_DELADDR));
        }
    }
}
