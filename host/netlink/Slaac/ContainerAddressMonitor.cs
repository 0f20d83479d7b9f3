using IpvlanActors.Domain.Slaac;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Changes;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Slaac;

/// <summary>Receives the IPv6 address notifications of the namespaces that have an ID in the current one.</summary>
public sealed class ContainerAddressMonitor : IDisposable
{
    private readonly AllNamespacesSocket _socket = new(Rtnetlink.RTNLGRP_IPV6_IFADDR);
    private readonly int _wakeFd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    /// <exception cref="IOException">The socket cannot be opened.</exception>
    public ContainerAddressMonitor()
    {
        if (_wakeFd >= 0)
            return;
        var failure = NetlinkException.FromErrno("eventfd");
        _socket.Dispose();
        throw failure;
    }

    /// <summary>Whether notifications arrive. False if the process lacks CAP_NET_BROADCAST.</summary>
    public bool IsListening => _socket.IsListening;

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
        return fds[1].revents == 0 || !_socket.Read(Parse).HasLost;

        void Parse(NetlinkMessage message, int? nsid)
        {
            if (nsid is { } id && Ipv6AddressMessages.TryParse(message, out var address))
                onChange(new(id, address, message.Type == Rtnetlink.RTM_DELADDR));
        }
    }

    public void Dispose()
    {
        if (_socket.IsClosed)
            return;
        _socket.Dispose();
        _ = close(_wakeFd);
    }
}
