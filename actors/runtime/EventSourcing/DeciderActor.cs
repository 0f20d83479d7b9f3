using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>
/// Hosts a decider: recovers its state from events, decides commands, and replies only after the resulting events are
/// persisted. Commands that arrive during a write are decided against the pending state and batched into the next
/// write, so a busy actor does not need one fsync per command.
/// </summary>
public abstract class DeciderActor<TDecider, TCommand, TEvent, TState>(string persistenceId)
    : SnapshottingActor<TState>(persistenceId)
    where TDecider : IDecider<TCommand, TEvent, TState>
    where TCommand : notnull
    where TEvent : notnull
{
    private readonly string _kind = Instruments.KindOf(persistenceId);
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly PendingAnswers<TEvent> _pending = new();

    /// <summary>The state after each event that is not yet persisted.</summary>
    private readonly Queue<TState> _ahead = [];
    private TState _decided = TDecider.Initial;
    private bool _together;
    private IActorRef? _answered;

    /// <summary>The error for all further commands once the actor has failed or stopped; otherwise null.</summary>
    private Refusal? _ended;

    /// <summary>The persisted state.</summary>
    protected TState State { get; private set; } = TDecider.Initial;

    /// <summary>The state including pending writes.</summary>
    protected TState Decided => _decided;

    /// <summary>
    /// The caller of the current operation. Continuations use it as their sender, so it is notified if they fail.
    /// </summary>
    protected IActorRef Asker => _answered ?? Sender;

    /// <summary>Converts an error to the reply type that this actor's callers expect.</summary>
    protected virtual object AsAnswer(Refusal why) => Unanswered.InHost(why);

    /// <summary>
    /// Stops a failed child, which is recovered from its journal on next use. A restart would deliver the old
    /// instance's continuations to the new one, and the parent would not learn that work was lost.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => Akka.Actor.SupervisorStrategy.StoppingStrategy;

    /// <summary>
    /// Decides a command. <paramref name="then"/> receives the error, or null, once all events that the result depends
    /// on are persisted. It runs synchronously only if there is nothing to write.
    /// </summary>
    /// <returns>Whether the command was accepted.</returns>
    protected bool Decide(TCommand command, Action<Refusal?> then)
    {
        if (_ended is not null)
        {
            then(_ended);
            return false;
        }

        switch (TDecider.Decide(command, _decided))
        {
            case Decision<TEvent>.Refused refused:
                Answer(new([], refused.Why, then, Asker));
                return false;
            case Decision<TEvent>.Accepted accepted:
                foreach (var @event in accepted.Events)
                    _ahead.Enqueue(_decided = TDecider.Evolve(_decided, @event));
                Answer(new(accepted.Events, null, then, Asker));
                return true;
            case var other:
                throw new UnreachableException($"Unknown decision type {other.GetType().Name}.");
        }
    }

    /// <summary>Persists all commands decided in the callback as one write. Their replies follow that write.</summary>
    protected void Together(Action decide)
    {
        _together = true;
        try
        {
            decide();
        }
        finally
        {
            _together = false;
        }

        if (_pending.MayWrite)
            Write();
    }

    /// <summary>Called for each event after it is persisted and before any reply. Not called in recovery.</summary>
    protected virtual void Happened(TEvent @event) { }

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case SnapshotOffer { Snapshot: TState kept } offer:
                State = _decided = kept;
                Recovered(offer);
                break;
            case TEvent @event:
                State = _decided = TDecider.Evolve(State, @event);
                break;
            case RecoveryCompleted:
                Instruments.Recovered(_kind, Stopwatch.GetElapsedTime(_started));
                KeepIfLong(State);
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
            @event.GetType().Name,
            sequenceNr
        );
        End(JournalFault.Of(cause));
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
            End(JournalFault.Interrupted);
            Unanswered.Tell(Sender, AsAnswer(Unanswered.Interrupted));
            OnFault();
            throw;
        }
    }

    /// <summary>Fails pending commands, whose callers would otherwise never get a reply.</summary>
    protected override void PostStop()
    {
        End(JournalFault.Interrupted);
        base.PostStop();
    }

    private void End(JournalFault fault)
    {
        _ended = fault.NotWritten;
        foreach (var (pending, refusal) in _pending.End(fault))
        {
            try
            {
                pending.Then(refusal);
            }
            catch (Exception e) // keep notifying the remaining callers
            {
                Log.Warning(e, "{PersistenceId} failed to notify a pending caller while stopping", PersistenceId);
                Unanswered.Tell(pending.Asker, AsAnswer(refusal));
            }
        }
    }

    private void Answer(PendingAnswer<TEvent> pending)
    {
        if (pending.Events.IsEmpty && _pending.IsEmpty)
        {
            Tell(pending);
            return;
        }

        _pending.Add(pending);
        if (_pending.MayWrite && !_together)
            Write();
    }

    /// <summary>Persists all queued events in one write.</summary>
    private void Write()
    {
        var events = _pending.BeginWrite();
        if (events.Count == 0)
        {
            Written();
            return;
        }

        var left = events.Count;
        var asked = Stopwatch.GetTimestamp();
        PersistAllAsync(events, @event =>
        {
            State = _ahead.Dequeue();
            Happened(@event);
            if (--left > 0)
                return;
            Instruments.Journaled(_kind, Stopwatch.GetElapsedTime(asked));
            Written();
        });
    }

    private void Written()
    {
        _pending.EndWrite();
        while (_pending.TryNext(out var next))
            Tell(next);
        KeepIfLong(State);
        if (_pending.MayWrite)
            Write();
    }

    private void Tell(PendingAnswer<TEvent> pending)
    {
        var before = _answered;
        _answered = pending.Asker;
        try
        {
            pending.Then(pending.Refusal);
        }
        catch
        {
            _pending.HasFailed(pending);
            throw;
        }
        finally
        {
            _answered = before;
        }
    }
}
