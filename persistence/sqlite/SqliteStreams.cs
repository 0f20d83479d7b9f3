using IpvlanActors.Sqlite.Storage;

namespace IpvlanActors.Sqlite;

/// <summary>
/// Streams that are snapshotted, compacted and copied together, apart from the rest of the journal. A file can have one
/// such set. A write has no effect if the streams have been replaced since its rows were read.
/// </summary>
public sealed class SqliteStreams(SqliteDatabase database, StreamSet streams)
{
    /// <summary>Runs a function on a reader thread, in one transaction.</summary>
    public Task<T> Read<T>(Func<StreamView, T> read) =>
        database.File.Read(reader =>
        {
            reader.Sqlite.Execute("BEGIN");
            try
            {
                return read(new(reader, streams));
            }
            finally
            {
                reader.Sqlite.Execute("ROLLBACK");
            }
        });

    /// <param name="position">The last event that the snapshots include.</param>
    /// <param name="ended">The streams that no longer need a snapshot.</param>
    public Task SaveSnapshots(long position, IReadOnlyList<JournalRow> snapshots, IReadOnlyList<string> ended) =>
        Write(snapshots, c => StreamTables.SaveSnapshots(c.Sqlite, position, snapshots, ended));

    /// <summary>Stores each baseline in place of its stream's events up to its own sequence number.</summary>
    /// <param name="position">The position after which compaction continues.</param>
    /// <returns>The number of deleted events.</returns>
    public async Task<int> Compact(long position, IReadOnlyList<JournalRow> baselines)
    {
        var deleted = 0;
        await Write(baselines, c => deleted = StreamTables.Compact(c, position, baselines));
        return deleted;
    }

    private Task Write(IReadOnlyList<JournalRow> rows, Action<WriteConnection> write) =>
        database.File.Write(
            new(
                null,
                rows: 1,
                rows.Sum(r => (long)r.Payload.Length),
                c => c.RunInSavepoint(write),
                CancellationToken.None
            )
        );
}
