using System.Runtime.ExceptionServices;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>
/// A dedicated thread for entering other namespaces. Namespaces are per thread, so a pool thread that failed to switch
/// back would run unrelated work in a container. This thread exits in that case and is replaced. It only opens sockets,
/// which stay bound to the namespace, and writes sysctls, which resolve in the calling thread's namespace.
/// </summary>
internal sealed class NamespaceThread(NetworkNamespace hostNamespace) : IDisposable
{
    private readonly Lock _lock = new();

    // SemaphoreSlim spins before it blocks, which cost 4% of CPU time on a busy host.
    private readonly Semaphore _workReady = new(0, int.MaxValue);
    private readonly Semaphore _workDone = new(0, int.MaxValue);
    private Thread? _thread;
    private NamespaceWorkItem? _work;
    private bool _disposed;

    /// <summary>
    /// Runs work in a namespace and waits for the thread to switch back. Concurrent calls are serialized.
    /// </summary>
    /// <exception cref="NetlinkException">The namespace could not be entered (EPERM without CAP_SYS_ADMIN).</exception>
    public T Run<T>(NetworkNamespace target, Func<T> work)
    {
        T? result = default;
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            EnsureStarted();
            var item = new NamespaceWorkItem(target, () => result = work());
            _work = item;
            _workReady.Release();
            _workDone.WaitOne();
            item.Error?.Throw();
        }

        return result!;
    }

    public void Dispose()
    {
        lock (_lock)
        {
            if (_disposed)
                return;
            _disposed = true;
            _work = null;
            _workReady.Release();
            _thread?.Join();
        }

        _workReady.Dispose();
        _workDone.Dispose();
    }

    private void EnsureStarted()
    {
        if (_thread is { IsAlive: true })
            return;
        _thread = new(RunLoop) { IsBackground = true, Name = "netlink-namespaces" };
        _thread.Start();
    }

    private void RunLoop()
    {
        // A new thread inherits its creator's namespace, which may not be the host's.
        var restoreError = RestoreHostNamespace();
        do
        {
            _workReady.WaitOne();
            if (_work is not { } work)
                return;
            if (restoreError is null)
                restoreError = RunInNamespace(work);
            else
                work.Error = ExceptionDispatchInfo.Capture(restoreError);
            if (restoreError is not null)
                _thread = null; // before releasing the caller, so that its next call starts a new thread
            _workDone.Release();
        } while (restoreError is null);
    }

    private NetlinkException? RestoreHostNamespace() =>
        setns(hostNamespace.Fd, CLONE_NEWNET) == 0 ? null : NetlinkException.FromErrno("setns to the host namespace");

    /// <returns>The error from switching back to the host namespace, or null on success.</returns>
    private NetlinkException? RunInNamespace(NamespaceWorkItem work)
    {
        try
        {
            if (setns(work.Target.Fd, CLONE_NEWNET) != 0)
                throw NetlinkException.FromErrno($"setns {work.Target.Path}");
            work.Callback();
        }
        catch (Exception e)
        {
            work.Error = ExceptionDispatchInfo.Capture(e);
        }

        return RestoreHostNamespace();
    }

    private sealed class NamespaceWorkItem(NetworkNamespace target, Action callback)
    {
        public NetworkNamespace Target { get; } = target;

        public Action Callback { get; } = callback;

        public ExceptionDispatchInfo? Error { get; set; }
    }
}
