using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>Reads the registry's state and a host's cached copy of the cluster state from a journal file.</summary>
internal static class StoredJournal
{
    public static Catalogue ReadCatalogue(string path)
    {
        using var journal = SqliteJournalView.Open(path);
        return journal.LoadSnapshot(PersistenceIds.Catalogue) is { } row
            ? SnapshotSerializer.ReadCatalogue(row.Payload)
            : Catalogue.Empty;
    }

    public static RegistrySnapshot ReadRegistry(string path)
    {
        using var journal = SqliteJournalView.Open(path);
        var registry = Events(PersistenceIds.Registry)
            .Cast<RegistryEvent>()
            .Aggregate(RegistrySnapshot.Empty, (r, e) => r.Apply(e));
        foreach (var id in registry.State.Networks.Keys)
        {
            registry = Events(PersistenceIds.Network(id))
                .Cast<NetworkEvent>()
                .Aggregate(registry, (r, e) => r.Apply(id, e));
        }

        return registry;

        IEnumerable<object> Events(string id) =>
            journal.ReadEvents(id, 1).Select(r => JournalEvents.Read(r.Manifest, r.Payload));
    }
}
