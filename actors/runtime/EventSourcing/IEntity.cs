using Akka.Event;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>The state and journal of an event-sourced actor, for the operations that run inside it.</summary>
internal interface IEntity<in TCommand, out TState>
{
    /// <summary>The persisted state.</summary>
    TState State { get; }

    /// <summary>The state including pending writes. Commands are validated against this state.</summary>
    TState PendingState { get; }

    ILoggingAdapter Log { get; }

    /// <summary>
    /// Validates a command immediately. Completes with the refusal, or with null once its events are on disk.
    /// </summary>
    ActorTask<Refusal?> Execute(TCommand command);

    /// <inheritdoc cref="Execute(TCommand)"/>
    /// <param name="isAccepted">Whether the decider accepted the command. The write can still fail.</param>
    ActorTask<Refusal?> Execute(TCommand command, out bool isAccepted);

    /// <summary>Persists the events of all commands executed in the callback as one write.</summary>
    void PersistAsBatch(Action execute);

    /// <summary>Resumes inside the actor when the task completes. If the task fails, so does the actor.</summary>
    ActorTask<T> WaitFor<T>(Task<T> task);

    /// <summary>Resumes inside the actor when the task completes, and converts its failure to a refusal.</summary>
    ActorTask<Result<T>> WaitFor<T>(Task<T> task, Func<Exception, Refusal> toRefusal)
        where T : notnull;
}
