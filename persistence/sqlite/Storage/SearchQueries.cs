using Microsoft.Data.Sqlite;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// Searches that scan the event table inside SQLite. They have no index, because one would slow down every write.
/// </summary>
internal static class SearchQueries
{
    private const string ByPayload = $"""
        SELECT {Schema.RowColumns} FROM event_journal NOT INDEXED
        WHERE ordering > $after AND ordering <= $last AND persistence_id BETWEEN $prefix AND $prefix || char(127)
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

    /// <param name="step">The number of positions to scan between checks for cancellation.</param>
    public static IEnumerable<JournalRow> Scan(
        SqliteConnection connection,
        RowFilter filter,
        long end,
        int step,
        CancellationToken cancellationToken
    )
    {
        using var command = connection.CreateCommand();
        List<string> conditions = [$"timestamp BETWEEN {Add(filter.FromTicks)} AND {Add(filter.ToTicks)}"];
        if (filter.Manifests.Count > 0)
            conditions.Add($"manifest IN ({string.Join(", ", filter.Manifests.Select(Add))})");
        var alternatives = filter
            .AnyOf.Select(bytes => $"instr(payload, {Add(bytes)})")
            .Concat(filter.OrIds.Select(id => $"persistence_id = {Add(id)}"));
        if (filter.AnyOf.Count > 0)
            conditions.Add($"({string.Join(" OR ", alternatives)})");
        if (filter.Streams is { } streams)
        {
            conditions.Add(StreamTables.InStreams);
            command.Parameters.AddWithValue("$id", streams.Id);
            command.Parameters.AddWithValue("$prefix", streams.Prefix);
        }

        command.CommandText = $"""
            SELECT {Schema.RowColumns} FROM event_journal NOT INDEXED
            WHERE ordering > $after AND ordering <= $after + {Add(step)} AND {string.Join(" AND ", conditions)}
                AND is_deleted = 0
            ORDER BY ordering
            """;
        var position = command.Parameters.Add("$after", SqliteType.Integer);
        for (var after = filter.After; after < end; after += step)
        {
            cancellationToken.ThrowIfCancellationRequested();
            position.Value = after;
            using var rows = command.ExecuteReader();
            while (rows.Read())
            {
                var timestamp = rows.GetInt64(3);
                yield return timestamp > filter.DetailsToTicks ? new(rows.GetInt64(0), "", 0, timestamp, "", 0, [])
                : timestamp < filter.DetailsFromTicks
                    ? new(rows.GetInt64(0), rows.GetString(1), 0, timestamp, rows.GetString(4), 0, [])
                : ReadConnection.ReadRow(rows);
            }
        }

        string Add(object value) =>
            command.Parameters.AddWithValue($"$p{command.Parameters.Count}", value).ParameterName;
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
