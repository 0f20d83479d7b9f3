using System.Runtime.ExceptionServices;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>An event-sourced actor that handles requests with async methods. See <see cref="ActorTask"/>.</summary>
internal abstract class EntityActor<TDecider, TCommand, TEvent, TState>(string persistenceId)
    : DeciderActor<TDecider, TCommand, TEvent, TState>(persistenceId),
        IEntity<TCommand, TState>
    where TDecider : IDecider<TCommand, TEvent, TState>
    where TCommand : notnull
    where TEvent : notnull
{
    private readonly Dictionary<ActorTask, IActorRef> _callers = [];

    TState IEntity<TCommand, TState>.State => State;

    TState IEntity<TCommand, TState>.PendingState => PendingState;

    ILoggingAdapter IEntity<TCommand, TState>.Log => Log;

    void IEntity<TCommand, TState>.PersistAsBatch(Action execute) => PersistAsBatch(execute);

    public ActorTask<Refusal?> Execute(TCommand command) => Execute(command, out _);

    public ActorTask<Refusal?> Execute(TCommand command, out bool isAccepted)
    {
        var persisted = new ActorTask<Refusal?>();
        isAccepted = Decide(command, persisted.SetResult);
        return persisted;
    }

    public ActorTask<T> WaitFor<T>(Task<T> task)
    {
        var resumed = new ActorTask<T>();
        ResumeAfter(task, resumed.SetResult, ExceptionDispatchInfo.Throw);
        return resumed;
    }

    public ActorTask<Result<T>> WaitFor<T>(Task<T> task, Func<Exception, Refusal> toRefusal)
        where T : notnull
    {
        var resumed = new ActorTask<Result<T>>();
        ResumeAfter(task, value => resumed.SetResult(value), e => resumed.SetResult(toRefusal(e)));
        return resumed;
    }

    protected abstract void OnRequest(object message);

    protected sealed override void OnCommand(object message)
    {
        if (message is Continuation continuation)
            continuation.Run();
        else
            OnRequest(message);
    }

    /// <summary>When the operation completes, calls <c>reply</c> with the requester and the result.</summary>
    protected void Run<T>(ActorTask<T> operation, Action<IActorRef, T> reply) => _ = Track(operation, reply);

    /// <summary>Fails the requests whose operations can no longer complete.</summary>
    protected override void PostStop()
    {
        base.PostStop();
        foreach (var replyTo in _callers.Values)
            FailureReplies.Tell(replyTo, ToReply(FailureReplies.Interrupted));
    }

    private async ActorTask Track<T>(ActorTask<T> operation, Action<IActorRef, T> reply)
    {
        var replyTo = _callers[operation] = Sender;
        reply(replyTo, await operation);
        _callers.Remove(operation);
    }

    private void ResumeAfter<T>(Task<T> task, Action<T> onSuccess, Action<Exception> onError) =>
        task.PipeTo(
            Self,
            ActorRefs.Nobody,
            success: value => new Continuation(() => onSuccess(value)),
            failure: e => new Continuation(() => onError(e))
        );

    private sealed record Continuation(Action Run);
}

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
