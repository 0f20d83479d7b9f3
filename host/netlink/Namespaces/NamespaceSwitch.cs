using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>
/// Runs work in another network namespace, on the calling thread. The work opens sockets, which stay bound to the
/// namespace, or uses sysctls, which resolve in the thread's namespace. It must not start a thread, which would inherit
/// the namespace.
/// </summary>
internal static class NamespaceSwitch
{
    /// <exception cref="NetlinkException">The namespace could not be entered (EPERM without CAP_SYS_ADMIN).</exception>
    public static T Run<T>(NetworkNamespace target, Func<T> work)
    {
        using var original = NetworkNamespace.OpenCurrent();
        Enter(original); // Proves that the thread is permitted to return.
        Enter(target);
        try
        {
            return work();
        }
        finally
        {
            // Only a lack of kernel memory is left as a cause. The thread must not run unrelated work in a container.
            if (setns(original.Fd, CLONE_NEWNET) != 0)
                Environment.FailFast(NetlinkException.FromErrno($"setns back from {target.Path}").Message);
        }
    }

    private static void Enter(NetworkNamespace netns)
    {
        if (setns(netns.Fd, CLONE_NEWNET) != 0)
            throw NetlinkException.FromErrno($"setns {netns.Path}");
    }
}
