using System.Globalization;
using IpvlanActors.Sqlite.Storage;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace IpvlanActors.Sqlite;

/// <summary>Replaces a journal with a backup.</summary>
/// <remarks>
/// A database is two files, and SQLite would apply the old write-ahead log to the restored file. The log is therefore
/// checkpointed and removed first, after which a single rename swaps the journals. An interruption leaves either the
/// complete old journal or the restored one.
/// </remarks>
public static class SqliteRestore
{
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The suffixes of the files that can hold a database's data.</summary>
    private static readonly string[] DataFileSuffixes = ["", "-wal", "-journal"];

    /// <summary>Installs a copy of the backup under a new <see cref="SqliteJournalFile.GetBackupId"/>.</summary>
    /// <param name="prepare">Receives the path of the copy before it replaces the journal.</param>
    /// <returns>The path at which the previous journal was kept, or null if there was none.</returns>
    /// <exception cref="DatabaseInUseException">A node is running on the journal.</exception>
    public static string? Replace(string journal, string backup, DateTimeOffset now, Action<string>? prepare = null)
    {
        var path = SqliteDatabase.ResolvePath(journal);
        if (path == SqliteDatabase.ResolvePath(backup))
            throw new IOException($"{backup} is the journal itself. Specify a file written by 'journal backup'.");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        using var exclusive = LockFile.Acquire(path);
        var staged = $"{path}.restoring-{Guid.NewGuid():N}";
        try
        {
            SqliteJournalFile.Backup(backup, staged);
            var preservedPath = Exists(path) ? PreserveCurrent(path, now) : null;
            prepare?.Invoke(staged);
            foreach (var suffix in DataFileSuffixes.Skip(1).Append("-shm"))
                File.Delete(path + suffix);
            File.Move(staged, path, overwrite: true);
            Sync(path);
            return preservedPath;
        }
        finally
        {
            File.Delete(staged);
        }
    }

    /// <summary>Replaces the snapshot of a stream without events, in a file that no node uses.</summary>
    public static void SaveSnapshot(string path, string id, int serializer, string manifest, byte[] payload)
    {
        using var connection = Connection.Open(path, SqliteOpenMode.ReadWrite, BusyTimeout);
        using var command = connection.Prepare(
            Schema.SaveSnapshot,
            ("$id", SqliteType.Text),
            ("$nr", SqliteType.Integer),
            ("$at", SqliteType.Integer),
            ("$manifest", SqliteType.Text),
            ("$payload", SqliteType.Blob),
            ("$serializer", SqliteType.Integer)
        );
        command.Bind(id, 0L, DateTime.UtcNow.Ticks, manifest, payload, serializer).ExecuteNonQuery();
    }

    /// <summary>Copies the raw files before SQLite opens them, so that a damaged journal is kept unchanged.</summary>
    private static string PreserveCurrent(string path, DateTimeOffset now)
    {
        var name = string.Create(
            CultureInfo.InvariantCulture,
            $"{path}.before-restore-{now.UtcDateTime:yyyyMMdd-HHmmss}"
        );
        var preservedPath = name;
        for (var n = 2; Exists(preservedPath); n++)
            preservedPath = $"{name}.{Connection.FormatNumber(n)}";
        try
        {
            foreach (var suffix in DataFileSuffixes.Where(s => File.Exists(path + s)))
            {
                File.Copy(path + suffix, preservedPath + suffix);
                Sync(preservedPath + suffix);
            }

            if (TryCheckpoint(path))
                TryCheckpoint(preservedPath);
            return preservedPath;
        }
        catch
        {
            foreach (var suffix in DataFileSuffixes)
                File.Delete(preservedPath + suffix);
            throw;
        }
    }

    /// <summary>Moves the log into the database file. Returns false if that file is missing or damaged.</summary>
    private static bool TryCheckpoint(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: > 0 })
            return false;
        try
        {
            using var connection = Connection.Open(path, SqliteOpenMode.ReadWrite, BusyTimeout);
            return connection.Checkpoint()
                ? true
                : throw new IOException($"Another process is reading {path}. Stop it and retry.");
        }
        catch (SqliteException e) when (e.SqliteErrorCode is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB)
        {
            return false;
        }
    }

    private static bool Exists(string path) => DataFileSuffixes.Any(suffix => File.Exists(path + suffix));

    private static void Sync(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite);
        RandomAccess.FlushToDisk(file);
    }
}
