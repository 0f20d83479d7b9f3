using System.Security.Cryptography;
using IpvlanActors.Sqlite.Storage;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace IpvlanActors.Sqlite;

/// <summary>
/// Reads and copies a journal file without an actor system. It never modifies the file or blocks a writer, so the
/// daemon may be running.
/// </summary>
public static class SqliteJournalFile
{
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Returns whether the file contains a journal. An interrupted first start can leave a file without tables.
    /// </summary>
    public static bool Exists(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: > 0 })
            return false;
        using var connection = Open(path);
        return (long)connection.Scalar("SELECT COUNT(*) FROM sqlite_schema WHERE name = 'event_journal'")! > 0;
    }

    /// <summary>Reads all events in order from the given position, including those written during the read.</summary>
    public static IEnumerable<JournalRow> Read(string path, long fromOrdering = 0)
    {
        using var connection = new ReadConnection(Open(path));
        foreach (var row in connection.ReadAll(fromOrdering - 1))
            yield return row;
    }

    /// <summary>Reads all events of one persistence ID in order, starting at a sequence number.</summary>
    public static IEnumerable<JournalRow> ReadStream(string path, string persistenceId, long fromSequenceNr = 0)
    {
        using var connection = new ReadConnection(Open(path));
        foreach (var row in connection.ReadStream(persistenceId, fromSequenceNr))
            yield return row;
    }

    /// <summary>Returns the highest journal position ever assigned, including deleted events, or 0 if none.</summary>
    public static long MaxOrdering(string path)
    {
        using var connection = Open(path);
        return (long)connection.Scalar(Schema.MaxOrdering)!;
    }

    public static IReadOnlyList<JournalId> PersistenceIds(string path)
    {
        using var connection = Open(path);
        using var command = connection.Prepare(
            """
            SELECT persistence_id, MIN(sequence_nr), MAX(sequence_nr), COUNT(*) FROM event_journal
            WHERE is_deleted = 0 GROUP BY persistence_id ORDER BY persistence_id
            """
        );
        using var rows = command.ExecuteReader();
        var ids = new List<JournalId>();
        while (rows.Read())
            ids.Add(new(rows.GetString(0), rows.GetInt64(1), rows.GetInt64(2), rows.GetInt64(3)));
        return ids;
    }

    /// <summary>
    /// Returns the random ID assigned to a backup, or 0 for an original or missing file. It is stored in the file, so
    /// it distinguishes a restored journal from the one it replaces.
    /// </summary>
    public static int GetBackupId(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: > 0 })
            return 0;
        using var connection = Open(path);
        return (int)(long)connection.Scalar("PRAGMA user_version")!;
    }

    /// <summary>
    /// Takes a consistent online copy of the events and snapshots, with a new <see cref="GetBackupId"/>. The
    /// destination appears only once the copy is complete and durable.
    /// </summary>
    /// <exception cref="IOException">The destination exists.</exception>
    public static void Backup(string source, string destination)
    {
        var target = Path.GetFullPath(destination);
        if (Path.Exists(target))
            throw new IOException($"backup file {target} already exists. Specify a different file.");

        var (directory, data) = (Path.GetDirectoryName(target)!, Path.GetDirectoryName(Path.GetFullPath(source)));
        if (!Directory.Exists(directory))
            throw new IOException($"backup directory {directory} not found. Create it first, or use {data}.");

        var tempPath = Path.Combine(directory, $".{Path.GetFileName(target)}.{Guid.NewGuid():N}");
        try
        {
            // SQLite's error would not distinguish the destination from the journal.
            File.Create(tempPath).Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var cause = e.Message.Replace(tempPath, directory, StringComparison.Ordinal).TrimEnd('.');
            throw new IOException($"cannot write the backup {target} ({cause}). Use a directory such as {data}.", e);
        }

        try
        {
            Copy(source, tempPath);
            DurableFile.Rename(tempPath, target);
        }
        finally
        {
            File.Delete(tempPath);
        }
    }

    private static void Copy(string source, string destination)
    {
        using (var connection = Open(source))
        using (var command = connection.Prepare("VACUUM INTO $destination", ("$destination", SqliteType.Text)))
            command.Bind(destination).ExecuteNonQuery();
        using (var connection = Connection.Open(destination, SqliteOpenMode.ReadWrite, BusyTimeout))
        {
            connection.Execute(
                $"PRAGMA user_version = {Connection.FormatNumber(RandomNumberGenerator.GetInt32(1, int.MaxValue))}"
            );
        }

        // Do not rely on SQLite to fsync the output of VACUUM INTO.
        using var copy = new FileStream(destination, FileMode.Open, FileAccess.ReadWrite);
        copy.Flush(flushToDisk: true);
    }

    /// <summary>
    /// Opens the file read-only. WAL mode needs a shared-memory index, which SQLite cannot create in a read-only
    /// directory. If there is also no WAL, no writer can be active, so the file is opened as immutable.
    /// </summary>
    internal static SqliteConnection Open(string path)
    {
        var fullPath = Path.GetFullPath(path);
        if (!File.Exists(fullPath))
            throw new FileNotFoundException($"Journal {fullPath} not found.", fullPath);

        try
        {
            return Probe(Connection.Open(fullPath, SqliteOpenMode.ReadOnly, BusyTimeout));
        }
        catch (SqliteException e)
            when (e.SqliteErrorCode is raw.SQLITE_CANTOPEN or raw.SQLITE_READONLY && !HasWal(fullPath))
        {
            return Probe(
                Connection.Open($"{new Uri(fullPath).AbsoluteUri}?immutable=1", SqliteOpenMode.ReadOnly, BusyTimeout)
            );
        }
    }

    private static bool HasWal(string path) => new FileInfo(path + "-wal") is { Exists: true, Length: > 0 };

    /// <summary>Runs a query to surface errors, because SQLite defers file access until the first statement.</summary>
    private static SqliteConnection Probe(SqliteConnection connection)
    {
        try
        {
            connection.Scalar("SELECT COUNT(*) FROM sqlite_schema");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}

/// <summary>A stored event and its position in the file's global write order.</summary>
/// <param name="Ordering">Strictly increasing across the file, but may have gaps.</param>
/// <param name="Timestamp">The write time in UTC ticks.</param>
/// <param name="SerializerId">0 in rows that predate serializer IDs.</param>
public sealed record JournalRow(
    long Ordering,
    string PersistenceId,
    long SequenceNr,
    long Timestamp,
    string Manifest,
    int SerializerId,
    byte[] Payload
);

/// <summary>The range and count of one persistence ID's events, excluding deleted ones.</summary>
public sealed record JournalId(string PersistenceId, long FirstSequenceNr, long LastSequenceNr, long Count);
