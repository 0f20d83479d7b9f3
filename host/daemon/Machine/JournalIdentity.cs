using System.Globalization;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Identifies the journal file by inode, birth time, machine UUID and the ID stored in each backup, so that a copied or
/// restored file is detected. The identity survives restarts and reboots. Device numbers can change at boot, so they
/// are used only if the file system records no birth time.
/// </summary>
internal static class JournalIdentity
{
    /// <summary>
    /// Returns the journal file's identity. Creates the file if it is missing, so that it has an inode to record on the
    /// first start.
    /// </summary>
    public static string Read(string path)
    {
        // Closing a descriptor of an open database would release the POSIX locks that SQLite holds on it.
        if (FileStatus.Read(path) is null)
            File.Open(path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete).Dispose();
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{GetFileIdentity(path)} machine {MachineIdentity.ReadProductUuid() ?? "unknown"} copy "
                + $"{SqliteJournalFile.GetBackupId(path)}"
        );
    }

    public static string GetFileIdentity(string path)
    {
        var file = FileStatus.Read(path) ?? throw new IOException($"{path} no longer exists.");
        return file.BirthTime is { } birthTime
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"inode {file.Inode} born {birthTime.Seconds}.{birthTime.Nanoseconds:D9}"
            )
            : string.Create(
                CultureInfo.InvariantCulture,
                $"inode {file.Inode} device {file.Device.Major}:{file.Device.Minor}"
            );
    }
}
