using IpvlanActors.Domain.History;

namespace IpvlanActors.Runtime.Watching;

/// <summary>This host's journal as one sequence: the events of all actors, in write order.</summary>
public interface IHistory : IDisposable
{
    /// <summary>Registers a callback that runs, on any thread, whenever new events may be readable.</summary>
    void Subscribe(Action written);

    /// <summary>Returns the cursor of the last event, or <see cref="Cursor.Beginning"/> if there is none.</summary>
    Task<Cursor> GetLastCursor();

    /// <summary>
    /// Returns the cursor after which compaction has changed nothing, or <see cref="Cursor.Beginning"/>. It only
    /// advances, so calling this after a read shows whether that read was complete.
    /// </summary>
    Task<Cursor> GetCut();

    /// <summary>
    /// Reads up to <c>max</c> events after the journal position <c>ordering</c>. Events become visible in order.
    /// </summary>
    Task<ImmutableArray<RecordedEvent>> ReadAfter(long ordering, int max);

    /// <summary>
    /// Returns the first position after <c>ordering</c> whose event may be in the range and concern one of the
    /// endpoints, or else the last position. Without endpoints, any event of the range matches.
    /// </summary>
    Task<long> FindPosition(long ordering, TimeRange range, ImmutableHashSet<EndpointId> endpoints);

    /// <summary>Searches the whole journal for current and former endpoints.</summary>
    Task<EndpointMatches> FindEndpoints(EndpointSearch search, CancellationToken cancellationToken);

    /// <summary>
    /// Returns who had the addresses at those times, and who has them now. Only endpoints that have changed since the
    /// earliest time are searched.
    /// </summary>
    Task<ImmutableArray<AddressPeriod>> FindHolders(
        ImmutableArray<AddressUse> uses,
        CancellationToken cancellationToken
    );

    /// <summary>Replays the journal, and returns the endpoints that existed at a time.</summary>
    Task<PastEndpoints> ReadEndpoints(DateTimeOffset at, CancellationToken cancellationToken);

    /// <summary>Searches the host's own streams.</summary>
    Task<EventPage> FindEvents(EventSearch search, CancellationToken cancellationToken);

    /// <summary>Converts a stored event to the form sent to watchers.</summary>
    JournalChange ToChange(RecordedEvent recorded);
}

/// <summary>An event and its position in the journal.</summary>
/// <param name="Event">The event, or null if this version cannot deserialize it.</param>
/// <param name="Network">The affected network, or null if there is not exactly one.</param>
public sealed record RecordedEvent(
    Cursor Cursor,
    string PersistenceId,
    long SequenceNr,
    DateTimeOffset At,
    string Name,
    object? Event,
    NetworkId? Network,
    EndpointId? Endpoint
)
{
    /// <inheritdoc cref="JournalChange.Subject"/>
    public EndpointState? Subject { get; init; }
}
