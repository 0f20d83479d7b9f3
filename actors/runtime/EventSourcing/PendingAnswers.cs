using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>A decided command, and the callback to run once the events it depends on are persisted.</summary>
internal sealed record PendingAnswer<TEvent>(
    ImmutableArray<TEvent> Events,
    Refusal? Refusal,
    Action<Refusal?> Then,
    IActorRef Asker
);

/// <summary>
/// Queues decided commands until their replies are sent. Waiting commands are written as one batch as soon as the
/// previous write completes.
/// </summary>
internal sealed class PendingAnswers<TEvent>
{
    private readonly List<PendingAnswer<TEvent>> _writing = [];

    /// <summary>Persisted commands whose replies are being sent.</summary>
    private readonly Queue<PendingAnswer<TEvent>> _answering = [];

    /// <summary>Commands whose callback threw. Their callers may not have received a reply.</summary>
    private readonly List<PendingAnswer<TEvent>> _failed = [];
    private readonly List<PendingAnswer<TEvent>> _waiting = [];

    public bool MayWrite => _waiting.Count > 0 && _writing.Count == 0;

    public bool IsEmpty => _waiting.Count == 0 && _writing.Count == 0;

    public void Add(PendingAnswer<TEvent> pending) => _waiting.Add(pending);

    public List<TEvent> BeginWrite()
    {
        _writing.AddRange(_waiting);
        _waiting.Clear();
        return [.. _writing.SelectMany(p => p.Events)];
    }

    public void EndWrite()
    {
        foreach (var written in _writing)
            _answering.Enqueue(written);
        _writing.Clear();
    }

    public bool TryNext([System.Diagnostics.CodeAnalysis.MaybeNullWhen(false)] out PendingAnswer<TEvent> next) =>
        _answering.TryDequeue(out next);

    public void HasFailed(PendingAnswer<TEvent> pending) => _failed.Add(pending);

    /// <summary>Removes all pending commands and returns each with the error for its caller.</summary>
    public List<(PendingAnswer<TEvent> Pending, Refusal Refusal)> End(JournalFault fault)
    {
        List<(PendingAnswer<TEvent>, Refusal)> left =
        [
            .. _failed.Concat(_answering).Concat(_writing).Select(p => (p, fault.Written)),
            .. _waiting.Select(p => (p, fault.NotWritten)),
        ];
        _failed.Clear();
        _answering.Clear();
        _writing.Clear();
        _waiting.Clear();
        return left;
    }
}
