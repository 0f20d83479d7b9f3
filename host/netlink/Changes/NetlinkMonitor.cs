using System.Diagnostics;
using IpvlanActors.Netlink.Tunnels;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Changes;

/// <summary>
/// Monitors one namespace on a dedicated socket and thread. It reports only the kind of change, and consumers must
/// re-read the state, because the kernel silently removes IPv4 routes when a link goes down.
/// </summary>
internal sealed class NetlinkMonitor : IDisposable
{
    /// <summary>
    /// The debounce delay. A burst, such as a link with its addresses and routes, causes one callback.
    /// </summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan ReopenDelay = TimeSpan.FromMilliseconds(200);

    private readonly Func<NetlinkSocket> _open;
    private readonly Action<KernelChanges> _onChanged;
    private readonly Thread _thread;
    private readonly int _stopEventFd;
    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly ChangeReader _reader = new();
    private NetlinkSocket? _socket;
    private volatile bool _stopping;

    /// <param name="open">Opens a socket in the namespace to listen to.</param>
    public NetlinkMonitor(Func<NetlinkSocket> open, Action<KernelChanges> onChanged)
    {
        _open = open;
        _onChanged = onChanged;
        _stopEventFd = eventfd(0, EFD_CLOEXEC);
        // Subscribe before the caller first reads the kernel's state, so that no change is missed.
        _socket = OpenAndSubscribe();
        _thread = new(Run) { IsBackground = true, Name = "netlink-monitor" };
        _thread.Start();
    }

    public unsafe void Dispose()
    {
        if (_stopping)
            return;
        _stopping = true;
        var one = 1UL;
        _ = write(_stopEventFd, &one, sizeof(ulong));
        if (Thread.CurrentThread != _thread)
            _thread.Join();
    }

    private NetlinkSocket OpenAndSubscribe()
    {
        var socket = _open();
        try
        {
            socket.JoinGroup(Rtnetlink.RTNLGRP_LINK);
            socket.JoinGroup(Rtnetlink.RTNLGRP_IPV4_IFADDR);
            socket.JoinGroup(Rtnetlink.RTNLGRP_IPV6_IFADDR);
            socket.JoinGroup(Rtnetlink.RTNLGRP_IPV4_ROUTE);
            socket.JoinGroup(Rtnetlink.RTNLGRP_IPV6_ROUTE);
            socket.JoinGroup(FibRules.RTNLGRP_IPV4_RULE);
            socket.JoinGroup(FibRules.RTNLGRP_IPV6_RULE);
            socket.JoinGroup(Rtnetlink.RTNLGRP_NEIGH);
            socket.JoinGroup(Rtnetlink.RTNLGRP_TC);
            socket.JoinGroup(Rtnetlink.RTNLGRP_IPV4_NETCONF);
            ReadNeighbours();
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Reads our neighbour entries on a second socket, which receives no notifications.</summary>
    private void ReadNeighbours()
    {
        try
        {
            using var socket = _open();
            _reader.Forwarding.SetNeighbours(TunnelNeighbour.ReadAll(socket));
        }
        catch (Exception e) when (e is NetlinkException or ObjectDisposedException)
        {
            // Keep the known entries. The periodic reconciliation notices the loss of any others.
        }
    }

    private void Run()
    {
        while (!_stopping)
        {
            if (_socket is not null)
                Listen(_socket);
            _socket?.Dispose();
            _socket = null;
            Wait(null, ReopenDelay);
            Reopen();
        }

        _socket?.Dispose();
        _ = close(_stopEventFd);
    }

    private void Reopen()
    {
        try
        {
            if (_stopping)
                return;
            _socket = OpenAndSubscribe();
            _onChanged(_reader.OnOverrun());
        }
        catch (Exception e) when (e is NetlinkException or ObjectDisposedException)
        {
            // The loop retries after a delay. Giving up would lose all future notifications.
        }
    }

    /// <summary>Processes notifications until the monitor stops or the socket fails.</summary>
    private void Listen(NetlinkSocket socket)
    {
        while (Wait(socket, Timeout.InfiniteTimeSpan))
        {
            // Let the rest of the burst queue up in the socket without waking this thread.
            Wait(null, DebounceDelay);
            KernelChanges changes = 0;
            var deadline = Stopwatch.GetTimestamp() + (long)(DebounceDelay.TotalSeconds * Stopwatch.Frequency);
            int length;
            do
            {
                length = socket.Receive(_buffer, blocking: false);
                if (length < 0 && -length is not (Errno.ENOBUFS or Errno.EAGAIN))
                    return;
                changes |=
                    length == -Errno.ENOBUFS ? _reader.OnOverrun()
                    : length > 0 ? _reader.Read(_buffer.AsSpan(0, length))
                    : 0;
            } while (length != -Errno.EAGAIN && Stopwatch.GetTimestamp() < deadline);

            if (changes == KernelChanges.All)
                ReadNeighbours();
            if (changes != 0 && !_stopping)
                _onChanged(changes);
        }
    }

    /// <summary>True when there is something to read; false after the timeout, or when told to stop.</summary>
    private unsafe bool Wait(NetlinkSocket? socket, TimeSpan timeout)
    {
        var fds = stackalloc pollfd[2];
        fds[0] = new() { fd = _stopEventFd, events = POLLIN };
        fds[1] = new() { fd = socket?.Fd ?? -1, events = POLLIN };
        var milliseconds = timeout < TimeSpan.Zero ? -1 : Math.Max(1, (int)timeout.TotalMilliseconds);
        int ready;
        do
        {
            ready = poll(fds, 2, milliseconds);
        } while (ready < 0 && !_stopping); // with these arguments, poll can only fail with EINTR

        return !_stopping && fds[1].revents != 0;
    }
}
