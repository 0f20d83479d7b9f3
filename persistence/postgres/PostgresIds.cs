using IpvlanActors.Postgres.Storage;

namespace IpvlanActors.Postgres;

/// <summary>Lists the persistence IDs in a database.</summary>
public static class PostgresIds
{
    /// <summary>
    /// Selects the type of each persistence ID's last event. Costs two index lookups per ID, regardless of event count.
    /// </summary>
    private const string LastEventsSql = """
        WITH RECURSIVE ids (id) AS (
            (SELECT MIN(persistence_id) FROM journal)
            UNION ALL
            SELECT (SELECT MIN(persistence_id) FROM journal WHERE persistence_id > id) FROM ids WHERE id IS NOT NULL)
        SELECT id, (SELECT COALESCE(manifest, '') FROM journal WHERE persistence_id = id ORDER BY sequence_number DESC LIMIT 1)
        FROM ids WHERE id IS NOT NULL
        """;

    /// <returns>Each persistence ID with the type name of its last event.</returns>
    public static async Task<IReadOnlyList<(string Id, string Last)>> GetLastEvents(string connectionString)
    {
        await using var source = Database.CreateDataSource(connectionString);
        await using var command = source.CreateCommand(LastEventsSql);
        await using var rows = await command.ExecuteReaderAsync();
        var ids = new List<(string, string)>();
        while (await rows.ReadAsync())
            ids.Add((rows.GetString(0), rows.GetString(1)));
        return ids;
    }
}
