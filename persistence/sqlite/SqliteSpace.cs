using IpvlanActors.Sqlite.Storage;

namespace IpvlanActors.Sqlite;

/// <summary>The size of a database, without its write-ahead log.</summary>
/// <param name="FreeBytes">The part that holds no data. SQLite reuses it before it grows the file.</param>
/// <param name="IsIncremental">Whether free pages can be released without rebuilding the file.</param>
public sealed record SqliteSpace(long Bytes, long FreeBytes, bool IsIncremental)
{
    private const int PagesPerStep = 128;

    public static Task<SqliteSpace> Measure(SqliteDatabase database) => database.File.Read(c => c.MeasureSpace());

    /// <summary>
    /// Returns free pages to the file system in short transactions. A file that does not support this is rebuilt once,
    /// which blocks writes. That happens only if a quarter of it is free and the disk has room for three copies of its
    /// data: a temporary file, the write-ahead log, and a margin for new events.
    /// </summary>
    /// <param name="maxRebuildBytes">The most data that a rebuild may copy.</param>
    public static async Task<SqliteSpace> Reclaim(
        SqliteDatabase database,
        long maxRebuildBytes,
        CancellationToken cancellationToken
    )
    {
        var space = await Measure(database);
        if (space is { IsIncremental: true, FreeBytes: > 0 })
        {
            for (var hasMore = true; hasMore; )
                await Run(c => hasMore = c.ReleaseFreePages(PagesPerStep));
        }
        else if (space.FreeBytes >= space.Bytes / 4)
        {
            var directory = Path.GetDirectoryName(database.Path)!;
            var limit = Math.Min(maxRebuildBytes, new DriveInfo(directory).AvailableFreeSpace / 3);
            if (space.Bytes - space.FreeBytes <= limit)
                await Run(c => c.Rebuild(directory));
        }

        return await Measure(database);

        Task Run(Action<WriteConnection> run) =>
            database.File.Write(new(null, rows: 0, bytes: 0, run, cancellationToken) { IsStandalone = true });
    }
}
