using System.Collections.Immutable;
using IpvlanActors.Rows;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>The write connection and its prepared statements. Used by the writer thread only.</summary>
internal sealed class WriteConnection : IDisposable
{
    /// <summary>The size to which the WAL is truncated after a burst of writes has enlarged it.</summary>
    private const long WalSizeLimit = 32 * 1024 * 1024;

    private readonly SqliteConnection _connection;
    private readonly Dictionary<string, SqliteCommand> _statements = [with(StringComparer.Ordinal)];

    /// <summary>The value of <c>PRAGMA synchronous</c> for ordinary writes.</summary>
    private readonly long _synchronous;
    private bool _isProvisional;

    private WriteConnection(SqliteConnection connection) =>
        (_connection, _synchronous) = (connection, (long)connection.Scalar("PRAGMA synchronous")!);

    /// <summary>The connection itself, for the tables of a plugin that extends this one.</summary>
    public SqliteConnection Sqlite => _connection;

    /// <summary>The number of rows that this connection has changed. It wraps around.</summary>
    public int TotalChanges => raw.sqlite3_total_changes(_connection.Handle);

    /// <summary>Whether a transaction is open. SQLite may roll back automatically, such as on a full disk.</summary>
    private bool InTransaction => raw.sqlite3_get_autocommit(_connection.Handle) == 0;

