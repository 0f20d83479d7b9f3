using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Identifies the journal file by inode, birth time, machine and backup number, so that a copied or restored file is
/// detected. The identity survives restarts and reboots. Device numbers can change at boot, so they are used only if
/// the file system records no birth time.
/// </summary>
internal static class JournalIdentity
{
    /// <summary>
    /// Returns the identity. Creates a missing file, so that the journal of the first start can be distinguished from
    /// its copies.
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
        var file = FileStatus.Of(path) ?? throw new IOException($"{path} no longer exists.");
        return file.Born is { } born
            ? FormattableString.Invariant($"inode {file.Inode} born {born.Seconds}.{born.Nanoseconds:D9}")
            : FormattableString.Invariant($"inode {file.Inode} device {file.Device.Major}:{file.Device.Minor}");
    }
}
