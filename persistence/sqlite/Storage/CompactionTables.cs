using Microsoft.Data.Sqlite;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>The SQL for compaction. Its tables exist only in a file that has been compacted.</summary>
internal static class CompactionTables
{
    public const string Exist = "SELECT COUNT(*) FROM sqlite_schema WHERE name = 'journal_cut'";
    public const string ReadCut = $"SELECT {Schema.RowColumns} FROM journal_cut";
    public const string CountTombstones = "SELECT COUNT(*) FROM journal_tombstone WHERE id = $id";

    private const string Create = $"""
        CREATE TABLE IF NOT EXISTS journal_cut ({Schema.RowColumns});
        CREATE TABLE IF NOT EXISTS journal_tombstone (id BLOB PRIMARY KEY) WITHOUT ROWID;
        """;

    /// <returns>The number of deleted events.</returns>
    public static int Apply(SqliteConnection connection, CompactionStep step)
    {
        connection.Execute(Create);
        connection.Execute(
            $"""
            DELETE FROM journal_cut;
            INSERT INTO journal_cut
            SELECT {Schema.RowColumns} FROM event_journal WHERE ordering = {Connection.FormatNumber(step.Cut)};
            """
        );
        WriteTombstones(connection, step);
        using var delete = PrepareDelete(connection);
        using var deleteRow = connection.Prepare(
            "DELETE FROM event_journal WHERE ordering = $ordering",
            ("$ordering", SqliteType.Integer)
        );
        return step.EndedStreams.Sum(id => delete.Bind(id, long.MaxValue).ExecuteNonQuery())
            + step.Superseded.Sum(ordering => deleteRow.Bind(ordering).ExecuteNonQuery())
            + Replace(connection, step.Baselines);
    }

    /// <summary>Stores each baseline in place of its stream's events up to its own sequence number.</summary>
    /// <returns>The number of deleted events.</returns>
    public static int Replace(SqliteConnection connection, IEnumerable<JournalRow> baselines)
    {
        using var replace = connection.Prepare(
            "UPDATE event_journal SET manifest = $manifest, payload = $payload WHERE ordering = $ordering",
            ("$manifest", SqliteType.Text),
            ("$payload", SqliteType.Blob),
            ("$ordering", SqliteType.Integer)
        );
        using var delete = PrepareDelete(connection);
        var deleted = 0;
        foreach (var row in baselines)
        {
            deleted += delete.Bind(row.PersistenceId, row.SequenceNr).ExecuteNonQuery();
            replace.Bind(row.Manifest, row.Payload, row.Ordering).ExecuteNonQuery();
        }

        return deleted;
    }

    private static SqliteCommand PrepareDelete(SqliteConnection connection) =>
        connection.Prepare(
            "DELETE FROM event_journal WHERE persistence_id = $id AND sequence_nr < $nr",
            ("$id", SqliteType.Text),
            ("$nr", SqliteType.Integer)
        );

    private static void WriteTombstones(SqliteConnection connection, CompactionStep step)
    {
        if (step.ClearsTombstones)
            connection.Execute("DELETE FROM journal_tombstone");
        using var insert = connection.Prepare(
            "INSERT OR IGNORE INTO journal_tombstone VALUES ($id)",
            ("$id", SqliteType.Blob)
        );
        foreach (var key in step.Tombstones)
            insert.Bind(key).ExecuteNonQuery();
    }
}
