namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>A command's outcome, and the callback to run once the events it depends on are persisted.</summary>
internal sealed record PendingReply<TEvent>(
    ImmutableArray<TEvent> Events,
    Refusal? Refusal,
    Action<Refusal?> Callback,
    IActorRef ReplyTo
)
{
    public bool IsProvisional { get; init; }
}

/// <summary>
/// Holds the replies to commands until their events are persisted. Events that queue up during one journal write form
/// the next batch.
/// </summary>
internal sealed class PendingReplyQueue<TEvent>
{
    private readonly List<PendingReply<TEvent>> _writing = [];

    /// <summary>Persisted commands whose replies are being sent.</summary>
    private readonly Queue<PendingReply<TEvent>> _replying = [];

    /// <summary>Commands whose callback threw. Their callers may not have received a reply.</summary>
    private readonly List<PendingReply<TEvent>> _failed = [];
    private readonly List<PendingReply<TEvent>> _waiting = [];

    public bool CanWrite => _waiting.Count > 0 && _writing.Count == 0;

    public bool IsEmpty => _waiting.Count == 0 && _writing.Count == 0;

    /// <summary>Whether no command of the current write needs an fsync.</summary>
    public bool IsProvisional => _writing.TrueForAll(p => p.IsProvisional);

    public void Add(PendingReply<TEvent> pending) => _waiting.Add(pending);

    public List<TEvent> BeginWrite()
    {
        _writing.AddRange(_waiting);
        _waiting.Clear();
        return [.. _writing.SelectMany(p => p.Events)];
    }

    public void EndWrite()
    {
        foreach (var written in _writing)
            _replying.Enqueue(written);
        _writing.Clear();
    }

    public bool TryDequeue([System.Diagnostics.CodeAnalysis.MaybeNullWhen(false)] out PendingReply<TEvent> next) =>
        _replying.TryDequeue(out next);

    public void MarkFailed(PendingReply<TEvent> pending) => _failed.Add(pending);

    /// <summary>Removes all pending commands and returns each with the error for its caller.</summary>
    public List<(PendingReply<TEvent> Pending, Refusal Refusal)> Drain(JournalFault fault)
    {
        List<(PendingReply<TEvent>, Refusal)> remaining =
        [
            .. _failed.Concat(_replying).Concat(_writing).Select(p => (p, fault.MaybeWritten)),
            .. _waiting.Select(p => (p, fault.NotWritten)),
        ];
        _failed.Clear();
        _replying.Clear();
        _writing.Clear();
        _waiting.Clear();
        return remaining;
    }
}
