using System.Text.Json;
using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>
/// The server-sent event types of GET /v1/events. <c>journal</c> carries a <see cref="JournalMessage"/>, <c>state</c> a
/// <see cref="StateMessage"/>, and <c>reset</c>, <c>live</c> and <c>position</c> a <see cref="StreamMessage"/>. All but
/// <c>state</c> use the resume cursor as their event ID. Periodic comment lines serve as keep-alives.
/// </summary>
public static class EventNames
{
    public const string Journal = "journal";
    public const string State = "state";

    /// <summary>
    /// The client must discard its cached state because a full snapshot follows, or its cursor because it is invalid.
    /// </summary>
    public const string Reset = "reset";

    /// <summary>Sent once, when the stream has caught up.</summary>
    public const string Live = "live";

    /// <summary>Advances the cursor past filtered events, so that compaction does not invalidate it.</summary>
    public const string Position = "position";

    /// <summary>Ends a stream that compaction has overtaken. Carries a <see cref="Api.Problem"/>.</summary>
    public const string Problem = "problem";

    /// <summary>Ends a stream whose <c>until</c> time has passed. The client must not reconnect.</summary>
    public const string End = "end";

    /// <summary>In the events of all hosts, names hosts or periods that are missing.</summary>
    public const string Gap = "gap";
}

/// <summary>An event from this host's journal, including registry events if they are stored in the same file.</summary>
/// <param name="Cursor">The position to resume from. Valid only for this journal.</param>
/// <param name="HostId">The ID of the host that recorded the event.</param>
/// <param name="Text">A human-readable description of the event.</param>
/// <param name="Data">The full event payload.</param>
public sealed record JournalMessage(
    string Cursor,
    DateTimeOffset At,
    string HostId,
    string PersistenceId,
    long SequenceNr,
    string Name,
    string Text,
    JsonElement Data
)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? NetworkId { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? EndpointId { get; init; }

    /// <summary>The network's name as its users know it, also after its removal.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? NetworkName { get; init; }

    /// <summary>The last name of the endpoint's container or pod, or else of the endpoint.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? EndpointName { get; init; }

    /// <summary>The name of the host that caused the event.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HostName { get; init; }

    /// <summary>In the events of all hosts, the name of the host whose journal has it, or <c>registry</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Host { get; init; }

    /// <summary>
    /// The caller that caused the event, such as 'user root', 'token ops', 'certificate ci' or 'docker'. The value is
    /// 'ipvland' for automatic actions, and 'unknown' for events from versions that did not record the caller.
    /// </summary>
    public string AskedBy { get; init; } = "";
}

/// <summary>
/// The new state of a resource, in the same format as in list responses. Only the field named by kind is set.
/// </summary>
/// <param name="Kind"><c>node</c>, <c>host</c>, <c>network</c>, <c>block</c>, <c>endpoint</c> or <c>route</c>.</param>
/// <param name="Key">The resource's key, unique within its kind.</param>
public sealed record StateMessage(string Kind, string Key)
{
    /// <summary>True if the resource was removed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Gone { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NodeState? Node { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MemberDetail? Host { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NetworkSummary? Network { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BlockDetail? Block { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public EndpointSummary? Endpoint { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RouteDetail? Route { get; init; }
}

/// <param name="Cursor">The position to resume from, or null if journal events were not requested.</param>
/// <param name="Events">
/// In a reset, true if the requested cursor belongs to another journal. Only new events follow.
/// </param>
/// <param name="State">In a reset, true if the client must discard all cached state.</param>
public sealed record StreamMessage(string? Cursor, bool Events, bool State);

/// <summary>An entity that has events in this host's journal.</summary>
/// <param name="PersistenceId">
/// The entity's ID: <c>host</c>, <c>host-HOST-network-ID</c> or <c>endpoint-ID</c>. The registry host also has
/// <c>registry</c> and <c>network-ID</c>.
/// </param>
public sealed record JournalSummary(string PersistenceId, long Events, long LastSequenceNr);

/// <summary>An entity's state, rebuilt from its journal events.</summary>
/// <param name="SequenceNr">The sequence number of the last replayed event, or 0 if none was replayed.</param>
/// <param name="Last">The sequence number of the entity's latest event.</param>
/// <param name="State">The state with its stored field names, intended for debugging.</param>
public sealed record JournalState(string PersistenceId, long SequenceNr, long Last, JsonElement State)
{
    /// <summary>The lowest sequence number with a known state: 0 unless the entity's events were compacted.</summary>
    public long First { get; init; }
}

/// <summary>The result of compacting the journal.</summary>
/// <param name="Cut">The event number after which the history is complete.</param>
/// <param name="ReusableBytes">Free space that remains inside the file. New events use it first.</param>
public sealed record CompactionReply(
    long DeletedEvents,
    long Cut,
    long BytesBefore,
    long BytesAfter,
    long ReusableBytes
);

/// <summary>The networks and rules at a past time, in the form that the apply route accepts.</summary>
/// <param name="Gaps">The reasons why some may be missing.</param>
/// <param name="Removed">The IDs of the networks that no longer exist, by name. Docker's have no definition.</param>
public sealed record PastDefinitions(
    DateTimeOffset At,
    IReadOnlyList<CreateNetworkRequest> Networks,
    IReadOnlyList<RuleDetail> Rules,
    IReadOnlyList<WhoisReportGap> Gaps,
    IReadOnlyDictionary<string, string> Removed
);
