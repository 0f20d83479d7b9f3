using System.Diagnostics;
using IpvlanActors.Domain.History;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Inspection;

/// <summary>One page of an <see cref="EventSearch"/>.</summary>
/// <param name="Events">The matching events in write order, each with the network that it concerns, or null.</param>
/// <param name="Position">The journal position to continue after.</param>
public sealed record FoundEvents(
    IReadOnlyList<(JournalEntry Entry, NetworkId? Network)> Events,
    long Position,
    bool HasMore
)
{
    /// <summary>The time up to which compaction has deleted events, or null if it never ran.</summary>
    public DateTimeOffset? CompactedUntil { get; init; }

    /// <inheritdoc cref="EndpointMatches.RestoredAt"/>
    public DateTimeOffset? RestoredAt { get; init; }
}

/// <summary>Searches a journal for events by time, network and endpoint, including those before its cut.</summary>
public static class EventFinder
{
    /// <summary>
    /// The allowed difference between an event's time and the time of its write, in ticks. It covers slow commands and
    /// the clock skew of a host that sent a request to the registry.
    /// </summary>
    public const long WriteTimeTolerance = 10 * TimeSpan.TicksPerMinute;

    /// <summary>Up to this many rows are checked one by one, instead of first searching the whole journal.</summary>
    private const int MaxUnindexedRows = 5_000;

    /// <summary>Ends a page that has few matches before its query times out.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(2);

    /// <summary>The events of a host's network that concern one endpoint.</summary>
    private static readonly string[] AddressManifests =
    [
        nameof(AddressAllocated),
        nameof(AddressReleased),
        nameof(LeaseRenewed),
        nameof(LeaseLost),
        nameof(LeaseRegained),
    ];

    public static FoundEvents Find(string path, EventSearch search, CancellationToken cancellationToken)
    {
        using var journal = SqliteJournalView.Open(path);
        var filter = CreateFilter(search.After, search.Range) with
        {
            Streams = search.IsRegistry ? RegistryStreams.All : null,
        };
        var streams = new EndpointStreams(journal, search.Endpoint);
        var rows =
            search.Endpoint.Length > 0 && journal.End - search.After > MaxUnindexedRows
                ? ReadEndpointRows(journal, filter, streams.FindAll(cancellationToken), cancellationToken)
                : journal.Scan(filter, cancellationToken);
        var found = Select(rows, search, streams);
        return found with
        {
            Position = found.HasMore ? found.Position : journal.End,
            CompactedUntil = GetCompactedUntil(journal, search.IsRegistry),
            RestoredAt = search.IsRegistry ? null : RestoreFinder.Find(journal, search.Range),
        };
    }

    /// <summary>Returns the first later position whose event may match, or else the last position.</summary>
    /// <param name="endpoints">The endpoints of which the event must concern one, or empty for any event.</param>
    public static long FindPosition(string path, long after, TimeRange range, IReadOnlyCollection<EndpointId> endpoints)
    {
        using var journal = SqliteJournalView.Open(path);
        var filter = CreateFilter(after, range) with
        {
            AnyOf = GetPatterns(endpoints),
            OrIds = [.. endpoints.Select(PersistenceIds.Endpoint)],
        };
        return journal.Scan(filter, CancellationToken.None).FirstOrDefault()?.Ordering ?? journal.End;
    }

    /// <summary>Selects from rows of the registry's streams that come from another store.</summary>
    public static FoundEvents SelectFromRegistry(IEnumerable<JournalRow> rows, EventSearch search) =>
        Select(rows, search, null);

