using IpvlanActors.Domain.History;
using IpvlanActors.Journal;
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

    public async Task<Cursor> GetCut() =>
        await Streams.Read(view =>
            view.ReadCut() is { } row
                ? HostHistory.CreateCursor(row) with
                {
                    Ordering = view.ReadMarks().Cut,
                }
                : Cursor.Beginning
        );

    /// <summary>Compaction keeps some events before its cut. Continuing from one would skip the deleted ones.</summary>
    public async Task<JournalChange?> Find(string persistenceId, long sequenceNr, long cut = 0) =>
        await Streams.Read(view =>
            view.Find(persistenceId, sequenceNr) is { } kept && kept.Ordering >= GetStart(view, cut) ? kept : null
        )
            is { } row
            ? Convert(row)
            : null;

    /// <exception cref="IOException">A compaction has passed the position since the caller found it.</exception>
    public async Task<IReadOnlyList<JournalChange>> ReadAfter(long position, int max, long cut = 0)
    {
        var rows = await Streams.Read(view =>
            GetStart(view, cut) is var start && (position >= start || (position == 0 && cut == 0))
                ? view.ReadAfter(Math.Max(position, start), max)
                : throw new IOException("the events after a subscriber's cursor have just been compacted")
        );
        return rows.ConvertAll(Convert);
    }

    public Task<PastRegistry> ReadState(DateTimeOffset at, CancellationToken cancellationToken) =>
        HostHistory.RunScan(() => PastStateReader.ReadRegistry(path, at, cancellationToken));

    public Task<EventPage> FindEvents(EventSearch search, CancellationToken cancellationToken) =>
        HostHistory.RunScan(() => HostHistory.FindPage(_database, search, cancellationToken));

    public void Dispose() => _database.Dispose();

    public static JournalChange Convert(JournalRow row)
    {
        var entry = JournalReader.Read(row);
        var parts = EventParts
            .Split(entry)
            .Select(part => new JournalEntry(
                row with
                {
                    Manifest = JournalEvents.Manifest(part),
                    Payload = [],
                },
                part,
                null
            ))
            .Select(HostHistory.ConvertEntry)
            .ToList();
        return HostHistory.ConvertEntry(entry) with { Parts = parts.Count > 0 ? parts : null };
    }

    /// <summary>Returns the position before which a reader gets no events.</summary>
    private static long GetStart(StreamView view, long cut) => view.ReadMarks().Cut is var now && now != cut ? now : 0;
}
