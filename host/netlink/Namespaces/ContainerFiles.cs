using System.Text;
using Microsoft.Win32.SafeHandles;
using Tmds.Linux;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Namespaces;

/// <summary>Reads files from the file system of a container, which controls their contents, types and links.</summary>
public static class ContainerFiles
{
    private const int MaxLinks = 16;
    private const int MaxLength = 16 * 1024;

    /// <summary>Returns the root directories of the processes in a network namespace, as /proc/PID/root.</summary>
    public static IEnumerable<string> FindRoots(ulong inode) =>
        Directory
            .EnumerateDirectories("/proc")
            .Where(process => char.IsAsciiDigit(process[^1]))
            .Select(process => process + "/root")
            .Where(root => IsInNamespace(root, inode));

    /// <summary>Returns whether a result of <see cref="FindRoots"/> belongs to a process in the namespace.</summary>
    public static bool IsInNamespace(string root, ulong inode) =>
        NamespaceEnumerator.ReadLinkTarget($"{Path.GetDirectoryName(root)}/ns/net") == $"net:[{inode}]";

    /// <summary>Returns whether a port is bound in the namespace of a result of <see cref="FindRoots"/>.</summary>
    public static bool HasUdpSocket(string root, ushort port)
    {
        try
        {
            return Directory
                .EnumerateFiles($"{Path.GetDirectoryName(root)}/net", "udp*")
                .SelectMany(File.ReadLines)
                .Any(line =>
                    line.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries) is [_, var local, _]
                    && local.EndsWith($":{port:X4}", StringComparison.Ordinal)
                );
        }
        catch (IOException)
        {
            return false; // The process has ended.
        }
    }

    /// <summary>Returns the first 16 KiB of a regular file, or null if it is missing, empty or unreadable.</summary>
    /// <param name="root">The directory to treat as /, also for symbolic links.</param>
    public static string? Read(string root, string path)
    {
        var opened = new Stack<SafeFileHandle>();
        try
        {
            opened.Push(Open(root, O_DIRECTORY));
            Walk(opened, path);
            if (!IsRegularWithContent(opened.Peek()))
                return null;
            using var file = File.OpenHandle(GetPath(opened.Peek()), share: FileShare.ReadWrite);
            var buffer = new byte[MaxLength];
            return Encoding.Latin1.GetString(buffer, 0, RandomAccess.Read(file, buffer, 0));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
        finally
        {
            foreach (var handle in opened)
                handle.Dispose();
        }
    }

    /// <summary>
    /// Opens a path one component at a time, and never lets the kernel follow a link. openat2(2) could do this with
    /// RESOLVE_IN_ROOT, but the systemd unit's RestrictSUIDSGID blocks that call.
    /// </summary>
    /// <param name="opened">Starts with the root, and receives each component below it.</param>
    private static void Walk(Stack<SafeFileHandle> opened, string path)
    {
        var remaining = new Stack<string>(Enumerable.Reverse(path.Split('/')));
        for (var links = 0; remaining.TryPop(out var name); )
        {
            if (name == ".." && opened.Count > 1)
                opened.Pop().Dispose();
            if (name is "" or "." or "..")
                continue;
            var next = $"{GetPath(opened.Peek())}/{name}";
            if (new FileInfo(next).LinkTarget is not { } target)
            {
                opened.Push(Open(next, O_NOFOLLOW));
                continue;
            }

            if (++links > MaxLinks)
                throw new IOException($"{path}: too many symbolic links");
            while (target.StartsWith('/') && opened.Count > 1)
                opened.Pop().Dispose();
            foreach (var part in Enumerable.Reverse(target.Split('/')))
                remaining.Push(part);
        }
    }

    private static string GetPath(SafeFileHandle handle) => $"/proc/self/fd/{handle.DangerousGetHandle()}";

    private static unsafe SafeFileHandle Open(string path, int flags)
    {
        fixed (byte* name = Encoding.UTF8.GetBytes(path + '\0'))
        {
            var descriptor = open(name, O_PATH | O_CLOEXEC | flags, default);
            return descriptor >= 0
                ? new(descriptor, ownsHandle: true)
                : throw NetlinkException.FromErrno($"open {path}");
        }
    }

    /// <summary>Excludes files that could block: devices, FIFOs and those of /proc, which have no size.</summary>
    private static unsafe bool IsRegularWithContent(SafeFileHandle handle)
    {
        stat status;
        return fstat((int)handle.DangerousGetHandle(), &status) == 0 && S_ISREG(status.st_mode) && status.st_size > 0;
    }
}
