using Microsoft.Data.Sqlite;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// Searches that scan the event table inside SQLite. They have no index, because one would slow down every write.
/// </summary>
internal static class SearchQueries
{
    private const string ByPayload = $"""
        SELECT {Schema.RowColumns} FROM event_journal
        WHERE ordering > $after AND ordering <= $last AND instr(persistence_id, $prefix) = 1
            AND iif($fold, instr(CAST(lower(payload) AS BLOB), CAST(lower($bytes) AS BLOB)), instr(payload, $bytes))
        ORDER BY ordering DESC
        """;

    private const string ByWriteTime = $"""
        SELECT IFNULL(
            (SELECT MIN(ordering) FROM event_journal WHERE ordering > $after AND timestamp BETWEEN $from AND $to),
            ({Schema.MaxOrdering}))
        """;

    public static List<JournalRow> FindRows(SqliteConnection connection, PayloadSearch search, long after, long last)
    {
        using var command = connection.Prepare(
            ByPayload,
            ("$after", SqliteType.Integer),
            ("$last", SqliteType.Integer),
            ("$prefix", SqliteType.Text),
            ("$fold", SqliteType.Integer),
            ("$bytes", SqliteType.Blob)
        );
        return ReadConnection.ReadRows(command.Bind(after, last, search.IdPrefix, search.IgnoresCase, search.Bytes));
    }

    public static long FindPosition(SqliteConnection connection, long after, long fromTicks, long toTicks)
    {
        using var command = connection.Prepare(
            ByWriteTime,
            ("$after", SqliteType.Integer),
            ("$from", SqliteType.Integer),
            ("$to", SqliteType.Integer)
        );
        return (long)command.Bind(after, fromTicks, toTicks).ExecuteScalar()!;
    }
}
