using IpvlanActors.Domain.Deciding;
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

    /// <summary>Events that replace all of the registry's streams, or null.</summary>
    public IReadOnlyList<Wire.Event>? Copy { get; init; }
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

    private const string IsRegistryStream =
        $"(persistence_id = '{PersistenceIds.Registry}' OR persistence_id GLOB '{PersistenceIds.Networks}*')";

    /// <summary>The number of the last queued write. Each write checks that the previous one was stored.</summary>
    private long _revision;

    /// <summary>Returns the stored log after all earlier writes, or null if there is none.</summary>
    public async Task<(Wire.State State, List<Wire.Entry> Entries)?> Load()
    {
        await database.WhenReady();
        return await Read<(Wire.State, List<Wire.Entry>)?>(connection =>
        {
            if (connection.Scalar("SELECT COUNT(*) FROM sqlite_schema WHERE name = 'raft_state'") is 0L)
                return null;
            _revision = (long)connection.Scalar("SELECT revision FROM raft_state")!;
            using var command = connection.Prepare("SELECT entry FROM raft_log ORDER BY position");
            using var rows = command.ExecuteReader();
            var entries = new List<Wire.Entry>();
            while (rows.Read())
                entries.Add(Wire.Entry.Parser.ParseFrom(rows.GetFieldValue<byte[]>(0)));
            return (ReadState(connection), entries);
        });
    }

    /// <summary>Returns the registry's streams, and the index of the last entry that they include.</summary>
    public Task<(long Index, List<Wire.Event> Events)> Export() =>
        Read(connection => (ReadState(connection).Applied, ReadEvents(connection)));

    /// <summary>Queues a change. The caller must not call this concurrently.</summary>
    /// <param name="isNew">Whether to discard the stored log first.</param>
    public Task Write(LogChange change, bool isNew = false)
    {
        var (state, revision) = (change.State?.ToByteArray(), _revision = isNew ? 1 : _revision + 1);
        var trimmed = change.State?.Base.Index ?? 0;
        return database.File.Write(new(null, rows: 1, bytes: 0, c => c.RunInSavepoint(Store), CancellationToken.None));

        void Store(WriteConnection writer)
        {
            var connection = writer.Sqlite;
            if (isNew)
                connection.Execute(Create);
            if (change.Copy is { } copy)
                ReplaceStreams(writer, copy);
            if (change.Events.Count > 0)
                writer.Insert([.. change.Events.Select(Mapping.ToRow)]);
            if (state is null)
            {
                connection.Execute("DROP TABLE IF EXISTS raft_state; DROP TABLE IF EXISTS raft_log");
                return;
            }

            var update = writer.GetStatement(
                "UPDATE raft_state SET revision = $revision, state = $state WHERE revision = $revision - 1",
                ("$revision", SqliteType.Integer),
                ("$state", SqliteType.Blob)
            );
            if (update.Bind(revision, state).ExecuteNonQuery() != 1)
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

    /// <summary>Keeps each stream that the copy only extends, so that its followers see no event twice.</summary>
    private static void ReplaceStreams(WriteConnection writer, IReadOnlyList<Wire.Event> copy)
    {
        var (streams, kept) = (copy.ToLookup(e => e.PersistenceId), new Dictionary<string, long>());

        // SQLite would reuse the position of the newest row, so that row becomes a tombstone in no stream.
        using var delete = writer.Sqlite.Prepare(
            """
            UPDATE event_journal SET persistence_id = 'replaced', sequence_nr = ordering, is_deleted = 1, payload = x''
            WHERE persistence_id = $id AND ordering = (SELECT MAX(ordering) FROM event_journal);
            DELETE FROM event_journal WHERE persistence_id = $id;
            """,
            ("$id", SqliteType.Text)
        );
        foreach (var stream in ReadEvents(writer.Sqlite).GroupBy(e => e.PersistenceId))
        {
            if (stream.SequenceEqual(streams[stream.Key].Take(stream.Count())))
                kept[stream.Key] = stream.Last().SequenceNr;
            else
                delete.Bind(stream.Key).ExecuteNonQuery();
        }

        writer.Insert([
            .. copy.Where(e => e.SequenceNr > kept.GetValueOrDefault(e.PersistenceId)).Select(Mapping.ToRow),
        ]);
    }

    private static Wire.State ReadState(SqliteConnection connection) =>
        Wire.State.Parser.ParseFrom((byte[])connection.Scalar("SELECT state FROM raft_state")!);

    /// <summary>Reads the registry's streams in the order in which they were written.</summary>
    private static List<Wire.Event> ReadEvents(SqliteConnection connection)
    {
        using var command = connection.Prepare(
            $"SELECT {Schema.RowColumns} FROM event_journal WHERE {IsRegistryStream} AND is_deleted = 0 ORDER BY 1"
        );
        return ReadConnection
            .ReadRows(command)
            .ConvertAll(row => new Wire.Event
            {
                PersistenceId = row.PersistenceId,
                SequenceNr = row.SequenceNr,
                Timestamp = row.Timestamp,
                SerializerId = row.SerializerId,
                Manifest = row.Manifest,
                Payload = ByteString.CopyFrom(row.Payload),
            });
    }

    /// <summary>Reads in one transaction.</summary>
    private Task<T> Read<T>(Func<SqliteConnection, T> read) =>
        database.File.Read(_ =>
        {
            using var connection = SqliteJournalFile.Open(database.Path);
            connection.Execute("BEGIN");
            return read(connection);
        });
}
