using System.Collections.Immutable;
using IpvlanActors.Journal.Retention;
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
            ListCandidates(journal)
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

    /// <summary>Omits the networks that were removed before the latest snapshot, of which there can be many.</summary>
    private static IEnumerable<string> ListCandidates(SqliteJournalView journal)
    {
        var streams = journal.GetStreams(RegistryStreams.All);
        return streams.ReadMarks().Snapshots is > 0 and var position
            ? streams.ListSnapshots().Union(streams.Scan(position).Select(row => row.PersistenceId))
            : journal.ListIds(PersistenceIds.Networks);
    }

    private static bool IsUnknownNetwork(string id, Func<NetworkId, bool> isKnown) =>
        PersistenceIds.IsNetwork(id, out var network) && !isKnown(network);
}
