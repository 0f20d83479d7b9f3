namespace IpvlanActors.Netlink.Namespaces;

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
