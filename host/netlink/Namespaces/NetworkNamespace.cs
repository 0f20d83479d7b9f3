using System.Text;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>
/// An open network namespace handle. Hold it for one operation only: it keeps the namespace alive after the container
/// exits, so the next user of the container's addresses would get EADDRINUSE.
/// </summary>
internal sealed class NetworkNamespace : SafeHandleZeroOrMinusOneIsInvalid
{
    private const string CurrentThreadPath = "/proc/thread-self/ns/net";

    /// <summary>The managed Docker plugin sees the host's /run here.</summary>
    private const string PluginRunDirectory = "/host/run/";

    // linux/nsfs.h: _IO(0xb7, 3), returns the CLONE_NEW* type of a namespace
    private const int NS_GET_NSTYPE = 0xb703;

    private static readonly Lazy<string> CurrentBootId = new(() =>
        File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim()
    );

    private NetworkNamespace(int fd, string path)
        : base(ownsHandle: true)
    {
        SetHandle(fd);
        Path = path;
    }

    public int Fd => (int)handle;

    public string Path { get; }

    public static string BootId => CurrentBootId.Value;

    /// <summary>The namespace of the calling thread.</summary>
    public static NetworkNamespace OpenCurrent() => Open(CurrentThreadPath);

    /// <summary>Returns whether <see cref="Open(string)"/> would find a file, without throwing.</summary>
    public static bool Exists(string path) => File.Exists(path) || File.Exists(GetPluginPath(path));

    /// <exception cref="NetlinkException">The path does not exist or is not a network namespace.</exception>
    public static NetworkNamespace Open(string path)
    {
        var fd = OpenFile(path);
        if (fd < 0)
        {
            var failure = NetlinkException.FromErrno($"open {path}");
            if (GetPluginPath(path) is not { } inPlugin || (fd = OpenFile(inPlugin)) < 0)
                throw failure;
        }

        var opened = new NetworkNamespace(fd, path);
        if (ioctl(fd, NS_GET_NSTYPE) == CLONE_NEWNET)
            return opened;
        opened.Dispose();
        throw new NetlinkException(Errno.Fault(Errno.EINVAL, $"open {path}", "not a network namespace"));
    }

    /// <summary>
    /// Like <see cref="Open(Sandbox, string)"/>, but falls back to other paths, because the process in the recorded
    /// /proc/PID path may have exited while others remain. The result may be a newer namespace that reuses the inode,
    /// so callers must only touch links that they can identify as their endpoint's.
    /// </summary>
    public static NetworkNamespace Find(Sandbox sandbox, string operation)
    {
        try
        {
            return Open(sandbox, operation);
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound && sandbox.BootId == BootId)
        {
            foreach (var path in NamespacePathFinder.Find(sandbox.Inode))
            {
                if (TryOpen(sandbox with { Path = path }, operation) is { } found)
                    return found;
            }

            throw;
        }
    }

    /// <summary>Opens a container's namespace, or returns null if it does not exist.</summary>
    /// <param name="triesOtherPaths">Whether to fall back as <see cref="Find"/> does.</param>
    public static NetworkNamespace? TryFind(Sandbox sandbox, bool triesOtherPaths = true)
    {
        try
        {
            if (sandbox.Inode == 0)
                return Exists(sandbox.Path) ? Open(sandbox.Path) : null;
            return triesOtherPaths ? Find(sandbox, "open") : Open(sandbox, "open");
        }
        // EINVAL: a runtime creates the file before it mounts the namespace on it.
        catch (NetlinkException e) when (e.Fault is { Class: FaultClass.NotFound } or { Errno: Errno.EINVAL })
        {
            return null;
        }
    }

    /// <summary>
    /// Opens a container's namespace and verifies that its boot ID and inode match the recorded ones.
    /// </summary>
    public static NetworkNamespace Open(Sandbox sandbox, string operation)
    {
        if (sandbox.BootId != BootId)
            throw NotFoundError(sandbox, operation, "belongs to a previous boot");
        NetworkNamespace opened;
        try
        {
            opened = Open(sandbox.Path);
        }
        catch (NetlinkException e)
        {
            // EINVAL means that ip-netns left the file behind without its mount. Treat it like ENOENT.
            throw e.Fault is { Class: FaultClass.NotFound } or { Errno: Errno.EINVAL }
                ? NotFoundError(sandbox, operation, "no longer exists")
                : new NetlinkException(Errno.Fault(e.Fault.Errno, operation, e.Fault.Text));
        }

        if (opened.Inode == sandbox.Inode)
            return opened;
        opened.Dispose();
        throw NotFoundError(sandbox, operation, "was replaced by another namespace");
    }

    private static string? GetPluginPath(string path) =>
        path.Split("/run/", 2) is ["" or "/var", var rest] ? PluginRunDirectory + rest : null;

    private static unsafe int OpenFile(string path)
    {
        // O_NONBLOCK prevents a hang if the path is a FIFO.
        fixed (byte* name = Encoding.UTF8.GetBytes(path + '\0'))
            return open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK, default);
    }

    private static NetworkNamespace? TryOpen(Sandbox sandbox, string operation)
    {
        try
        {
            return Open(sandbox, operation);
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound)
        {
            return null; // the namespace or process has just disappeared
        }
    }

    public unsafe ulong Inode
    {
        get
        {
            stat status;
            if (fstat(Fd, &status) != 0)
                throw NetlinkException.FromErrno($"fstat {Path}");
            return status.st_ino;
        }
    }

    public Sandbox Identity => new(Path, Inode, BootId);

    protected override bool ReleaseHandle() => close((int)handle) == 0;

    private static NetlinkException NotFoundError(Sandbox sandbox, string operation, string reason) =>
        new(Errno.Fault(Errno.ENOENT, operation, $"namespace {sandbox.Inode} at {sandbox.Path} {reason}"));
}

/// <summary>Finds alternative paths to a network namespace through its mounts and processes.</summary>
internal static class NamespacePathFinder
{
    private const string MountInfoPath = "/proc/self/mountinfo";

    // proc(5): mount id, parent id, major:minor, root, mount point, ...
    private const int RootField = 3;
    private const int MountPointField = 4;

    /// <summary>
    /// Returns candidate paths, mounts first because they take only one file read. Any may vanish before it is opened.
    /// </summary>
    public static IEnumerable<string> Find(ulong inode)
    {
        var name = $"net:[{inode}]";
        var mounts = File.ReadLines(MountInfoPath)
            .Select(line => line.Split(' '))
            .Where(mount => mount[RootField] == name)
            .Select(mount => mount[MountPointField]);
        var processes = Directory
            .EnumerateDirectories("/proc")
            .Where(process => char.IsAsciiDigit(process[^1]))
            .Select(process => process + "/ns/net")
            .Where(path => new FileInfo(path).LinkTarget == name);
        return mounts.Concat(processes);
    }
}
