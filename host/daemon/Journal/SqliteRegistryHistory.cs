using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Reads the registry's events from the host's journal file.</summary>
internal sealed class SqliteRegistryHistory(string path) : IRegistryHistory
{
    private readonly SqliteDatabase _database = SqliteDatabase.Open(path);

    private SqliteStreams Streams => new(_database, RegistryStreams.All);

    public Task<long> GetEnd() => _database.MaxOrdering();

    public async Task<JournalChange?> FindLast() =>
        await Streams.Read(view => view.ReadLast()) is { } row ? Convert(row) : null;

    /// <summary>Compaction keeps some events before its cut. Continuing from one would skip the deleted ones.</summary>
    public async Task<JournalChange?> Find(string persistenceId, long sequenceNr) =>
        await Streams.Read(view =>
            view.Find(persistenceId, sequenceNr) is { } kept && kept.Ordering >= view.ReadMarks().Cut ? kept : null
        )
            is { } row
            ? Convert(row)
            : null;

    /// <exception cref="IOException">A compaction has passed the position since the caller found it.</exception>
    public async Task<IReadOnlyList<JournalChange>> ReadAfter(long position, int max)
    {
        var rows = await Streams.Read(view =>
            view.ReadMarks().Cut is var cut && (position == 0 || position >= cut)
                ? view.ReadAfter(Math.Max(position, cut), max)
                : throw new IOException("the events after a subscriber's cursor have just been compacted")
        );
        return rows.ConvertAll(Convert);
    }

    public void Dispose() => _database.Dispose();

    public static JournalChange Convert(JournalRow row) => HostHistory.ConvertEntry(JournalReader.Read(row));
}
