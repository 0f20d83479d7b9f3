using IpvlanActors.Domain.History;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Inspection;

/// <summary>Replays a journal up to a time. It decodes only the events that can affect the result.</summary>
public static class PastStateReader
{
    private static readonly string[] LifetimeManifests = [nameof(EndpointCreated), nameof(EndpointRemoved)];

    /// <summary>The event types that <see cref="ReplayRegistry"/> needs.</summary>
    public static IReadOnlyList<string> RegistryManifests { get; } =
    [
        nameof(HostRegistered),
        nameof(HostForgotten),
        nameof(PolicyChanged),
        nameof(RegistryBaseline),
        nameof(RegistryDoubted),
        nameof(NetworkNameReserved),
        nameof(TombstoneRecorded),
        nameof(NetworkCreated),
        nameof(NetworkUpdated),
        nameof(NetworkRemoved),
        nameof(OwnershipBaseline),
    ];

    public static PastEndpoints ReadEndpoints(string path, DateTimeOffset at, CancellationToken cancellationToken)
    {
        using var journal = SqliteJournalView.Open(path);
        var bootId = RestoreFinder.ReadStarts(journal).LastOrDefault(s => s.Event.Stamp.At <= at).Event?.BootId;
        var (endpoints, hasUnreadable) = (new List<DirectoryEntry>(), false);
        var times = new WriteTimeCheck(at);
        foreach (var id in FindExisting(journal, new(at, at), times, cancellationToken).Keys)
        {
            var entries = journal.ReadEvents(id).Select(JournalReader.Read).TakeWhile(e => e.At <= at).ToList();
            hasUnreadable |= entries.Exists(e => e.Event is null);
            var events = entries.Select(e => e.Event).OfType<EndpointEvent>();
            if (events.Aggregate(EndpointDecider.Initial, EndpointDecider.Evolve) is { Exists: true } endpoint)
                endpoints.Add(DirectoryEntry.From(default, endpoint, bootId ?? "").WithPorts(endpoint));
        }

        return new([.. endpoints])
        {
            CompactedUntil = journal.ReadCut() is { } cut ? JournalReader.Read(cut).At : null,
            RestoredAt = RestoreFinder.Find(journal, new(at, at)),
            HasUnreadable = hasUnreadable,
            HasClockStep = times.HasClockStep || RepeatedTimes.Overlap(path, new(at, at)),
        };
    }

    public static PastRegistry ReadRegistry(string path, DateTimeOffset at, CancellationToken cancellationToken)
    {
        using var journal = SqliteJournalView.Open(path);
        return ReplayRegistry(journal.Scan(new() { Manifests = RegistryManifests }, cancellationToken), at) with
        {
            HasLaterEvents =
                journal.GetStreams(RegistryStreams.All).ReadLast() is { } last && JournalReader.ReadTime(last) > at,
        };
    }

    /// <param name="rows">The events with <see cref="RegistryManifests"/>, in write order.</param>
    public static PastRegistry ReplayRegistry(IEnumerable<JournalRow> rows, DateTimeOffset at)
    {
        var (state, seen, times) = (new PastRegistry(), new HashSet<NetworkId>(), new WriteTimeCheck(at));
        foreach (var row in rows.Where(r => RegistryStreams.Contains(r.PersistenceId)))
        {
            var (entry, isEarlier) = (JournalReader.Read(row), JournalReader.ReadTime(row) <= at);

            // The order of the baselines cannot confirm their write times, so both of a baseline's times must agree.
            if (row.Manifest is nameof(RegistryBaseline) or nameof(OwnershipBaseline))
                isEarlier &= entry.At <= at;
            else
                times.Add(row.Timestamp);
            state = entry.Event switch
            {
                RegistryEvent e => state.Apply(e, isEarlier),
                NetworkEvent e when PersistenceIds.IsNetwork(row.PersistenceId, out var id) => state.Apply(
                    id,
                    e,
                    isEarlier,
                    at,
                    followsGap: seen.Add(id)
                ),
                _ => state with { HasUnreadable = true },
            };
        }

        return state with
        {
            HasClockStep = times.HasClockStep,
        };
    }

    /// <summary>Returns whether a step of the clock may have moved endpoints into a period, or out of it.</summary>
    internal static bool IsOutOfOrder(
        SqliteJournalView journal,
        DateTimeOffset since,
        DateTimeOffset until,
        CancellationToken stop
    )
    {
        var (start, end) = (new WriteTimeCheck(since), new WriteTimeCheck(until));
        foreach (var row in journal.Scan(new() { Manifests = LifetimeManifests, DetailsToTicks = long.MinValue }, stop))
        {
            start.Add(row.Timestamp);
            end.Add(row.Timestamp);
        }

        return start.HasClockStep || end.HasClockStep;
    }

    /// <summary>Returns the streams of the endpoints that existed in a range, with their first positions.</summary>
    /// <remarks>An event precedes its write, so a row that was written before the range needs no decoding.</remarks>
    internal static Dictionary<string, long> FindExisting(
        SqliteJournalView journal,
        TimeRange range,
        WriteTimeCheck? times,
        CancellationToken stop
    )
    {
        var (start, streams) = (range.Since?.UtcTicks ?? long.MinValue, new Dictionary<string, long>());
        var filter = new RowFilter
        {
            Manifests = LifetimeManifests,
            DetailsFromTicks = start,
            DetailsToTicks = range.Until?.UtcTicks + EventFinder.WriteTimeTolerance ?? long.MaxValue,
        };
        foreach (var row in journal.Scan(filter, stop))
        {
            times?.Add(row.Timestamp);
            if (row.Timestamp > filter.DetailsToTicks)
                continue;
            var isEarlier = row.Timestamp < start;
            if (row.Manifest == nameof(EndpointCreated))
            {
                if (isEarlier || !(JournalReader.ReadTime(row) > range.Until))
                    streams[row.PersistenceId] = row.Ordering;
            }
            else if (isEarlier || JournalReader.ReadTime(row) < range.Since)
            {
                streams.Remove(row.PersistenceId);
            }
        }

        return streams;
    }
}
