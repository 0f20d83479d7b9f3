namespace IpvlanActors.Runtime.Watching;

/// <summary>A parsed <see cref="WatchCommand"/> and the results collected for it so far.</summary>
internal sealed class PendingWatch
{
    /// <summary>The time allowed for an event from the end of the range to reach the journal.</summary>
    private static readonly TimeSpan EndGracePeriod = TimeSpan.FromSeconds(1);

    private readonly NetworkId? _network;
    private readonly List<JournalChange> _events = [];
    private ImmutableArray<StateChange> _state = [];
    private bool _stateReset;
    private bool _hasMore;
    private Refusal? _refusal;

    private PendingWatch(
        WatchCommand command,
        IActorRef replyTo,
        NetworkId? network,
        EndpointId? endpoint,
        Cursor? position,
        StateMark? mark
    )
    {
        (Command, ReplyTo, _network, Position, StateMark) = (command, replyTo, network, position, mark);
        Endpoints = endpoint is { } id ? [id] : command.RemovedEndpoints;
        FromNow = command.Events == WatchCommand.Now;
        Limit = Math.Clamp(command.Limit, 1, WatchCommand.MaxLimit);
    }

    public WatchCommand Command { get; }

    public IActorRef ReplyTo { get; }

    public int Limit { get; }

    /// <summary>The endpoints that the watch is limited to, or empty if it has no such filter.</summary>
    public ImmutableHashSet<EndpointId> Endpoints { get; }

    /// <summary>How long to wait for a change. The wait does not outlast the requested time range.</summary>
    public TimeSpan Wait => new[] { Command.Wait, WatchCommand.MaxWait, TimeToEnd }.Min();

    private TimeSpan TimeToEnd { get; init; }

    public bool FromNow { get; private set; }

    /// <summary>The cursor of the last event examined, or null if no events were requested.</summary>
    public Cursor? Position
    {
        get;
        set
        {
            field = value;
            FromNow = false;
        }
    }

    public StateMark? StateMark { get; private set; }

    public bool EventsReset { get; set; }

    /// <summary>Whether the wait time has elapsed.</summary>
    public bool IsExpired { get; set; }

    public bool HasChanges =>
        _refusal is not null || _events.Count > 0 || !_state.IsEmpty || EventsReset || _stateReset;

    public static (PendingWatch? Question, Refusal? Refusal) Parse(
        WatchCommand command,
        IActorRef replyTo,
        NodeContext node
    )
    {
        if (CheckRange(command) is { } invalidRange)
            return (null, new(RefusalCodes.RequestInvalid, $"{invalidRange}."));
        Cursor? position = null;
        if (command.Events is { Length: > 0 } events)
        {
            if (!Cursor.TryParse(events, out var cursor))
            {
                return (
                    null,
                    new(
                        RefusalCodes.CursorInvalid,
                        $"invalid event cursor '{events}'. Use the cursor of an earlier event, an event number, or 0 "
                            + "to start at the beginning."
                    )
                );
            }

            position = cursor;
        }
        else if (command.Events is not null)
        {
            position = Cursor.Beginning;
        }

        StateMark? mark =
            command.State is { Length: > 0 } state && Watching.StateMark.TryParse(state, out var parsed)
                ? parsed
                : null;
        if (command.State is { Length: > 0 } && mark is null)
        {
            return (
                null,
                new(
                    RefusalCodes.CursorInvalid,
                    $"invalid state cursor '{command.State}'. Use the value from the last response, or omit it."
                )
            );
        }

        var (network, endpoint, refusal) = ResolveFilters(command, node.ReadModels);
        var timeToEnd = command.Range.Until - node.Clock.GetUtcNow() + EndGracePeriod ?? TimeSpan.MaxValue;
        return refusal is null
            ? (new(command, replyTo, network, endpoint, position, mark) { TimeToEnd = timeToEnd }, null)
            : (null, refusal);
    }

    public bool Matches(StateItem item) =>
        (Command.Kinds.IsEmpty ? !StateItem.IsOnRequest(item.Kind) : Command.Kinds.Contains(item.Kind))
        && (_network is not { } network || item.NetworkId == network.Value)
        && MatchesEndpoint(item.Endpoint?.Endpoint);

    /// <summary>Collects the events after the watcher's cursor that match its filters.</summary>
    public void Collect(Page page, IHistory history)
    {
        if (Position!.Value.Ordering < page.Cut)
        {
            _refusal = new(
                RefusalCodes.HistoryCompacted,
                $"cannot resume after event {Position}: the journal was compacted up to event {page.Cut}. Read the "
                    + "current state again, then follow new events, or start from 0 to read all later ones."
            );
            return;
        }

        _hasMore = page.HasMore;
        foreach (var recorded in page.Events)
        {
            if (recorded.Cursor.Ordering <= Position!.Value.Ordering)
                continue;
            if (_events.Count == Limit)
            {
                _hasMore = true;
                return;
            }

            Position = recorded.Cursor;
            if (
                (_network is null || recorded.Network == _network)
                && MatchesEndpoint(recorded.Endpoint)
                && Command.Range.Contains(recorded.At)
            )
            {
                _events.Add(history.ToChange(recorded));
            }
        }
    }

    public void Collect(StateDelta delta)
    {
        (_state, StateMark) = (delta.Changes, delta.Mark);
        _stateReset |= delta.Reset;
        _hasMore |= delta.More;
    }

    public object ToReply() =>
        _refusal is not null
            ? new Refused(_refusal)
            : new WatchReply([.. _events], _state)
            {
                EventsMark = Position?.ToString(),
                StateMark = StateMark?.ToString(),
                EventsReset = EventsReset,
                StateReset = _stateReset,
                More = _hasMore,
                IsLast = TimeToEnd <= TimeSpan.Zero && !_hasMore,
            };

    private bool MatchesEndpoint(EndpointId? endpoint) =>
        Endpoints.IsEmpty || (endpoint is { } id && Endpoints.Contains(id));

    private static string? CheckRange(WatchCommand command) =>
        command is { Range.IsBounded: true, Events: null }
            ? "since and until apply only to journal events. Omit them, or also request events"
            : command.Range.Error;

    /// <summary>
    /// Resolves the filters. A full ID needs no lookup, because the journal also covers removed and non-local objects.
    /// </summary>
    private static (NetworkId?, EndpointId?, Refusal?) ResolveFilters(WatchCommand command, IClusterModels models)
    {
        NetworkId? network = null;
        if (command.Network is { Length: > 0 } name)
        {
            var (found, refusal) = NetworkId.TryParse(name, out var fullId)
                ? fullId
                : ReferenceResolver.ResolveNetwork(name, models);
            if (refusal is not null)
                return (null, null, refusal);
            network = found;
        }

        if (command.Endpoint is not { Length: > 0 } text || !command.RemovedEndpoints.IsEmpty)
            return (network, null, null);
        if (EndpointId.TryParse(text, out var id))
            return (network, id, null);
        var (endpoint, unknown) = ReferenceResolver.ResolveEndpoint(text, models);
        return (network, endpoint?.Endpoint, unknown);
    }
}
