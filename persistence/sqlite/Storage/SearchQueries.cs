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

    private const string InStreams = "(persistence_id = $id OR persistence_id BETWEEN $prefix AND $prefix || '~')";

    /// <summary>Scans the rows after a position.</summary>
    private const string RecentInStreams = $"""
        SELECT {Schema.RowColumns} FROM event_journal NOT INDEXED
        WHERE ordering > $after AND {InStreams} AND is_deleted = 0 ORDER BY ordering LIMIT $max
        """;

    /// <summary>Scans the streams' index entries instead. The plus signs keep SQLite from scanning the rows.</summary>
    private const string AnyInStreams = $"""
        SELECT {Schema.RowColumns} FROM event_journal WHERE ordering IN (
            SELECT ordering FROM event_journal WHERE +ordering > $after AND {InStreams} AND is_deleted = 0
            ORDER BY +ordering LIMIT $max)
        ORDER BY ordering
        """;

    private const string LastInStreams = $"""
        SELECT {Schema.RowColumns} FROM event_journal
        WHERE ordering = (SELECT MAX(+ordering) FROM event_journal WHERE {InStreams} AND is_deleted = 0)
        """;

    /// <param name="isRecent">Whether few rows of any stream follow the position.</param>
    public static List<JournalRow> ReadAfter(
        SqliteConnection connection,
        StreamSet streams,
        long after,
        int max,
        bool isRecent
    )
    {
        using var command = connection.Prepare(
            isRecent ? RecentInStreams : AnyInStreams,
            ("$id", SqliteType.Text),
            ("$prefix", SqliteType.Text),
            ("$after", SqliteType.Integer),
            ("$max", SqliteType.Integer)
        );
        return ReadConnection.ReadRows(command.Bind(streams.Id, streams.Prefix, after, max));
    }

    public static JournalRow? ReadLast(SqliteConnection connection, StreamSet streams)
    {
        using var command = connection.Prepare(LastInStreams, ("$id", SqliteType.Text), ("$prefix", SqliteType.Text));
        return ReadConnection.ReadRows(command.Bind(streams.Id, streams.Prefix)).SingleOrDefault();
    }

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
