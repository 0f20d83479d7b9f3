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
    private static readonly string Removed = JournalEvents.Manifest(new NetworkRemoved(default));

    /// <param name="isKnown">Matches the networks to skip.</param>
    public static ImmutableArray<NetworkId> In(string path, Func<NetworkId, bool> isKnown)
    {
        if (!SqliteJournalFile.Exists(path))
            return [];
        using var journal = SqliteJournalMoment.Open(path);
        return Of(
            journal
                .Ids(PersistenceIds.Networks)
                .Where(id => IsOther(id, isKnown))
                .Select(id =>
                    (id, journal.Events(id, journal.LastSequenceNr(id)).LastOrDefault()?.Manifest ?? Removed)
                ),
            isKnown
        );
    }

    /// <param name="last">The manifest of the last event of each id.</param>
    public static ImmutableArray<NetworkId> Of(
        IEnumerable<(string Id, string Last)> last,
        Func<NetworkId, bool> isKnown
    ) =>
        [
            .. last.Where(l => l.Last != Removed && IsOther(l.Id, isKnown))
                .Select(l => NetworkId.Parse(l.Id[PersistenceIds.Networks.Length..])),
        ];

    private static bool IsOther(string id, Func<NetworkId, bool> isKnown) =>
        PersistenceIds.IsNetwork(id, out var network) && !isKnown(network);
}
