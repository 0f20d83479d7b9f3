using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Reads the host's journal for event subscribers, sharing the open database with its writer.</summary>
internal sealed class HostHistory(string path) : IHistory
{
    /// <summary>
    /// The allowed difference between an event's time and the time of its write, in ticks. It covers slow commands and
    /// the clock skew of a host that sent a request to the registry.
    /// </summary>
    private const long WriteTimeTolerance = 10 * TimeSpan.TicksPerMinute;

    /// <summary>Limits the concurrent scans, which any reader can request.</summary>
    private static readonly SemaphoreSlim Scans = new(4);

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
        var networks = await ResolveNetworks(entries);
        return [.. entries.Select(e => CreateRecord(e, networks))];
    }

    public Task<long> FindPosition(long ordering, TimeRange range) =>
        RunScan(() =>
        {
            using var journal = SqliteJournalView.Open(path);
            return journal.FindPosition(
                ordering,
                range.Since?.UtcTicks - WriteTimeTolerance ?? long.MinValue,
                range.Until?.UtcTicks + WriteTimeTolerance ?? long.MaxValue
            );
        });

    public Task<EndpointMatches> FindEndpoints(EndpointSearch search, CancellationToken cancellationToken) =>
        RunScan(() => EndpointFinder.Find(path, search, cancellationToken));

    public Task<ImmutableArray<AddressPeriod>> FindHolders(
        ImmutableArray<AddressUse> uses,
        CancellationToken cancellationToken
    ) => RunScan(() => EndpointFinder.FindHolders(path, uses, cancellationToken));

    public JournalChange ToChange(RecordedEvent recorded) => CreateChange(recorded);

    /// <summary>
    /// Converts one journal entry to its API form. Among an endpoint's events, only EndpointCreated gets a network ID.
    /// </summary>
    public static JournalChange ConvertEntry(JournalEntry entry) =>
        CreateChange(
            CreateRecord(entry, entry is { Event: EndpointCreated e } ? new() { [e.Endpoint] = e.Network } : [])
        );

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
            Caller = recorded.Event is { } stamped ? JournalEvents.GetStamp(stamped).Asker : "",
        };

    public void Dispose()
    {
        _database.Written -= _onWritten;
        _database.Dispose();
    }

    /// <summary>Runs a scan on its own thread, because joins need the thread pool and the database's readers.</summary>
    private static async Task<T> RunScan<T>(Func<T> scan)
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
    private static Cursor CreateCursor(JournalRow row)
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

    private static RecordedEvent CreateRecord(JournalEntry entry, Dictionary<EndpointId, NetworkId> networks)
    {
        var (row, endpoint) = (entry.Row, entry.Endpoint);
        NetworkId? network =
            PersistenceIds.IsNetwork(row.PersistenceId, out var id)
            || PersistenceIds.IsHostNetwork(row.PersistenceId, out id)
                ? id
            : endpoint is { } e && networks.TryGetValue(e, out var endpointNetwork) ? endpointNetwork
            : GetNetwork(entry.Event);
        return new(
            CreateCursor(row),
            row.PersistenceId,
            row.SequenceNr,
            entry.At,
            row.Manifest,
            entry.Event,
            network,
            endpoint
        );
    }

    private static NetworkId? GetNetwork(object? @event) =>
        @event switch
        {
            NetworkNameReserved e => e.Network,
            NetworkRedefined e => e.Network,
            NetworkNameFreed e => e.Network,
            _ => null,
        };

    /// <summary>Looks up each endpoint's network, which only its first event records.</summary>
    private async Task<Dictionary<EndpointId, NetworkId>> ResolveNetworks(List<JournalEntry> entries)
    {
        var known = new Dictionary<EndpointId, NetworkId>();
        foreach (var entry in entries)
        {
            if (!PersistenceIds.IsEndpoint(entry.Row.PersistenceId, out var endpoint) || known.ContainsKey(endpoint))
                continue;
            var first =
                entry.Event as EndpointCreated
                ?? (await _database.ReadStream(entry.Row.PersistenceId, 0, 1))
                    .Select(JournalReader.Read)
                    .FirstOrDefault()
                    ?.Event as EndpointCreated;
            if (first is not null)
                known[endpoint] = first.Network;
        }

        return known;
    }
}
