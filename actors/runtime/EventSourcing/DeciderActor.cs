using System.Diagnostics;
using Akka.Persistence;
using Akka.Persistence.Journal;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>
/// Base class for event-sourced actors: recovers state from events, turns commands into events, and replies only after
/// they are persisted. Commands that arrive during a write are validated against the pending state and batched into the
/// next write, so a busy actor does not need one fsync per command.
/// </summary>
public abstract class DeciderActor<TDecider, TCommand, TEvent, TState>(string persistenceId)
    : SnapshottingActor<TState>(persistenceId)
    where TDecider : IDecider<TCommand, TEvent, TState>
    where TCommand : notnull
    where TEvent : notnull
{
    /// <summary>Lets the SQLite plugin commit an event without an fsync.</summary>
    private static readonly ImmutableHashSet<string> ProvisionalTag = ["provisional"];

    private readonly string _kind = Instruments.GetEntityKind(persistenceId);
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly PendingReplyQueue<TEvent> _pending = new();

    /// <summary>The state after each event that is not yet persisted.</summary>
    private readonly Queue<TState> _unpersistedStates = [];
    private TState _pendingState = TDecider.Initial;
    private bool _isBatching;
    private IActorRef? _replyTo;

    /// <summary>The error for all further commands once the actor has failed or stopped; otherwise null.</summary>
    private Refusal? _stopRefusal;

    /// <summary>The persisted state.</summary>
    protected internal TState State { get; private set; } = TDecider.Initial;

    /// <summary>The state including pending writes. Commands are validated against this state.</summary>
    protected internal TState PendingState => _pendingState;

    /// <summary>
    /// The caller of the current operation. It is also notified if a later asynchronous step of the operation fails.
    /// </summary>
    protected IActorRef ReplyTo => _replyTo ?? Sender;

    /// <summary>Converts an error to the reply type that this actor's callers expect.</summary>
    protected virtual object ToReply(Refusal reason) => FailureReplies.ToLocalReply(reason);

    /// <summary>
    /// Stops a failed child, which is recovered from its journal on next use. A restart would deliver the old
    /// instance's continuations to the new one, and the parent would not learn that work was lost.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => Akka.Actor.SupervisorStrategy.StoppingStrategy;

    /// <summary>
    /// Turns a command into events. <paramref name="callback"/> receives the error, or null, once all events that the
    /// result depends on are persisted. It runs synchronously only if there is nothing to write.
    /// </summary>
    /// <param name="isProvisional">
    /// Whether a later write to this journal precedes any acknowledgement, so that its fsync can cover these events.
    /// </param>
    /// <returns>Whether the command was accepted.</returns>
    protected bool Decide(TCommand command, Action<Refusal?> callback, bool isProvisional = false)
    {
        if (_stopRefusal is not null)
        {
            callback(_stopRefusal);
            return false;
        }

        switch (TDecider.Decide(command, _pendingState))
        {
            case Decision<TEvent>.Refused refused:
                EnqueueReply(new([], refused.Reason, callback, ReplyTo));
                return false;
            case Decision<TEvent>.Accepted accepted:
                foreach (var @event in accepted.Events)
                    _unpersistedStates.Enqueue(_pendingState = TDecider.Evolve(_pendingState, @event));
                EnqueueReply(new(accepted.Events, null, callback, ReplyTo) { IsProvisional = isProvisional });
                return true;
            case var other:
                throw new UnreachableException($"Unknown decision type {other.GetType().Name}.");
        }
    }

    /// <summary>Calls back like <see cref="Decide"/> for a command without events.</summary>
    protected void WhenPersisted(Action<Refusal?> callback)
    {
        if (_stopRefusal is null)
            EnqueueReply(new([], null, callback, ReplyTo));
        else
            callback(_stopRefusal);
    }

    /// <summary>Persists all commands decided in the callback as one write. Their replies follow that write.</summary>
    protected internal void PersistAsBatch(Action decide)
    {
        _isBatching = true;
        try
        {
            decide();
        }
        finally
        {
            _isBatching = false;
        }

        if (_pending.CanWrite)
            Write();
    }

    /// <summary>Called for each event after it is persisted and before any reply. Not called in recovery.</summary>
    protected virtual void OnEventPersisted(TEvent @event) { }

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case SnapshotOffer { Snapshot: TState snapshot } offer:
                State = _pendingState = snapshot;
                OnSnapshotRecovered(offer);
                break;
            case TEvent @event:
                State = _pendingState = TDecider.Evolve(State, @event);
                break;
            case RecoveryCompleted:
                Instruments.RecordRecovery(_kind, Stopwatch.GetElapsedTime(_started));
                SaveSnapshotIfDue(State);
                break;
        }
    }

    /// <summary>
    /// Fails all pending commands after a write error. The actor then stops, because its state is uncertain.
    /// </summary>
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        Log.Error(
            cause,
            "journal failed: {PersistenceId} could not persist {Event} as {SequenceNr}",
            PersistenceId,
            ((@event as Tagged?)?.Payload ?? @event).GetType().Name,
            sequenceNr
        );
        FailPending(JournalFault.FromException(cause));
    }

    /// <summary>Fails the actor, since a rejected event would leave its state ahead of the journal.</summary>
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        base.OnPersistRejected(cause, @event, sequenceNr);
        throw new InvalidOperationException($"{PersistenceId}: the journal rejected {@event.GetType().Name}.", cause);
    }

    /// <summary>
    /// Called after an unhandled exception, so that a subclass can request cleanup of unfinished work.
    /// </summary>
    protected virtual void OnFault() { }

    /// <summary>On an exception, notifies the current sender and all pending callers.</summary>
    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            return base.AroundReceive(receive, message);
        }
        catch
        {
            FailPending(JournalFault.Interrupted);
            FailureReplies.Tell(Sender, ToReply(FailureReplies.Interrupted));
            OnFault();
            throw;
        }
    }

    /// <summary>Fails pending commands, whose callers would otherwise never get a reply.</summary>
    protected override void PostStop()
    {
        FailPending(JournalFault.Interrupted);
        base.PostStop();
    }

    private void FailPending(JournalFault fault)
    {
        _stopRefusal = fault.NotWritten;
        foreach (var (pending, refusal) in _pending.Drain(fault))
        {
            try
            {
                pending.Callback(refusal);
            }
            catch (Exception e) // keep notifying the remaining callers
            {
                Log.Warning(e, "{PersistenceId} failed to notify a pending caller while stopping", PersistenceId);
                FailureReplies.Tell(pending.ReplyTo, ToReply(refusal));
            }
        }
    }

    private void EnqueueReply(PendingReply<TEvent> pending)
    {
        if (pending.Events.IsEmpty && _pending.IsEmpty)
        {
            RunCallback(pending);
            return;
        }

        _pending.Add(pending);
        if (_pending.CanWrite && !_isBatching)
            Write();
    }

    /// <summary>Persists all queued events in one write.</summary>
    private void Write()
    {
        var events = _pending.BeginWrite();
        if (events.Count == 0)
        {
            OnBatchPersisted();
            return;
        }

        var remaining = events.Count;
        var startedAt = Stopwatch.GetTimestamp();
        var isProvisional = _pending.IsProvisional;
        PersistAllAsync(events.Select(object (e) => isProvisional ? new Tagged(e, ProvisionalTag) : e), _ =>
        {
            State = _unpersistedStates.Dequeue();
            OnEventPersisted(events[^remaining]);
            if (--remaining > 0)
                return;
            Instruments.RecordJournalWrite(_kind, Stopwatch.GetElapsedTime(startedAt));
            OnBatchPersisted();
        });
    }

    private void OnBatchPersisted()
    {
        _pending.EndWrite();
        while (_pending.TryDequeue(out var next))
            RunCallback(next);
        SaveSnapshotIfDue(State);
        if (_pending.CanWrite)
            Write();
    }

    private void RunCallback(PendingReply<TEvent> pending)
    {
        var previous = _replyTo;
        _replyTo = pending.ReplyTo;
        try
        {
            pending.Callback(pending.Refusal);
        }
        catch
        {
            _pending.MarkFailed(pending);
            throw;
        }
        finally
        {
            _replyTo = previous;
        }
    }
}
