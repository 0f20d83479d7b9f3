using System.Runtime.InteropServices;
using IpvlanActors.Netlink.Dns;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Serving;

/// <summary>
/// Opens the namespaces of containers to serve sockets in them. An open socket keeps its namespace alive, with all of
/// its links, so close the sockets when <see cref="Locate"/> no longer finds the namespace.
/// </summary>
public sealed partial class NamespaceListeners : IDisposable
{
    private const int RLIMIT_NOFILE = 7;

    private readonly NetworkNamespace _host = NetworkNamespace.OpenCurrent();

    public NamespaceListeners() => RaiseDescriptorLimit();

    /// <summary>Returns the namespace's inode and a current path to it, or null if it does not exist.</summary>
    /// <param name="sandbox">The namespace. An inode of 0 matches any namespace at the path.</param>
    /// <exception cref="IOException">The namespace exists but cannot be opened.</exception>
    public static Sandbox? Locate(Sandbox sandbox)
    {
        // Docker's namespaces are polled until they appear, and an exception would cost far more than this check.
        if (sandbox.Inode == 0 && !NetworkNamespace.Exists(sandbox.Path))
            return null;
        try
        {
            using var found =
                sandbox.Inode == 0 ? NetworkNamespace.Open(sandbox.Path) : NetworkNamespace.Find(sandbox, "open");
            return found.Identity;
        }
        // EINVAL: a runtime creates the file before it mounts the namespace on it.
        catch (NetlinkException e) when (e.Fault is { Class: FaultClass.NotFound } or { Errno: Errno.EINVAL })
        {
            return null;
        }
    }

    /// <exception cref="IOException">The namespace no longer exists.</exception>
    public ContainerSockets Open(Sandbox sandbox) => new(NetworkNamespace.Open(sandbox, "open"), _host);

    public void Dispose() => _host.Dispose();

    /// <summary>Raises the soft limit, because systemd's default of 1,024 allows few containers.</summary>
    private static unsafe void RaiseDescriptorLimit()
    {
        var limits = stackalloc ulong[2];
        if (GetLimit(RLIMIT_NOFILE, limits) != 0)
            return;
        limits[0] = limits[1];
        _ = SetLimit(RLIMIT_NOFILE, limits);
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static unsafe partial int GetLimit(int resource, ulong* limits);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static unsafe partial int SetLimit(int resource, ulong* limits);
}
