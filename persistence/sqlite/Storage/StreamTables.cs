using Microsoft.Data.Sqlite;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>The SQL that changes a <see cref="SqliteStreams"/>, whose snapshots have a table of their own.</summary>
internal static class StreamTables
{
    public const string Create = """
        CREATE TABLE IF NOT EXISTS stream_snapshot (
            persistence_id TEXT PRIMARY KEY, ordering INTEGER NOT NULL, manifest TEXT NOT NULL, payload BLOB NOT NULL);
        CREATE TABLE IF NOT EXISTS stream_marks (snapshots INTEGER, compacted INTEGER, cut INTEGER);
        INSERT INTO stream_marks SELECT 0, 0, 0 WHERE NOT EXISTS (SELECT 1 FROM stream_marks);
        """;

    /// <summary>Selects the rows of a <see cref="StreamSet"/>.</summary>
    public const string InStreams = "(persistence_id = $id OR persistence_id BETWEEN $prefix AND $prefix || '~')";

    /// <summary>SQLite would reuse the position of the newest row, so it becomes a tombstone in no stream.</summary>
    private const string MarkNewestAsReplaced = $"""
        UPDATE event_journal SET persistence_id = 'replaced', sequence_nr = ordering, is_deleted = 1, payload = x''
        WHERE ordering = ({Schema.MaxOrdering})
        """;

    public static bool Exist(SqliteConnection connection) =>
        connection.Scalar("SELECT COUNT(*) FROM sqlite_schema WHERE name = 'stream_marks'") is not 0L;

    public static void SaveSnapshots(
        SqliteConnection connection,
        long position,
        IEnumerable<JournalRow> snapshots,
        IEnumerable<string> ended
    )
    {
        if (!HasRow(connection, position))
            return;
        connection.Execute($"{Create} UPDATE stream_marks SET snapshots = {Connection.FormatNumber(position)}");
        using var delete = connection.Prepare(
            "DELETE FROM stream_snapshot WHERE persistence_id = $id",
            ("$id", SqliteType.Text)
        );
        foreach (var id in ended)
            delete.Bind(id).ExecuteNonQuery();
        using var insert = connection.Prepare(
            "INSERT OR REPLACE INTO stream_snapshot VALUES ($id, $ordering, $manifest, $payload)",
            ("$id", SqliteType.Text),
            ("$ordering", SqliteType.Integer),
            ("$manifest", SqliteType.Text),
            ("$payload", SqliteType.Blob)
        );
        foreach (var row in snapshots)
            insert.Bind(row.PersistenceId, row.Ordering, row.Manifest, row.Payload).ExecuteNonQuery();
    }

    /// <returns>The number of deleted events.</returns>
    public static int Compact(WriteConnection writer, long position, IReadOnlyList<JournalRow> baselines)
    {
        var connection = writer.Sqlite;
        var present = baselines.Where(row => HasRow(connection, row.Ordering)).ToList();
        connection.Execute($"{Create} UPDATE stream_marks SET compacted = {Connection.FormatNumber(position)}");
        if (present.Count > 0)
            AdvanceCut(writer, present.Max(row => row.Ordering));
        return CompactionTables.Replace(connection, present);
    }

    public static void AdvanceCut(WriteConnection writer, long position) =>
        writer
            .GetStatement("UPDATE stream_marks SET cut = MAX(cut, $position)", ("$position", SqliteType.Integer))
            .Bind(position)
            .ExecuteNonQuery();

    /// <summary>Deletes the newest events before a position, so that the remaining ones are a valid history.</summary>
    /// <returns>The position from which to continue, or 0 if no event remains.</returns>
    public static long DeleteNewest(SqliteConnection connection, StreamSet streams, long before, int max)
    {
        const string Selected = $"NOT INDEXED WHERE {InStreams}";
        (string, SqliteType)[] parameters =
        [
            ("$id", SqliteType.Text),
            ("$prefix", SqliteType.Text),
            ("$before", SqliteType.Integer),
            ("$count", SqliteType.Integer),
        ];
        using var find = connection.Prepare(
            $"""
            SELECT ordering FROM event_journal {Selected} AND ordering < $before
            ORDER BY 1 DESC LIMIT 1 OFFSET $count
            """,
            parameters
        );
        var first = (long?)find.Bind(streams.Id, streams.Prefix, before, max - 1).ExecuteScalar() ?? 0;

        using var delete = connection.Prepare(
            $"""
            {MarkNewestAsReplaced} AND {InStreams};
            DELETE FROM event_journal {Selected} AND ordering >= $first AND ordering < $before;
            """,
            [.. parameters[..^1], ("$first", SqliteType.Integer)]
        );
        delete.Bind(streams.Id, streams.Prefix, before, first).ExecuteNonQuery();
        connection.Execute("DELETE FROM stream_snapshot; UPDATE stream_marks SET snapshots = 0");
        if (first == 0)
            connection.Execute("UPDATE stream_marks SET cut = 0");
        return first;
    }

    /// <summary>Returns false if the streams have been replaced since the caller read the row.</summary>
    private static bool HasRow(SqliteConnection connection, long position) =>
        connection.Scalar($"SELECT is_deleted FROM event_journal WHERE ordering = {Connection.FormatNumber(position)}")
            is 0L;
}
