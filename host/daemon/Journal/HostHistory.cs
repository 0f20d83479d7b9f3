using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Domain.History;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Reads the host's journal for event subscribers, sharing the open database with its writer.</summary>
internal sealed class HostHistory(string path) : IHistory
{
    /// <summary>Limits the concurrent scans, which any reader can request.</summary>
    private static readonly SemaphoreSlim Scans = new(4);

    /// <summary>The size of the text in a page of found events. It fits in a reply to another host.</summary>
    private const int MaxPageLength = 250_000;

    private readonly SqliteDatabase _database = SqliteDatabase.Open(path);
    private Action? _onWritten;

    public void Subscribe(Action written)
    {
        _onWritten = written;
        _database.Written += written;
    }

    public async Task<Cursor> GetLastCursor()
    {
        var last = await _database.MaxOrdering();
        return (await _database.ReadAfter(last - 1, 1)) is [var row] ? CreateCursor(row) : new(last, null);
    }

    public async Task<Cursor> GetCut() => await _database.ReadCut() is { } row ? CreateCursor(row) : Cursor.Beginning;

    public async Task<ImmutableArray<RecordedEvent>> ReadAfter(long ordering, int max)
    {
        var entries = (await _database.ReadAfter(ordering, max)).ConvertAll(JournalReader.Read);
        var (records, endpoints) = (new List<RecordedEvent>(), new Dictionary<string, EndpointState>());
        foreach (var entry in entries)
        {
            var subject = await Evolve(endpoints, entry);
            records.Add(CreateRecord(entry, entry.Network ?? subject?.Network) with { Subject = subject });
        }

        return [.. records];
    }

    public Task<long> FindPosition(long ordering, TimeRange range, ImmutableHashSet<EndpointId> endpoints) =>
        RunScan(() => EventFinder.FindPosition(path, ordering, range, endpoints));

    public Task<EndpointMatches> FindEndpoints(EndpointSearch search, CancellationToken cancellationToken) =>
        RunScan(() => EndpointFinder.Find(path, search, cancellationToken));

    public Task<ImmutableArray<AddressPeriod>> FindHolders(
        ImmutableArray<AddressUse> uses,
        CancellationToken cancellationToken
    ) => RunScan(() => EndpointFinder.FindHolders(path, uses, cancellationToken));

    public Task<PastEndpoints> ReadEndpoints(DateTimeOffset at, CancellationToken cancellationToken) =>
        RunScan(() => PastStateReader.ReadEndpoints(path, at, cancellationToken));

    public Task<EventPage> FindEvents(EventSearch search, CancellationToken cancellationToken) =>
        RunScan(() => FindPage(_database, search, cancellationToken));

    public JournalChange ToChange(RecordedEvent recorded) => CreateChange(recorded);

    /// <summary>
    /// Converts one journal entry to its API form. Among an endpoint's events, only EndpointCreated gets a network ID.
    /// </summary>
    public static JournalChange ConvertEntry(JournalEntry entry) => CreateChange(CreateRecord(entry, entry.Network));

    public static EventPage FindPage(SqliteDatabase database, EventSearch search, CancellationToken cancellationToken)
    {
        var (found, limit) = (EventFinder.Find(database.Path, search, cancellationToken), database.DurableLimit);
        if (found.Position > limit)
        {
            var durable = found.Events.Where(e => e.Entry.Row.Ordering <= limit);
            found = found with { Events = [.. durable], Position = limit, HasMore = false };
        }

        var page = ToPage(found);
        return page with { Events = EventDetails.Add(database.Path, page.Events) };
    }

    /// <summary>Converts found events, and ends the page early if they are large.</summary>
    public static EventPage ToPage(FoundEvents found)
    {
        var (events, length) = (new List<JournalChange>(), 0);
        var page = new EventPage([], found.Position, found.HasMore)
        {
            CompactedUntil = found.CompactedUntil,
            RestoredAt = found.RestoredAt,
        };
        foreach (var (entry, network) in found.Events)
        {
            var change = CreateChange(CreateRecord(entry, network));
            events.Add(change.Json.Length > MaxPageLength ? change with { Json = "{}" } : change);
            if ((length += events[^1].Json.Length + change.Text.Length) > MaxPageLength)
                return page with { Events = [.. events], Position = entry.Row.Ordering, HasMore = true };
        }

        return page with
        {
            Events = [.. events],
        };
    }

    private static JournalChange CreateChange(RecordedEvent recorded) =>
        new(
            recorded.Cursor.ToString(),
            recorded.At,
            recorded.Event is { } e ? JournalEvents.GetStamp(e).Host : default,
            recorded.PersistenceId,
            recorded.SequenceNr,
            recorded.Name,
            recorded.Event is { } known ? JournalText.Describe(known) : "this version cannot read the event",
            recorded.Event is { } payload ? JournalJson.WriteLine(payload) : "{}"
        )
        {
            Network = recorded.Network,
            Endpoint = recorded.Endpoint,
            Subject = recorded.Subject,
            Caller = recorded.Event is { } stamped ? JournalEvents.GetStamp(stamped).Asker : "",
        };

    public void Dispose()
    {
        _database.Written -= _onWritten;
        _database.Dispose();
    }

    /// <summary>Runs a scan on its own thread, because joins need the thread pool and the database's readers.</summary>
    public static async Task<T> RunScan<T>(Func<T> scan)
    {
        await Scans.WaitAsync();
        try
        {
            return await Task.Factory.StartNew(
                scan,
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
        }
        finally
        {
            Scans.Release();
        }
    }

    /// <summary>
    /// Builds a cursor unique to this journal. Its hash includes the row's timestamp, precise to 100 ns.
    /// </summary>
    public static Cursor CreateCursor(JournalRow row)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(
            Encoding.UTF8.GetBytes(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{row.PersistenceId} {row.SequenceNr} {row.Timestamp} {row.Manifest} "
                )
            )
        );
        hash.AppendData(row.Payload);
        return new(row.Ordering, BinaryPrimitives.ReadUInt32BigEndian(hash.GetHashAndReset()));
    }

    private static RecordedEvent CreateRecord(JournalEntry entry, NetworkId? network) =>
        new(
            CreateCursor(entry.Row),
            entry.Row.PersistenceId,
            entry.Row.SequenceNr,
            entry.At,
            entry.Row.Manifest,
            entry.Event,
            network,
            entry.Endpoint
        );

    /// <summary>Returns an endpoint's state after one of its events, or null for another kind of event.</summary>
    /// <param name="known">The state after the last event of each stream that the caller has passed.</param>
    private async Task<EndpointState?> Evolve(Dictionary<string, EndpointState> known, JournalEntry entry)
    {
        var (id, earlier) = (entry.Row.PersistenceId, (int)Math.Min(entry.Row.SequenceNr - 1, int.MaxValue));
        if (!PersistenceIds.IsEndpoint(id, out _))
            return null;
        if (!known.TryGetValue(id, out var state))
        {
            var rows = earlier > 0 ? await _database.ReadStream(id, 0, earlier) : [];
            state = rows.Select(row => JournalReader.Read(row).Event)
                .OfType<EndpointEvent>()
                .Aggregate(EndpointDecider.Initial, EndpointDecider.Evolve);
        }

        known[id] = state = entry.Event is EndpointEvent next ? EndpointDecider.Evolve(state, next) : state;
        return state.Network == default ? null : state;
    }
}
