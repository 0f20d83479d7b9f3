using System.Runtime.InteropServices;

namespace IpvlanActors.Daemon.Machine;

/// <summary>The inode counts of statvfs(3), which .NET does not expose.</summary>
internal static class Inodes
{
    // The size of struct statvfs, and the indexes of f_files and f_favail, in 64-bit words.
    private const int Words = 14;
    private const int Total = 5;
    private const int Available = 7;

    /// <returns>The free inodes, or null if the file system has no limit or cannot be queried.</returns>
    public static ulong? CountFree(string path)
    {
        var status = new ulong[Words];
        return StatVfs(path, status) == 0 && status[Total] > 0 ? status[Available] : null;
    }

    [DllImport("libc", EntryPoint = "statvfs")]
    private static extern int StatVfs([MarshalAs(UnmanagedType.LPUTF8Str)] string path, [Out] ulong[] status);
}
