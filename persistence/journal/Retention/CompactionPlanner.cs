using IpvlanActors.Domain.Clustering;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Retention;

/// <summary>Converts consecutive batches of expired rows to compaction steps.</summary>
/// <param name="bootPosition">The journal position of the daemon's first start since the last reboot.</param>
internal sealed class CompactionPlanner(SqliteDatabase database, long bootPosition)
{
    /// <summary>The start of the host's stream stays whole, so that a gap in it is recognized as damage.</summary>
    private const int KeptHostEvents = 200;

    private static readonly string RemovedManifest = JournalEvents.Manifest(new EndpointRemoved(default));

    private readonly Dictionary<string, (long SequenceNr, HostNetworkState State)> _networks = [];

    /// <summary>The host's last event so far, if it is a list of hosts.</summary>
    private (long Ordering, ClusterMemory Cluster)? _lastList;

    public static byte[] GetTombstone(EndpointId endpoint) => Convert.FromHexString(endpoint.Value);

    /// <summary>Returns whether moving the cut past the row deletes or replaces anything.</summary>
    public static bool IsCompactable(JournalRow row) => IsNetworkEvent(row) || IsRemoval(row) || IsLateList(row);

    /// <summary>Returns whether earlier events of the row's stream may have been compacted.</summary>
    public static bool IsLateList(JournalRow row) =>
        row
            is {
                PersistenceId: PersistenceIds.Host,
                SequenceNr: > KeptHostEvents,
                Manifest: nameof(ClusterRemembered)
            };

    /// <param name="rows">The rows that directly follow the current cut.</param>
    public async Task<CompactionStep> Plan(List<JournalRow> rows)
    {
        var baselines = new List<JournalRow>();
        foreach (var stream in rows.Where(IsNetworkEvent).GroupBy(r => r.PersistenceId))
            baselines.Add(await Fold(stream.Key, [.. stream]));

        var (ended, tombstones) = (new List<string>(), new List<byte[]>());
        foreach (var row in rows.Where(IsRemoval))
        {
            ended.Add(row.PersistenceId);
            if (row.Ordering > bootPosition && PersistenceIds.IsEndpoint(row.PersistenceId, out var endpoint))
                tombstones.Add(GetTombstone(endpoint));
        }

        return new(rows[^1].Ordering)
        {
            Baselines = baselines,
            EndedStreams = ended,
            Superseded = [.. FindSupersededLists(rows)],
            Tombstones = tombstones,
            ClearsTombstones = rows[0].Ordering <= bootPosition,
        };
    }

    private static bool IsNetworkEvent(JournalRow row) => PersistenceIds.IsHostNetwork(row.PersistenceId, out _);

    private static bool IsRemoval(JournalRow row) =>
        row.Manifest == RemovedManifest && PersistenceIds.IsEndpoint(row.PersistenceId, out _);

    /// <summary>Finds the lists of hosts that the host's next event replaces without any other effect.</summary>
    private IEnumerable<long> FindSupersededLists(List<JournalRow> rows)
    {
        foreach (var row in rows.Where(r => r.PersistenceId == PersistenceIds.Host))
        {
            var next = IsLateList(row) ? (JournalReader.Read(row).Event as ClusterRemembered)?.Cluster : null;
            if (
                _lastList is var (ordering, last)
                && next is { Members.Length: > 1 }
                && next.Equals(last with { Members = next.Members })
            )
            {
                yield return ordering;
            }

            _lastList = next is null ? null : (row.Ordering, next);
        }
    }

    /// <summary>Returns the baseline that replaces the last row. Rejects damage, which a baseline would hide.</summary>
    private async Task<JournalRow> Fold(string id, List<JournalRow> rows)
    {
        var (sequenceNr, state) = _networks.TryGetValue(id, out var known) ? known : await LoadBaseline(id);
        var stamp = default(Stamp);
        foreach (var row in rows)
        {
            if (row.SequenceNr > sequenceNr + 1 || JournalReader.Read(row).Event is not HostNetworkEvent @event)
            {
                throw new InvalidDataException(
                    $"cannot compact {id}: event {sequenceNr + 1} is missing or unreadable. Run "
                        + "'ipvlanctl journal verify'."
                );
            }

            (sequenceNr, state, stamp) = (row.SequenceNr, HostNetworkDecider.Evolve(state, @event), @event.Stamp);
        }

        _networks[id] = (sequenceNr, state);
        var baseline = new NetworkBaseline(stamp with { Asker = Stamp.Node }, state);
        return rows[^1] with { Manifest = JournalEvents.Manifest(baseline), Payload = JournalEvents.Write(baseline) };
    }

    private async Task<(long SequenceNr, HostNetworkState State)> LoadBaseline(string id) =>
        await database.ReadStream(id, 0, 1) is [var first] && JournalReader.Decode(first) is NetworkBaseline baseline
            ? (first.SequenceNr, baseline.State)
            : (0, HostNetworkDecider.Initial);
}
