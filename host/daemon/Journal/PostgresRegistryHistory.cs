using IpvlanActors.Postgres;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Reads the registry's events from its database.</summary>
internal sealed class PostgresRegistryHistory(string connectionString) : IRegistryHistory
{
    private readonly PostgresEvents _events = new(connectionString);

    public Task<long> GetEnd() => _events.MaxOrdering();

    public async Task<JournalChange?> FindLast() => (await _events.ReadLast()).Select(Convert).SingleOrDefault();

    public async Task<JournalChange?> Find(string persistenceId, long sequenceNr) =>
        (await _events.Read(persistenceId, sequenceNr)).Select(Convert).SingleOrDefault();

    public async Task<IReadOnlyList<JournalChange>> ReadAfter(long position, int max) =>
        (await _events.ReadAfter(position, max)).ConvertAll(Convert);

    public void Dispose() => _events.Dispose();

    private static JournalChange Convert(PostgresEvent e) =>
        SqliteRegistryHistory.Convert(
            new(e.Ordering, e.PersistenceId, e.SequenceNr, e.Timestamp, e.Manifest, e.SerializerId, e.Payload)
        );
}