    public static WriteConnection Open(string path, SqliteSettings settings)
    {
        var connection = Connection.Open(path, SqliteOpenMode.ReadWriteCreate, settings.BusyTimeout);
        try
        {
            if (connection.Scalar("PRAGMA page_count") is 0L)
                connection.Execute("PRAGMA auto_vacuum = INCREMENTAL");

            // If WAL is unavailable, SQLite returns the previous mode instead of an error.
            if (connection.Scalar("PRAGMA journal_mode = WAL") is not "wal" and var mode)
            {
                throw new NotSupportedException(
                    $"failed to enable write-ahead logging for {path} (journal mode is {mode}): the file system does "
                        + "not support shared memory."
                );
            }

            connection.Execute(
                $"""
                PRAGMA synchronous = {Connection.FormatNumber((long)settings.Synchronous)};
                PRAGMA wal_autocheckpoint = {Connection.FormatNumber(settings.WalAutocheckpoint)};
                PRAGMA journal_size_limit = {Connection.FormatNumber(WalSizeLimit)};
                """
            );
            connection.Execute($"BEGIN IMMEDIATE; {Schema.Create} COMMIT"); // atomic, even if the process is killed
            WalPreallocator.Preallocate(path, settings.WalAutocheckpoint);
            return new(connection);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Returns a statement that is compiled only on its first use. The caller must not dispose it.</summary>
    public SqliteCommand GetStatement(string sql, params ReadOnlySpan<(string, SqliteType)> parameters) =>
        _statements.GetValueOrDefault(sql) ?? (_statements[sql] = _connection.Prepare(sql, parameters));

    /// <summary>Selects whether the next commits skip the fsync. The log keeps them in order either way.</summary>
    public void SetProvisional(bool isProvisional)
    {
        if (isProvisional == _isProvisional)
            return;
        var level = isProvisional ? Math.Min(_synchronous, (long)Synchronous.Normal) : _synchronous;
        _connection.Execute($"PRAGMA synchronous = {Connection.FormatNumber(level)}");
        _isProvisional = isProvisional;
    }

    public long MaxOrdering() => (long)GetStatement(Schema.MaxOrdering).ExecuteScalar()!;

    public void Begin() => GetStatement("BEGIN IMMEDIATE").ExecuteNonQuery();

    public void Commit() => GetStatement("COMMIT").ExecuteNonQuery();

    public void Checkpoint() => _connection.Checkpoint();

    public void RollBack()
    {
        if (InTransaction)
            _connection.Execute("ROLLBACK");
    }

    /// <summary>
    /// Runs statements in a savepoint, so that a failure rolls back only these and not the whole transaction.
    /// </summary>
    public void RunInSavepoint(Action<WriteConnection> statements)
    {
        GetStatement("SAVEPOINT together").ExecuteNonQuery();
        try
        {
            statements(this);
        }
        catch when (InTransaction)
        {
            _connection.Execute("ROLLBACK TO together; RELEASE together");
            throw;
        }

        GetStatement("RELEASE together").ExecuteNonQuery();
    }

    /// <summary>Inserts rows atomically. A single insert is already atomic and needs no savepoint.</summary>
    public void Insert(List<EventRow> rows)
    {
        if (rows.Count == 1)
            Insert(rows[0]);
        else
            RunInSavepoint(c => rows.ForEach(r => c.Insert(r)));
    }

    private void Insert(EventRow row) =>
        GetStatement(
                Schema.InsertEvent,
                ("$id", SqliteType.Text),
                ("$nr", SqliteType.Integer),
                ("$manifest", SqliteType.Text),
                ("$timestamp", SqliteType.Integer),
                ("$payload", SqliteType.Blob),
                ("$tags", SqliteType.Text),
                ("$serializer", SqliteType.Integer)
            )
            .Bind(
                row.PersistenceId,
                row.SequenceNr,
                row.Payload.Manifest,
                row.Timestamp,
                row.Payload.Bytes,
                FormatTags(row.Tags),
                row.Payload.SerializerId
            )
            .ExecuteNonQuery();

    private static string? FormatTags(IImmutableSet<string>? tags) =>
        tags is { Count: > 0 } ? $";{string.Join(';', tags)};" : null;

    public void DeleteEvents(string persistenceId, long toSequenceNr) =>
        RunInSavepoint(_ =>
        {
            GetStatement(Schema.RecordDeleted, ("$id", SqliteType.Text), ("$to", SqliteType.Integer))
                .Bind(persistenceId, toSequenceNr)
                .ExecuteNonQuery();
            GetStatement(Schema.DeleteEvents, ("$id", SqliteType.Text), ("$to", SqliteType.Integer))
                .Bind(persistenceId, toSequenceNr)
                .ExecuteNonQuery();
        });

    /// <returns>The number of deleted events.</returns>
    public int Compact(CompactionStep step)
    {
        var deleted = 0;
        RunInSavepoint(_ =>
        {
            if (step.Marker is { } row)
            {
                var payload = new SerializedPayload(row.SerializerId, row.Manifest, row.Payload);
                Insert(new EventRow(row.PersistenceId, row.SequenceNr, row.Timestamp, payload, Tags: null));
            }

            deleted = CompactionTables.Apply(_connection, step);
        });
        return deleted;
    }

    /// <returns>Whether free pages remain.</returns>
    public bool ReleaseFreePages(int max)
    {
        _connection.Execute($"PRAGMA incremental_vacuum({Connection.FormatNumber(max)})");
        _connection.Execute("PRAGMA wal_checkpoint(PASSIVE)"); // only a checkpoint truncates the file
        return _connection.Scalar("PRAGMA freelist_count") is not 0L;
    }

    /// <summary>Rewrites the file atomically and in place, which preserves its inode, backup ID and row IDs.</summary>
    /// <param name="tempDirectory">Holds the temporary copy. SQLite's default may be read-only or in memory.</param>
    public void Rebuild(string tempDirectory)
    {
        var quoted = tempDirectory.Replace("'", "''", StringComparison.Ordinal);
        var busyTimeout = Connection.FormatNumber((long)_connection.Scalar("PRAGMA busy_timeout")!);
        try
        {
            _connection.Execute($"PRAGMA temp_store = FILE; PRAGMA temp_store_directory = '{quoted}'");
            _connection.Execute("PRAGMA auto_vacuum = INCREMENTAL");
            _connection.Execute("VACUUM");

            // Do not keep writes waiting for a reader. A later checkpoint then truncates the file.
            _connection.Execute("PRAGMA busy_timeout = 0");
            Checkpoint();
        }
        finally
        {
            _connection.Execute($"PRAGMA busy_timeout = {busyTimeout}");
            _connection.Execute("PRAGMA temp_store_directory = ''; PRAGMA temp_store = MEMORY");
        }
    }

    public void Save(SnapshotRow row) =>
        GetStatement(
                Schema.SaveSnapshot,
                ("$id", SqliteType.Text),
                ("$nr", SqliteType.Integer),
                ("$at", SqliteType.Integer),
                ("$manifest", SqliteType.Text),
                ("$payload", SqliteType.Blob),
                ("$serializer", SqliteType.Integer)
            )
            .Bind(
                row.PersistenceId,
                row.SequenceNr,
                row.CreatedAt,
                row.Payload.Manifest,
                row.Payload.Bytes,
                row.Payload.SerializerId
            )
            .ExecuteNonQuery();

    public void Delete(SnapshotRange range) =>
        GetStatement(Schema.DeleteSnapshots, ReadConnection.SnapshotParameters)
            .Bind(range.PersistenceId, range.FromNr, range.ToNr, range.FromAt, range.ToAt)
            .ExecuteNonQuery();

    /// <summary>Tests that the disk is writable by filling a scratch table with more than a typical write.</summary>
    public void WriteProbe()
    {
        RemoveProbe();
        _connection.Execute("CREATE TABLE write_probe AS SELECT zeroblob(65536) AS filler");
    }

    /// <summary>Rewrites the file's first page unchanged, which is the smallest write that needs an fsync.</summary>
    public void TouchHeader() =>
        _connection.Execute($"PRAGMA user_version = {Connection.FormatNumber((long)Scalar("PRAGMA user_version")!)}");

    public void RemoveProbe() => _connection.Execute("DROP TABLE IF EXISTS write_probe");

    /// <summary>Runs arbitrary SQL, for tests that inject faults or read settings.</summary>
    public object? Scalar(string sql) => _connection.Scalar(sql);

    public void Dispose() => _connection.Dispose();
}
