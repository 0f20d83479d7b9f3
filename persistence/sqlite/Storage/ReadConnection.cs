using IpvlanActors.Rows;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>A read-only connection and its prepared statements. Used by one reader thread only.</summary>
internal sealed class ReadConnection(SqliteConnection connection) : IDisposable
{
    private SqliteCommand? _highest;
    private SqliteCommand? _replay;
    private SqliteCommand? _loadSnapshot;
    private SqliteCommand? _after;
    private SqliteCommand? _of;
    private SqliteCommand? _maxOrdering;

    public static (string Name, SqliteType Type)[] SnapshotParameters { get; } =
    [
        ("$id", SqliteType.Text),
        ("$fromNr", SqliteType.Integer),
        ("$toNr", SqliteType.Integer),
        ("$fromAt", SqliteType.Integer),
        ("$toAt", SqliteType.Integer),
    ];

    public static ReadConnection Open(string path, SqliteSettings settings) =>
        new(Connection.Open(path, SqliteOpenMode.ReadOnly, settings.BusyTimeout));

    public long HighestSequenceNr(string persistenceId)
    {
        _highest ??= connection.Prepare(Schema.Highest, ("$id", SqliteType.Text));
        return (long)_highest.With(persistenceId).ExecuteScalar()!;
    }

    public void Replay(EventRange range, Action<EventRow> each, CancellationToken abandoned)
    {
        _replay ??= connection.Prepare(
            Schema.Replay,
            ("$id", SqliteType.Text),
            ("$from", SqliteType.Integer),
            ("$to", SqliteType.Integer),
            ("$max", SqliteType.Integer)
        );
        using var rows = _replay.With(range.PersistenceId, range.From, range.To, range.Max).ExecuteReader();
        while (rows.Read())
        {
            abandoned.ThrowIfCancellationRequested();
            each(new(range.PersistenceId, rows.GetInt64(0), rows.GetInt64(1), Payload(rows), Tags: null));
        }
    }

    /// <summary>Reads the events of all IDs in write order.</summary>
    public List<JournalRow> After(long ordering, int max)
    {
        _after ??= connection.Prepare(Schema.ReadAfter, ("$after", SqliteType.Integer), ("$max", SqliteType.Integer));
        return Journal(_after.With(ordering, max));
    }

    public List<JournalRow> Of(string persistenceId, long fromSequenceNr, int max)
    {
        _of ??= connection.Prepare(
            Schema.ReadOf,
            ("$id", SqliteType.Text),
            ("$from", SqliteType.Integer),
            ("$max", SqliteType.Integer)
        );
        return Journal(_of.With(persistenceId, fromSequenceNr, max));
    }

    public List<string> Ids(string beginning)
    {
        using var command = connection.Prepare(Schema.Ids, ("$beginning", SqliteType.Text));
        using var rows = command.With(beginning).ExecuteReader();
        var ids = new List<string>();
        while (rows.Read() && rows.GetString(0).StartsWith(beginning, StringComparison.Ordinal))
            ids.Add(rows.GetString(0));
        return ids;
    }

    public long MaxOrdering()
    {
        _maxOrdering ??= connection.Prepare(Schema.MaxOrdering);
        return (long)_maxOrdering.ExecuteScalar()!;
    }

    public SnapshotRow? LoadSnapshot(SnapshotRange range)
    {
        _loadSnapshot ??= connection.Prepare(Schema.LoadSnapshot, SnapshotParameters);
        using var rows = _loadSnapshot
            .With(range.PersistenceId, range.FromNr, range.ToNr, range.FromAt, range.ToAt)
            .ExecuteReader();
        return rows.Read() ? new(range.PersistenceId, rows.GetInt64(0), rows.GetInt64(1), Payload(rows)) : null;
    }

    public void Dispose() => connection.Dispose();

    /// <summary>Reads the rows of a query with the columns of <see cref="Schema.ReadAfter"/>.</summary>
    public static List<JournalRow> Journal(SqliteCommand command)
    {
        using var rows = command.ExecuteReader();
        var all = new List<JournalRow>();
        while (rows.Read())
        {
            all.Add(
                new(
                    rows.GetInt64(0),
                    rows.GetString(1),
                    rows.GetInt64(2),
                    rows.GetInt64(3),
                    rows.IsDBNull(4) ? "" : rows.GetString(4),
                    rows.IsDBNull(5) ? 0 : rows.GetInt32(5),
                    rows.GetFieldValue<byte[]>(6)
                )
            );
        }

        return all;
    }

    /// <summary>
    /// Reads the payload from columns 2 to 4. Old Akka.Persistence.Sqlite rows may lack a serializer ID.
    /// </summary>
    private static SerializedPayload Payload(SqliteDataReader rows) =>
        new(
            rows.IsDBNull(4)
                ? throw new InvalidDataException(
                    "The row has no serializer_id. It uses a legacy format that is no longer supported."
                )
                : rows.GetInt32(4),
            rows.IsDBNull(2) ? "" : rows.GetString(2),
            rows.GetFieldValue<byte[]>(3)
        );
}
