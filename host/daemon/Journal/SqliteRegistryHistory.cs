using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Reads the registry's events from the host's journal file.</summary>
internal sealed class SqliteRegistryHistory(string path) : IRegistryHistory
{
    private static readonly StreamSet Streams = new(PersistenceIds.Registry, PersistenceIds.Networks);

    private readonly SqliteDatabase _database = SqliteDatabase.Open(path);

    public Task<long> GetEnd() => _database.MaxOrdering();

    public async Task<JournalChange?> FindLast() => await _database.ReadLast(Streams) is { } row ? Convert(row) : null;

    public async Task<JournalChange?> Find(string persistenceId, long sequenceNr) =>
        await _database.ReadStream(persistenceId, sequenceNr, 1) is [var row] && row.SequenceNr == sequenceNr
            ? Convert(row)
            : null;

    public async Task<IReadOnlyList<JournalChange>> ReadAfter(long position, int max) =>
        (await _database.ReadAfter(Streams, position, max)).ConvertAll(Convert);

    public void Dispose() => _database.Dispose();

    public static JournalChange Convert(JournalRow row) => HostHistory.ConvertEntry(JournalReader.Read(row));
}
