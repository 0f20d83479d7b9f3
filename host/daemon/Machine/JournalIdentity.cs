using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Which file on which machine the journal lies in. A file that was copied, or restored from a copy, is another one:
/// another inode, born at another time; on another machine, or one of our own backups by its number. A plain restart
/// changes none of it, also after a reboot, which may number the disks anew: so the device counts only where no time of
/// birth is kept.
/// </summary>
internal static class JournalIdentity
{
    /// <summary>
    /// Makes the file if it is missing, so that the first start is told apart from a copy of what it wrote.
    /// </summary>
    public static string Of(string path)
    {
        // Closing a descriptor of an open database would release the POSIX locks that SQLite holds on it.
        if (FileStatus.Of(path) is null)
            File.Open(path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete).Dispose();
        return FormattableString.Invariant(
            $"{FileOf(path)} machine {MachineIdentity.Product() ?? "unknown"} copy {SqliteJournalFile.CopyNumber(path)}"
        );
    }

    private static string FileOf(string path)
    {
        var file = FileStatus.Of(path) ?? throw new IOException($"{path} is gone.");
        return file.Born is { } born
            ? FormattableString.Invariant($"inode {file.Inode} born {born.Seconds}.{born.Nanoseconds:D9}")
            : FormattableString.Invariant($"inode {file.Inode} device {file.Device.Major}:{file.Device.Minor}");
    }
}
