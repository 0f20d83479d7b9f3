using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;
using IpvlanActors.Sqlite.Storage;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Raft;

/// <summary>One atomic change to the stored log.</summary>
/// <param name="State">The new content of raft_state, or null to delete the log.</param>
internal sealed record LogChange(Wire.State? State)
{
    /// <summary>The index of the first of <see cref="Entries"/>, from which they replace the stored ones.</summary>
    public long From { get; init; } = long.MaxValue;

    public IReadOnlyList<Wire.Entry> Entries { get; init; } = [];

    /// <summary>Events to append to the journal.</summary>
    public IReadOnlyList<Wire.Event> Events { get; init; } = [];

    /// <summary>Whether the journal may already have some of <see cref="Events"/>, from a transfer.</summary>
    public bool SkipsKnownEvents { get; init; }

    /// <summary>A change to the registry's streams from <see cref="StreamEdits"/>, or null.</summary>
    public Action<WriteConnection>? Edit { get; init; }
}

/// <summary>
/// Keeps the log in the host's journal file, so that one transaction can move an entry into the journal. Entries have
/// a table of their own, because uncommitted ones can be replaced and the journal never reuses a sequence number.
/// </summary>
internal sealed class LogStore(SqliteDatabase database)
{
    private const string Create = """
        DROP TABLE IF EXISTS raft_state;
        DROP TABLE IF EXISTS raft_log;
        CREATE TABLE raft_state (revision INTEGER NOT NULL, state BLOB NOT NULL);
        CREATE TABLE raft_log (position INTEGER PRIMARY KEY, entry BLOB NOT NULL);
        INSERT INTO raft_state VALUES (0, x'');
        """;

    /// <summary>Files of journal formats 5 and 6 have a trigger that can abort a step of 1.</summary>
    private const int RevisionStep = 2;

    /// <summary>The number of the last queued write. Each write checks that the previous one was stored.</summary>
    private long _revision;

    public SqliteStreams Streams { get; } = new(database, RegistryStreams.All);

    /// <summary>Returns the stored log after all earlier writes, or null if there is none.</summary>
    public async Task<(Wire.State State, List<Wire.Entry> Entries)?> Load()
    {
        await database.WhenReady();
        if (!await Streams.Read(view => Exists(view.Sqlite, "raft_state")))
            return null;
        if (!await Streams.Read(view => StreamTables.Exist(view.Sqlite)))
            await Write(writer => writer.Sqlite.Execute(StreamTables.Create));
        return await Streams.Read(view =>
        {
            _revision = (long)view.Sqlite.Scalar("SELECT revision FROM raft_state")!;
            using var command = view.Sqlite.Prepare("SELECT entry FROM raft_log ORDER BY position");
            using var rows = command.ExecuteReader();
            var entries = new List<Wire.Entry>();
            while (rows.Read())
                entries.Add(Wire.Entry.Parser.ParseFrom(rows.GetFieldValue<byte[]>(0)));
            return (ReadState(view), entries);
        });
    }

    public static Wire.State ReadState(StreamView view) =>
        Wire.State.Parser.ParseFrom((byte[])view.Sqlite.Scalar("SELECT state FROM raft_state")!);

    /// <summary>Queues a change. The caller must not call this concurrently.</summary>
    /// <param name="isNew">Whether to discard the stored log first.</param>
    public Task Write(LogChange change, bool isNew = false)
    {
        var (state, revision) = (change.State?.ToByteArray(), _revision = (isNew ? 0 : _revision) + RevisionStep);
        var trimmed = change.State?.Base.Index ?? 0;
        return Write(Store);

        void Store(WriteConnection writer)
        {
            var connection = writer.Sqlite;
            if (isNew)
                connection.Execute(Create + StreamTables.Create);
            if (change.SkipsKnownEvents)
                StreamEdits.Extend(writer, change.Events);
            else if (change.Events.Count > 0)
                writer.Insert([.. change.Events.Select(Mapping.ToRow)]);
            change.Edit?.Invoke(writer);
            if (state is null)
            {
                connection.Execute("DROP TABLE IF EXISTS raft_state; DROP TABLE IF EXISTS raft_log");
                return;
            }

            var update = writer.GetStatement(
                "UPDATE raft_state SET revision = $revision, state = $state WHERE revision = $previous",
                ("$revision", SqliteType.Integer),
                ("$state", SqliteType.Blob),
                ("$previous", SqliteType.Integer)
            );
            if (update.Bind(revision, state, revision - RevisionStep).ExecuteNonQuery() != 1)
                throw new InvalidOperationException("an earlier write to the replicated log failed");
            StoreEntries(writer, change, trimmed);
        }
    }

    private static void StoreEntries(WriteConnection writer, LogChange change, long trimmed)
    {
        var delete = writer.GetStatement(
            "DELETE FROM raft_log WHERE position <= $trimmed OR position >= $from",
            ("$trimmed", SqliteType.Integer),
            ("$from", SqliteType.Integer)
        );
        delete.Bind(trimmed, change.From).ExecuteNonQuery();
        var insert = writer.GetStatement(
            "INSERT INTO raft_log VALUES ($position, $entry)",
            ("$position", SqliteType.Integer),
            ("$entry", SqliteType.Blob)
        );
        foreach (var (offset, entry) in change.Entries.Index())
            insert.Bind(change.From + offset, entry.ToByteArray()).ExecuteNonQuery();
    }

    private static bool Exists(SqliteConnection connection, string name) =>
        connection.Scalar($"SELECT COUNT(*) FROM sqlite_schema WHERE name = '{name}'") is not 0L;

    private Task Write(Action<WriteConnection> write) =>
        database.File.Write(new(null, rows: 1, bytes: 0, c => c.RunInSavepoint(write), CancellationToken.None));
}
