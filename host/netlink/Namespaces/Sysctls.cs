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
/// 2 ms per new container with 4,000 containers. This class therefore uses a private procfs mount and replaces it
/// regularly.
/// </summary>
internal sealed partial class Sysctls : IDisposable
{
    private const int MaxUsesPerMount = 64;

    /// <summary>System call numbers added after Linux 5.0 are the same on all architectures.</summary>
    private const int FsOpen = 430,
        FsConfig = 431,
        FsMount = 432;

    private const int CloseOnExec = 1;
    private const int FsConfigCmdCreate = 6;
    private const int NoSuidNoDevNoExec = 2 | 4 | 8;

    private int _procFd = -1;
    private int _remainingUses;

    /// <summary>
    /// Enables or disables IPv6 on a link, including its link-local address. Does nothing on a kernel without IPv6,
    /// where adding an IPv6 address fails later with a clearer error.
    /// </summary>
    public void SetIpv6(LinkName link, bool enabled) => Set(link, "disable_ipv6", !enabled);

    /// <summary>Makes the link ignore addresses and default routes from router advertisements.</summary>
    public void DisableAcceptRa(LinkName link) => Set(link, "accept_ra", false);

    /// <summary>
    /// Makes the link announce its IPv6 addresses when it comes up. If this cannot be set, neighbours discover them
    /// later.
    /// </summary>
    public void EnableNdiscNotify(LinkName link)
    {
        try
        {
            Set(link, "ndisc_notify", true);
        }
        catch (NetlinkException)
        {
            // Best effort: this must not prevent the container from joining the network.
        }
    }

    private unsafe void Set(LinkName link, string setting, bool enabled)
    {
        int fd;
        fixed (byte* path = Encoding.UTF8.GetBytes($"sys/net/ipv6/conf/{link}/{setting}\0"))
            fd = openat(GetProcFd(), path, O_WRONLY | O_CLOEXEC, default);
        if (fd < 0 && errno == Errno.ENOENT)
            return;
        if (fd < 0)
            throw NetlinkException.FromErrno(FormatCommand(link, setting, enabled));
        var value = (byte)(enabled ? '1' : '0');
        var written = (long)write(fd, &value, 1);
        var error = written == 1 ? null : NetlinkException.FromErrno(FormatCommand(link, setting, enabled));
        _ = close(fd);
        if (error is not null)
            throw error;
    }

    public void Dispose()
    {
        if (_procFd >= 0)
            _ = close(_procFd);
        _procFd = -1;
    }

    private unsafe int GetProcFd()
    {
        if (_procFd >= 0 && _remainingUses-- > 0)
            return _procFd;
        Dispose();
        (_procFd, _remainingUses) = (Mount(), MaxUsesPerMount - 1);
        if (_procFd >= 0)
            return _procFd;
        // Fall back to the shared /proc before Linux 5.2, or if mounting is not permitted.
        fixed (byte* path = "/proc\0"u8)
            _procFd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC, default);
        return _procFd;
    }

    /// <summary>Creates a detached procfs mount that lasts until it is closed. Returns -1 on failure.</summary>
    private static int Mount()
    {
        var type = Marshal.StringToCoTaskMemUTF8("proc");
        var contextFd = (int)SystemCall(FsOpen, type, CloseOnExec, 0, 0, 0);
        Marshal.FreeCoTaskMem(type);
        if (contextFd < 0)
            return -1;
        var mountFd =
            SystemCall(FsConfig, contextFd, FsConfigCmdCreate, 0, 0, 0) == 0
                ? (int)SystemCall(FsMount, contextFd, CloseOnExec, NoSuidNoDevNoExec, 0, 0)
                : -1;
        _ = close(contextFd);
        return mountFd;
    }

    private static string FormatCommand(LinkName link, string setting, bool enabled) =>
        $"sysctl net.ipv6.conf.{link}.{setting}={(enabled ? 1 : 0)}";

    [LibraryImport("libc", EntryPoint = "syscall")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint SystemCall(nint number, nint a, nint b, nint c, nint d, nint e);
}
