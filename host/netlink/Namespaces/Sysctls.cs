using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using IpvlanActors.Domain.Slaac;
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

    /// <summary>Makes the link form no addresses from router advertisements. It still accepts their routes.</summary>
    public void DisableAutoconf(LinkName link) => Set(link, "autoconf", false);

    /// <summary>Sets whether advertisements add a default route, which yields to configured ones.</summary>
    public void SetDefaultRouter(LinkName link, bool isAccepted)
    {
        Set(link, "accept_ra_defrtr", isAccepted);
        Set(link, "ra_defrtr_metric", SlaacSettings.DefaultRouteMetric.ToString(CultureInfo.InvariantCulture));
    }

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

    /// <summary>Applies the settings for SLAAC. They affect only addresses that the link configures later.</summary>
    public void EnableSlaac(LinkName link, SlaacSettings settings)
    {
        Set(link, "accept_ra", "2"); // 1 would ignore advertisements in a container that forwards packets
        Set(link, "autoconf", true);
        SetDefaultRouter(link, settings.AcceptsDefaultRoute);
        EnableNdiscNotify(link);
        Set(link, "stable_secret", settings.Secret.ToString());
        if (settings.UsesMac)
            Set(link, "addr_gen_mode", "0"); // Writing the secret has selected its mode. It remains as the mark.
    }

    /// <summary>Returns whether <see cref="EnableSlaac"/> has completed on the link.</summary>
    public bool HasOwnSecret(LinkName link) =>
        Ip.TryParse(Read($"ipv6/conf/{link}/stable_secret"), out var secret) && SlaacSettings.IsOwnSecret(secret);

    public string ReadForwarding(LinkName link) => Read($"ipv4/conf/{link}/forwarding");

    public void SetForwarding(LinkName link, string value) => Write($"ipv4/conf/{link}/forwarding", value);

    /// <returns>The value, or an empty string if the setting is missing or has none.</returns>
    public unsafe string Read(string setting)
    {
        const int MaxLength = 64;
        var fd = Open(setting, O_RDONLY);
        if (fd < 0)
            return "";
        var text = stackalloc byte[MaxLength];
        var length = (int)read(fd, text, MaxLength);
        _ = close(fd);
        return length > 0 ? Encoding.ASCII.GetString(text, length).Trim() : "";
    }

    private unsafe int Open(string setting, int mode)
    {
        fixed (byte* path = Encoding.UTF8.GetBytes($"sys/net/{setting}\0"))
            return openat(GetProcFd(), path, mode | O_CLOEXEC, default);
    }

    private void Set(LinkName link, string setting, bool enabled) => Set(link, setting, enabled ? "1" : "0");

    private void Set(LinkName link, string setting, string value) => Write($"ipv6/conf/{link}/{setting}", value);

    /// <summary>Writes a setting. Does nothing if the kernel does not have it.</summary>
    public unsafe void Write(string setting, string value)
    {
        var fd = Open(setting, O_WRONLY);
        if (fd < 0 && errno == Errno.ENOENT)
            return;
        if (fd < 0)
            throw NetlinkException.FromErrno(FormatCommand(setting, value));
        long written;
        fixed (byte* bytes = Encoding.ASCII.GetBytes(value))
            written = (long)write(fd, bytes, value.Length);
        var error = written == value.Length ? null : NetlinkException.FromErrno(FormatCommand(setting, value));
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

    private static string FormatCommand(string setting, string value) =>
        $"sysctl net.{setting.Replace('/', '.')}={value}";

    [LibraryImport("libc", EntryPoint = "syscall")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint SystemCall(nint number, nint a, nint b, nint c, nint d, nint e);
}
