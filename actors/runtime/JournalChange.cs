namespace IpvlanActors.Runtime;

/// <summary>An event from the queried host's journal, including registry events if they are stored there.</summary>
/// <param name="Cursor">The event's position and fingerprint. Valid only for this journal.</param>
/// <param name="At">The time of the decision.</param>
/// <param name="Name">The stable event name, such as <c>AddressAllocated</c>.</param>
/// <param name="Text">A human-readable description.</param>
/// <param name="Json">The complete event as a JSON object.</param>
public sealed record JournalChange(
    string Cursor,
    DateTimeOffset At,
    HostId By,
    string PersistenceId,
    long SequenceNr,
    string Name,
    string Text,
    string Json
)
{
    public NetworkId? Network { get; init; }

    public EndpointId? Endpoint { get; init; }

    /// <summary>The last name of the endpoint's container, or empty if it has not been looked up.</summary>
    public string EndpointName { get; init; } = "";

    /// <inheritdoc cref="Stamp.Asker"/>
    public string Caller { get; init; } = "";

    /// <summary>The endpoint after an event of its own stream, or null.</summary>
    public EndpointState? Subject { get; init; }

    /// <summary>The ordinary events that restate a baseline or a large change. Null for other events.</summary>
    public IReadOnlyList<JournalChange>? Parts { get; init; }
}

/// <summary>One page of the events that a search has found in a journal.</summary>
/// <param name="Position">The journal position to continue after.</param>
public sealed record EventPage(ValueList<JournalChange> Events, long Position, bool HasMore)
{
    /// <summary>The time up to which compaction has deleted events, or null if it never ran.</summary>
    public DateTimeOffset? CompactedUntil { get; init; }

    /// <inheritdoc cref="EndpointMatches.RestoredAt"/>
    public DateTimeOffset? RestoredAt { get; init; }
}
