using System.Net.Sockets;
using System.Runtime.InteropServices;
using IpvlanActors.Netlink.Namespaces;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Serving;

/// <summary>
/// Opens server sockets on the loopback interface of containers. An open socket keeps its namespace alive, with all of
/// its links, so close the sockets when <see cref="Locate"/> no longer finds the namespace.
/// </summary>
public sealed partial class NamespaceListeners : IDisposable
{
    private const int RLIMIT_NOFILE = 7;
    private const short IFF_UP = 1;

    // struct ifreq: a 16-byte name, followed by a union that starts with the flags.
    private const int InterfaceRequestSize = 40;
    private const int FlagsOffset = 16;

    private readonly NetworkNamespace _host = NetworkNamespace.OpenCurrent();
    private readonly NamespaceThread _thread;

    public NamespaceListeners()
    {
        _thread = new(_host);
        RaiseDescriptorLimit();
    }

    /// <summary>Returns the namespace's inode and a current path to it, or null if it does not exist.</summary>
    /// <param name="sandbox">The namespace. An inode of 0 matches any namespace at the path.</param>
    /// <exception cref="IOException">The namespace exists but cannot be opened.</exception>
    public static Sandbox? Locate(Sandbox sandbox)
    {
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

    /// <summary>Creates an unbound IPv4 UDP socket and TCP socket in a namespace, and brings its loopback up.</summary>
    /// <exception cref="IOException">The namespace no longer exists or cannot be entered.</exception>
    public (Socket Udp, Socket Tcp) CreateSockets(Sandbox sandbox)
    {
        using var netns = NetworkNamespace.Open(sandbox, "open");
        var udp = CreateSocket(netns, SOCK_DGRAM);
        try
        {
            SetLoopbackUp((int)udp.Handle);
            return (udp, CreateSocket(netns, SOCK_STREAM));
        }
        catch
        {
            udp.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _thread.Dispose();
        _host.Dispose();
    }

    /// <summary>
    /// Makes only the system call inside the namespace. The Socket class may start threads, which would inherit it.
    /// </summary>
    private Socket CreateSocket(NetworkNamespace netns, int type)
    {
        var descriptor = _thread.Run(netns, () =>
            socket(AF_INET, type | SOCK_CLOEXEC, 0) is >= 0 and var fd ? fd : throw NetlinkException.FromErrno("socket")
        );
        return new(new SafeSocketHandle(descriptor, ownsHandle: true));
    }

    /// <summary>
    /// Brings lo up, which assigns 127.0.0.0/8. In a namespace without any address, the
    /// kernel accepts a bind but treats the address as a broadcast address, and replies from another one.
    /// </summary>
    private static unsafe void SetLoopbackUp(int descriptor)
    {
        var request = stackalloc byte[InterfaceRequestSize];
        "lo\0"u8.CopyTo(new(request, InterfaceRequestSize));
        if (ioctl(descriptor, SIOCGIFFLAGS, request) != 0)
            throw NetlinkException.FromErrno("ip link show lo");
        *(short*)(request + FlagsOffset) |= IFF_UP;
        if (ioctl(descriptor, SIOCSIFFLAGS, request) != 0)
            throw NetlinkException.FromErrno("ip link set lo up");
    }

    /// <summary>Raises the soft limit, because systemd's default of 1,024 allows only 500 containers.</summary>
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
