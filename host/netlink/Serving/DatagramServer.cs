using System.Collections.Concurrent;
using System.Net.Sockets;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Serving;

/// <summary>Writes the response to a datagram and returns its length, or 0 to send nothing. Must not throw.</summary>
public delegate int DatagramHandler(Ip client, ReadOnlySpan<byte> request, Span<byte> response);

/// <summary>
/// Serves any number of UDP sockets on one thread, without allocating. Each ready socket gets one batch per round, so a
/// busy socket cannot starve the others.
/// </summary>
public sealed class DatagramServer : IDisposable
{
    private const int MaxEvents = 64;
    private const ulong StopKey = 0;

    private readonly ConcurrentDictionary<ulong, Registration> _sockets = new();
    private readonly int _epoll;
    private readonly int _stop;
    private readonly Thread _thread;
    private ulong _lastKey;

    /// <param name="maxDatagramSize">The size limit of responses. Longer requests are cut to this size.</param>
    /// <exception cref="IOException">The process has no free file descriptors.</exception>
    public DatagramServer(string threadName, int maxDatagramSize)
    {
        _epoll = epoll_create1(EPOLL_CLOEXEC);
        if (_epoll < 0)
            throw NetlinkException.FromErrno("epoll_create1");
        _stop = eventfd(0, EFD_CLOEXEC);
        if (_stop < 0 || !TryWatch(_stop, StopKey))
        {
            var error = NetlinkException.FromErrno("eventfd");
            CloseDescriptors();
            throw error;
        }

        _thread = new(() => Run(maxDatagramSize)) { IsBackground = true, Name = threadName };
        _thread.Start();
    }

    /// <summary>Serves a bound socket until the result is disposed. The caller still owns the socket.</summary>
    /// <exception cref="IOException">The limit on watched descriptors has been reached.</exception>
    public IDisposable Add(Socket socket, DatagramHandler handler)
    {
        var registration = new Registration(this, Interlocked.Increment(ref _lastKey), socket.SafeHandle, handler);
        _sockets[registration.Key] = registration;
        if (TryWatch((int)socket.Handle, registration.Key))
            return registration;
        var error = NetlinkException.FromErrno("epoll_ctl");
        _sockets.TryRemove(registration.Key, out _);
        throw error;
    }

    public unsafe void Dispose()
    {
        var increment = 1UL;
        _ = write(_stop, &increment, sizeof(ulong));
        _thread.Join();
        CloseDescriptors();
    }

    private void CloseDescriptors()
    {
        _ = close(_stop);
        _ = close(_epoll);
    }

    private unsafe bool TryWatch(int descriptor, ulong key)
    {
        var watched = new epoll_event { events = EPOLLIN };
        watched.data.u64 = key;
        return epoll_ctl(_epoll, EPOLL_CTL_ADD, descriptor, &watched) == 0;
    }

    private unsafe void Run(int maxDatagramSize)
    {
        using var batch = new DatagramBatch(maxDatagramSize);
        var events = stackalloc epoll_event[MaxEvents];
        while (true)
        {
            var count = epoll_wait(_epoll, events, MaxEvents, -1); // -1 after a signal, which skips the loop
            for (var i = 0; i < count; i++)
            {
                var key = events[i].data.u64;
                if (key == StopKey)
                    return;
                if (_sockets.TryGetValue(key, out var registration))
                    registration.Serve(batch);
            }
        }
    }

    private sealed class Registration(
        DatagramServer server,
        ulong key,
        SafeSocketHandle socket,
        DatagramHandler handler
    ) : IDisposable
    {
        /// <summary>Prevents the use of a descriptor that has been closed and reassigned.</summary>
        private readonly Lock _lock = new();
        private readonly int _descriptor = (int)socket.DangerousGetHandle();
        private bool _isRemoved;

        public ulong Key => key;

        public void Serve(DatagramBatch batch)
        {
            lock (_lock)
            {
                if (!_isRemoved)
                    batch.Serve(_descriptor, handler);
            }
        }

        public unsafe void Dispose()
        {
            if (!server._sockets.TryRemove(key, out _))
                return;
            _ = epoll_ctl(server._epoll, EPOLL_CTL_DEL, _descriptor, null);
            lock (_lock)
                _isRemoved = true;
        }
    }
}
