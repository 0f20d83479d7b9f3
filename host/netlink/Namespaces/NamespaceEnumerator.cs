namespace IpvlanActors.Netlink.Namespaces;

/// <summary>Enumerates the network namespaces that are reachable by a path, without opening them.</summary>
internal static class NamespaceEnumerator
{
    private const string MountInfoPath = "/proc/self/mountinfo";
    private const string NetnsDirectory = "/run/netns/";

    // proc(5): mount id, parent id, major:minor, root, mount point, ...
    private const int RootField = 3;
    private const int MountPointField = 4;

    /// <summary>
    /// Returns a path for each namespace inode. Prefers ip-netns mounts, then other mounts, then processes, which may
    /// exit before their container does.
    /// </summary>
    public static Dictionary<ulong, string> GetPaths()
    {
        var paths = new Dictionary<ulong, string>();
        var mounts = File.ReadLines(MountInfoPath)
            .Select(line => line.Split(' '))
            .Select(mount => (Target: mount[RootField], Path: mount[MountPointField]));
        foreach (
            var (target, path) in mounts.OrderBy(m => !m.Path.StartsWith(NetnsDirectory, StringComparison.Ordinal))
        )
        {
            Add(target, path);
        }
        var processes = Directory.EnumerateDirectories("/proc").Where(process => char.IsAsciiDigit(process[^1]));
        foreach (var process in processes)
            Add(ReadLinkTarget(process + "/ns/net"), process + "/ns/net");
        return paths;

        void Add(string? target, string path)
        {
            if (target is ['n', 'e', 't', ':', '[', .. var number, ']'] && ulong.TryParse(number, out var inode))
                paths.TryAdd(inode, path);
        }
    }

    /// <summary>Reads a symbolic link, or returns null if the process has exited or access is denied.</summary>
    public static string? ReadLinkTarget(string link)
    {
        try
        {
            return new FileInfo(link).LinkTarget;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
