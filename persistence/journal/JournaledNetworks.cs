using System.Collections.Immutable;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal;

/// <summary>
/// Finds existing networks from their own event streams, without using the registry's network list. Reads only the last
/// event of each stream.
/// </summary>
public static class JournaledNetworks
{
    private static readonly string RemovedManifest = JournalEvents.Manifest(new NetworkRemoved(default));

    /// <param name="isKnown">Matches the networks to skip.</param>
    public static ImmutableArray<NetworkId> Find(string path, Func<NetworkId, bool> isKnown)
    {
        if (!SqliteJournalFile.Exists(path))
            return [];
        using var journal = SqliteJournalView.Open(path);
        return FromLastEvents(
            journal
                .ListIds(PersistenceIds.Networks)
                .Where(id => IsUnknownNetwork(id, isKnown))
                .Select(id =>
                    (
                        id,
                        journal.ReadEvents(id, journal.LastSequenceNr(id)).LastOrDefault()?.Manifest ?? RemovedManifest
                    )
                ),
            isKnown
        );
    }

    /// <param name="lastEvents">Each persistence ID with the type name of its last event.</param>
    public static ImmutableArray<NetworkId> FromLastEvents(
        IEnumerable<(string Id, string Last)> lastEvents,
        Func<NetworkId, bool> isKnown
    ) =>
        [
            .. lastEvents
                .Where(l => l.Last != RemovedManifest && IsUnknownNetwork(l.Id, isKnown))
                .Select(l => NetworkId.Parse(l.Id[PersistenceIds.Networks.Length..])),
        ];

    private static bool IsUnknownNetwork(string id, Func<NetworkId, bool> isKnown) =>
        PersistenceIds.IsNetwork(id, out var network) && !isKnown(network);
}
