using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Serving;

/// <summary>Writes the response to a datagram and returns its length, or 0 to send nothing.</summary>
public delegate int DatagramHandler(SocketEnd client, ReadOnlySpan<byte> request, Span<byte> response);

/// <summary>
/// Serves any number of UDP sockets on one thread, without allocating. Each ready socket gets one batch per round, so a
/// busy socket cannot starve the others.
/// </summary>
public sealed class DatagramServer : IDisposable
{
    private const int MaxEvents = 64;
    private const ulong PostKey = 0;

    private readonly ConcurrentDictionary<ulong, Registration> _sockets = new();
    private readonly ConcurrentQueue<Action> _posted = new();
    private readonly Lock _postLock = new();
    private readonly Action<Exception> _onError;
    private readonly int _epoll;
    private readonly int _wakeUp;
    private readonly Thread _thread;
    private ulong _lastKey;
    private bool _isDisposed;
    private bool _isStopped;

    /// <param name="maxDatagramSize">The size limit of responses. Longer requests are cut to this size.</param>
    /// <param name="onError">Receives the exceptions of handlers and actions, after which the server continues.</param>
    /// <exception cref="IOException">The process has no free file descriptors.</exception>
    public DatagramServer(string threadName, int maxDatagramSize, Action<Exception> onError)
    {
        _onError = onError;
        _epoll = epoll_create1(EPOLL_CLOEXEC);
        if (_epoll < 0)
            throw NetlinkException.FromErrno("epoll_create1");
        _wakeUp = eventfd(0, EFD_CLOEXEC);
        if (_wakeUp < 0 || !TryWatch(_wakeUp, PostKey))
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
        var descriptor = (int)socket.Handle;
        return Register(descriptor, batch => batch.Serve(descriptor, handler));
    }

    /// <summary>Calls an action on the server's thread while a socket has a datagram or an error.</summary>
    /// <param name="onReady">It may dispose the result.</param>
    /// <exception cref="IOException">The limit on watched descriptors has been reached.</exception>
    public IDisposable Watch(SafeHandle socket, Action onReady) =>
        Register((int)socket.DangerousGetHandle(), _ => onReady());

    /// <summary>Runs an action on the server's thread, unless the server has been disposed.</summary>
    public unsafe void Post(Action action)
    {
        lock (_postLock)
        {
            if (_isDisposed)
                return;
            _posted.Enqueue(action);
            var increment = 1UL;
            _ = write(_wakeUp, &increment, sizeof(ulong));
        }
    }

    /// <summary>Stops the thread after the actions that have been posted.</summary>
    public void Dispose()
    {
        lock (_postLock)
        {
            Post(() => _isStopped = true);
            _isDisposed = true;
        }

        _thread.Join();
        CloseDescriptors();
    }

    private Registration Register(int descriptor, Action<DatagramBatch> serve)
    {
        var registration = new Registration(this, Interlocked.Increment(ref _lastKey), descriptor, serve);
        _sockets[registration.Key] = registration;
        if (TryWatch(descriptor, registration.Key))
            return registration;
        var error = NetlinkException.FromErrno("epoll_ctl");
        _sockets.TryRemove(registration.Key, out _);
        throw error;
    }

    private unsafe void RunPosted()
    {
        ulong count;
        _ = read(_wakeUp, &count, sizeof(ulong));
        while (_posted.TryDequeue(out var action))
        {
            try
            {
                action();
            }
            catch (Exception e)
            {
                _onError(e);
            }
        }
    }

    private void CloseDescriptors()
    {
        _ = close(_wakeUp);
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
        while (!_isStopped)
        {
            var count = epoll_wait(_epoll, events, MaxEvents, -1); // -1 after a signal, which skips the loop
            for (var i = 0; i < count; i++)
            {
                var key = events[i].data.u64;
                if (key == PostKey)
                    RunPosted();
                else if (_sockets.TryGetValue(key, out var registration))
                    registration.Serve(batch);
            }
        }
    }

    private sealed class Registration(DatagramServer server, ulong key, int descriptor, Action<DatagramBatch> serve)
        : IDisposable
    {
        /// <summary>Prevents the use of a descriptor that has been closed and reassigned.</summary>
        private readonly Lock _lock = new();
        private bool _isRemoved;

        public ulong Key => key;

        public void Serve(DatagramBatch batch)
        {
            lock (_lock)
            {
                try
                {
                    if (!_isRemoved)
                        serve(batch);
                }
                catch (Exception e)
                {
                    server._onError(e);
                }
            }
        }

        public unsafe void Dispose()
        {
            if (!server._sockets.TryRemove(key, out _))
                return;
            _ = epoll_ctl(server._epoll, EPOLL_CTL_DEL, descriptor, null);
            lock (_lock)
                _isRemoved = true;
        }
    }
}
