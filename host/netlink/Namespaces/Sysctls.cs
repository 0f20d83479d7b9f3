using System.Runtime.InteropServices;
using System.Text;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Sockets;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>
/// Writes /proc/sys/net settings in the calling thread's namespace. Not thread-safe. The kernel caches directory
/// entries for all namespaces together and scans them linearly (proc_sys_compare in fs/proc/proc_sysctl.c), which cost
/// 2 ms per join with 4,000 containers. This class therefore uses a private procfs mount and replaces it regularly.
/// </summary>
internal sealed partial class Sysctls : IDisposable
{
    private const int LooksOfOne = 64;

    /// <summary>System call numbers added after Linux 5.0 are the same on all architectures.</summary>
    private const int FsOpen = 430,
        FsConfig = 431,
        FsMount = 432;

    private const int CloseOnExec = 1;
    private const int Create = 6;
    private const int NoSetUidNoDevicesNoPrograms = 2 | 4 | 8;

    private int _proc = -1;
    private int _left;

    /// <summary>
    /// Enables or disables IPv6 on a link, including its link-local address. Does nothing on a kernel without IPv6,
    /// where adding an IPv6 address fails later with a clearer error.
    /// </summary>
    public void SetIpv6(LinkName link, bool on) => Set(link, "disable_ipv6", !on);

    /// <summary>Makes the link ignore addresses and default routes from router advertisements.</summary>
    public void IgnoreRouters(LinkName link) => Set(link, "accept_ra", false);

    /// <summary>
    /// Makes the link announce its IPv6 addresses when it comes up. If this cannot be set, neighbours discover them
    /// later.
    /// </summary>
    public void AnnounceIpv6(LinkName link)
    {
        try
        {
            Set(link, "ndisc_notify", true);
        }
        catch (NetlinkException)
        {
            // Best effort: this must not fail the join.
        }
    }

    private unsafe void Set(LinkName link, string setting, bool on)
    {
        int fd;
        fixed (byte* path = Encoding.UTF8.GetBytes($"sys/net/ipv6/conf/{link}/{setting}\0"))
            fd = openat(Proc(), path, O_WRONLY | O_CLOEXEC, default);
        if (fd < 0 && errno == Errno.ENOENT)
            return;
        if (fd < 0)
            throw NetlinkException.Last(Words(link, setting, on));
        var value = (byte)(on ? '1' : '0');
        var written = (long)write(fd, &value, 1);
        var failed = written == 1 ? null : NetlinkException.Last(Words(link, setting, on));
        _ = close(fd);
        if (failed is not null)
            throw failed;
    }

    public void Dispose()
    {
        if (_proc >= 0)
            _ = close(_proc);
        _proc = -1;
    }

    private unsafe int Proc()
    {
        if (_proc >= 0 && _left-- > 0)
            return _proc;
        Dispose();
        (_proc, _left) = (Mount(), LooksOfOne - 1);
        if (_proc >= 0)
            return _proc;
        // Fall back to the shared /proc before Linux 5.2, or if mounting is not permitted.
        fixed (byte* path = "/proc\0"u8)
            _proc = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC, default);
        return _proc;
    }

    /// <summary>Creates a detached procfs mount that lasts until it is closed. Returns -1 on failure.</summary>
    private static int Mount()
    {
        var type = Marshal.StringToCoTaskMemUTF8("proc");
        var made = (int)SystemCall(FsOpen, type, CloseOnExec, 0, 0, 0);
        Marshal.FreeCoTaskMem(type);
        if (made < 0)
            return -1;
        var mounted =
            SystemCall(FsConfig, made, Create, 0, 0, 0) == 0
                ? (int)SystemCall(FsMount, made, CloseOnExec, NoSetUidNoDevicesNoPrograms, 0, 0)
                : -1;
        _ = close(made);
        return mounted;
    }

    private static string Words(LinkName link, string setting, bool on) =>
        $"sysctl net.ipv6.conf.{link}.{setting}={(on ? 1 : 0)}";

    [LibraryImport("libc", EntryPoint = "syscall")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint SystemCall(nint number, nint a, nint b, nint c, nint d, nint e);
}
