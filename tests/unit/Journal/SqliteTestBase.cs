using System.Text;
using IpvlanActors.Rows;
using IpvlanActors.Sqlite;
using IpvlanActors.Sqlite.Storage;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

/// <summary>Provides a temporary directory with a database file, and helpers to populate it.</summary>
public abstract class SqliteTestBase : IAsyncLifetime
{
    protected string Folder { get; } = Directory.CreateTempSubdirectory("ipvlan-sqlite-").FullName;

    protected string Database => Path.Combine(Folder, "journal.db");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await SqliteDatabase.WhenClosed(Database).WaitAsync(TimeSpan.FromSeconds(20));
        Directory.Delete(Folder, recursive: true);
    }

    internal static WriteJob Events(
        string id,
        long from,
        long to,
        int size = 10,
        CancellationToken cancellationToken = default
    )
    {
        var rows = new List<EventRow>();
        for (var nr = from; nr <= to; nr++)
        {
            rows.Add(
                new(
                    id,
                    nr,
                    Timestamp: 1_000 + nr,
                    new(9901, "N1", Encoding.UTF8.GetBytes($"{id} {nr}".PadRight(size))),
                    Tags: null
                )
            );
        }

        return new(id, rows.Count, rows.Sum(r => (long)r.Payload.Bytes.Length), c => c.Insert(rows), cancellationToken);
    }

    internal static Task Write(SqliteDatabase database, string id, long from, long to, int size = 10) =>
        database.File.Write(Events(id, from, to, size));

    internal static Task Delete(SqliteDatabase database, string id, long to) =>
        database.File.Write(new(id, 1, 0, c => c.DeleteEvents(id, to), CancellationToken.None));

    /// <summary>
    /// Blocks the writer while the jobs are queued and <paramref name="whileBlocked"/> runs, so that the jobs are
    /// committed as one group.
    /// </summary>
    internal static async Task<Task[]> WriteAsGroup(
        SqliteDatabase database,
        Func<IEnumerable<WriteJob>> jobs,
        Func<Task>? whileBlocked = null
    )
    {
        using var busy = new ManualResetEventSlim();
        using var free = new ManualResetEventSlim();
        var first = database.File.Write(new(null, 1, 0, _ => BlockWriter(busy, free), CancellationToken.None));
        busy.Wait(TimeSpan.FromSeconds(20));
        var writes = jobs().Select(database.File.Write).ToArray();
        if (whileBlocked is not null)
            await whileBlocked().WaitAsync(TimeSpan.FromSeconds(15));
        free.Set();
        await first;
        return writes;
    }

    private static void BlockWriter(ManualResetEventSlim busy, ManualResetEventSlim free)
    {
        busy.Set();
        free.Wait(TimeSpan.FromSeconds(20));
    }
}
