using Google.Protobuf;
using IpvlanActors.Journal.Mapping;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Inspection;

/// <summary>
/// Carries revocations from a journal into the backup that replaces it. They go into the stored catalogue, which a
/// restored host reports to the registry, and a recovery journals every revocation that a host reports.
/// </summary>
internal static class KeptRevocations
{
    /// <summary>Returns the stored catalogue, or an empty one if the journal is missing or damaged.</summary>
    public static Catalogue Read(string journal)
    {
        try
        {
            using var view = SqliteJournalView.Open(journal);
            return view.LoadSnapshot(PersistenceIds.Catalogue) is { } row
                ? SnapshotSerializer.ReadCatalogue(row.Payload)
                : Catalogue.Empty;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return Catalogue.Empty;
        }
    }

    public static void AddTo(string journal, Catalogue replaced)
    {
        var restored = Read(journal);
        var missing = replaced
            .Revoked.Where(r => restored.Revoked.GetValueOrDefault(r.Key).At < r.Value.At)
            .Where(r => !restored.Tombstones.All.Contains(new LiftedRevocation(r.Key, r.Value.At)))
            .ToList();
        if (missing.Count == 0 || (restored.Cluster != default && restored.Cluster != replaced.Cluster))
            return;
        var amended = restored with { Revoked = restored.Revoked.SetItems(missing) };
        SqliteRestore.SaveSnapshot(
            journal,
            PersistenceIds.Catalogue,
            SnapshotSerializer.Id,
            SnapshotSerializer.CatalogueManifest,
            amended.ToProto().ToByteArray()
        );
    }
}