    private static FoundEvents Select(IEnumerable<JournalRow> rows, EventSearch search, EndpointStreams? streams)
    {
        var (events, position) = (new List<(JournalEntry, NetworkId?)>(), search.After);
        long? started = null;
        foreach (var row in rows)
        {
            if (
                events.Count >= search.Limit
                || Stopwatch.GetElapsedTime(started ??= Stopwatch.GetTimestamp()) > MaxDuration
            )
            {
                return new(events, position, HasMore: true);
            }

            position = row.Ordering;
            if (
                RegistryStreams.Contains(row.PersistenceId) != search.IsRegistry
                || !search.Range.Contains(JournalReader.ReadTime(row))
            )
            {
                continue;
            }

            var entry = JournalReader.Read(row);
            if (search.Endpoint.Length > 0 && (entry.Endpoint is not { } id || streams?.Matches(id) != true))
                continue;
            var network = entry.Network ?? streams?.GetNetwork(entry.Endpoint);
            if (search.Networks.IsEmpty || (network is { } known && search.Networks.Contains(known)))
                events.Add((entry, network));
        }

        return new(events, position, HasMore: false);
    }

    private static IEnumerable<JournalRow> ReadEndpointRows(
        SqliteJournalView journal,
        RowFilter filter,
        List<EndpointId> endpoints,
        CancellationToken cancellationToken
    )
    {
        if (endpoints.Count == 0)
            return [];
        var wanted = endpoints.ToHashSet();
        var addressFilter = filter with { Manifests = AddressManifests, AnyOf = GetPatterns(endpoints) };
        return journal
            .Scan(addressFilter, cancellationToken)
            .Where(row => JournalReader.Read(row).Endpoint is { } id && wanted.Contains(id))
            .Concat(endpoints.SelectMany(id => journal.ReadEvents(PersistenceIds.Endpoint(id))))
            .Where(row => row.Ordering > filter.After)
            .OrderBy(row => row.Ordering);
    }

    private static RowFilter CreateFilter(long after, TimeRange range) =>
        new()
        {
            After = after,
            FromTicks = range.Since?.UtcTicks - WriteTimeTolerance ?? long.MinValue,
            ToTicks = range.Until?.UtcTicks + WriteTimeTolerance ?? long.MaxValue,
        };

    private static List<byte[]> GetPatterns(IReadOnlyCollection<EndpointId> endpoints) =>
        endpoints.Count > EventSearch.MaxScannedEndpoints
            ? []
            : [.. endpoints.Select(e => Convert.FromHexString(e.Value))];

    private static DateTimeOffset? GetCompactedUntil(SqliteJournalView journal, bool isRegistry) =>
        (isRegistry ? journal.GetStreams(RegistryStreams.All).ReadCut() : journal.ReadCut()) is { } cut
            ? JournalReader.ReadTime(cut)
            : null;

    /// <summary>Looks up facts that only an endpoint's own stream records, and caches them.</summary>
    private sealed class EndpointStreams(SqliteJournalView journal, string reference)
    {
        private readonly EndpointSearch _search = new(reference, Limit: int.MaxValue);
        private readonly Dictionary<EndpointId, bool> _matches = [];
        private readonly Dictionary<EndpointId, NetworkId?> _networks = [];

        public List<EndpointId> FindAll(CancellationToken cancellationToken) =>
            [.. EndpointFinder.Find(journal, _search, cancellationToken).Records.Select(r => r.Endpoint)];

        public bool Matches(EndpointId endpoint) =>
            _matches.TryGetValue(endpoint, out var known)
                ? known
                : _matches[endpoint] = _search.Match([.. ReadEvents(endpoint)]) is not null;

        public NetworkId? GetNetwork(EndpointId? endpoint) =>
            endpoint is not { } id ? null
            : _networks.TryGetValue(id, out var known) ? known
            : _networks[id] = (ReadEvents(id).FirstOrDefault() as EndpointCreated)?.Network;

        private IEnumerable<EndpointEvent> ReadEvents(EndpointId endpoint) =>
            journal
                .ReadEvents(PersistenceIds.Endpoint(endpoint))
                .Select(row => JournalReader.Read(row).Event)
                .OfType<EndpointEvent>();
    }
}
