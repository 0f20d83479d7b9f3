using System.Runtime.ExceptionServices;
using IpvlanActors.Netlink.Sockets;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>
/// A dedicated thread for entering other namespaces. Namespaces are per thread, so a pool thread that failed to switch
/// back would run unrelated work in a container. This thread exits in that case and is replaced. It only opens sockets,
/// which stay bound to the namespace, and writes sysctls, which resolve in the calling thread's namespace.
/// </summary>
internal sealed class NamespaceThread(NetworkNamespace home) : IDisposable
{
    private readonly Lock _callers = new();

    // SemaphoreSlim spins before it blocks, which cost 4% of CPU time on a busy host.
    private readonly Semaphore _asked = new(0, int.MaxValue);
    private readonly Semaphore _answered = new(0, int.MaxValue);
    private Thread? _thread;
    private Work? _work;
    private bool _ended;

    /// <summary>
    /// Runs work in a namespace and waits for the thread to switch back. Concurrent calls are serialized.
    /// </summary>
    /// <exception cref="NetlinkException">The namespace could not be entered (EPERM without CAP_SYS_ADMIN).</exception>
    public T Run<T>(NetworkNamespace there, Func<T> work)
    {
        T? result = default;
        lock (_callers)
        {
            ObjectDisposedException.ThrowIf(_ended, this);
            Start();
            var asked = new Work(there, () => result = work());
            _work = asked;
            _asked.Release();
            _answered.WaitOne();
            asked.Error?.Throw();
        }

        return result!;
    }

    public void Dispose()
    {
        lock (_callers)
        {
            if (_ended)
                return;
            _ended = true;
            _work = null;
            _asked.Release();
            _thread?.Join();
        }

        _asked.Dispose();
        _answered.Dispose();
    }

    private void Start()
    {
        if (_thread is { IsAlive: true })
            return;
        _thread = new(Live) { IsBackground = true, Name = "netlink-namespaces" };
        _thread.Start();
    }

    private void Live()
    {
        // A new thread inherits its creator's namespace, which may not be the host's.
        var lost = GoHome();
        do
        {
            _asked.WaitOne();
            if (_work is not { } work)
                return;
            if (lost is null)
                lost = Visit(work);
            else
                work.Error = ExceptionDispatchInfo.Capture(lost);
            if (lost is not null)
                _thread = null; // before releasing the caller, so that its next call starts a new thread
            _answered.Release();
        } while (lost is null);
    }

    private NetlinkException? GoHome() =>
        setns(home.Fd, CLONE_NEWNET) == 0 ? null : NetlinkException.Last("setns to the host namespace");

    /// <returns>The error from switching back to the host namespace, or null on success.</returns>
    private NetlinkException? Visit(Work work)
    {
        try
        {
            if (setns(work.There.Fd, CLONE_NEWNET) != 0)
                throw NetlinkException.Last($"setns {work.There.Path}");
            work.Do();
        }
        catch (Exception e)
        {
            work.Error = ExceptionDispatchInfo.Capture(e);
        }

        return GoHome();
    }

    private sealed class Work(NetworkNamespace there, Action @do)
    {
        public NetworkNamespace There { get; } = there;

        public Action Do { get; } = @do;

        public ExceptionDispatchInfo? Error { get; set; }
    }
}
