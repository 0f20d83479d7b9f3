namespace IpvlanActors.Netlink.Namespaces;

/// <summary>Finds alternative paths to a network namespace through its mounts and processes.</summary>
internal static class OtherPaths
{
    private const string Mounts = "/proc/self/mountinfo";

    // proc(5): mount id, parent id, major:minor, root, mount point, ...
    private const int Root = 3;
    private const int MountPoint = 4;

    /// <summary>
    /// Returns candidate paths, mounts first because they take only one file read. Any may vanish before it is opened.
    /// </summary>
    public static IEnumerable<string> To(ulong inode)
    {
        var name = $"net:[{inode}]";
        var mounts = File.ReadLines(Mounts)
            .Select(line => line.Split(' '))
            .Where(mount => mount[Root] == name)
            .Select(mount => mount[MountPoint]);
        var processes = Directory
            .EnumerateDirectories("/proc")
            .Where(process => char.IsAsciiDigit(process[^1]))
            .Select(process => process + "/ns/net")
            .Where(path => new FileInfo(path).LinkTarget == name);
        return mounts.Concat(processes);
    }
}
