using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal;

/// <summary>
/// Finds existing networks from their own event streams, independently of the registry. Reads only each last event.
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

    /// <param name="lastEvents">The manifest of the last event of each id.</param>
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
