using System.Runtime.ExceptionServices;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>An event-sourced actor that handles requests with async methods. See <see cref="ActorTask"/>.</summary>
internal abstract class EntityActor<TDecider, TCommand, TEvent, TState>(string persistenceId)
    : DeciderActor<TDecider, TCommand, TEvent, TState>(persistenceId)
    where TDecider : IDecider<TCommand, TEvent, TState>
    where TCommand : notnull
    where TEvent : notnull
{
    private readonly Dictionary<ActorTask, IActorRef> _callers = [];

    /// <summary>
    /// Validates a command immediately. Completes with the refusal, or with null once its events are on disk.
    /// </summary>
    public ActorTask<Refusal?> Execute(TCommand command) => Execute(command, out _);

    /// <inheritdoc cref="Execute(TCommand)"/>
    /// <param name="isAccepted">Whether the decider accepted the command. The write can still fail.</param>
    public ActorTask<Refusal?> Execute(TCommand command, out bool isAccepted)
    {
        var persisted = new ActorTask<Refusal?>();
        isAccepted = Decide(command, persisted.SetResult);
        return persisted;
    }

    /// <summary>Executes a command whose events become durable with the next ordinary write of any actor.</summary>
    public ActorTask<Refusal?> ExecuteProvisionally(TCommand command)
    {
        var persisted = new ActorTask<Refusal?>();
        Decide(command, persisted.SetResult, isProvisional: true);
        return persisted;
    }

    /// <summary>Resumes inside the actor when the task completes. If the task fails, so does the actor.</summary>
    public ActorTask<T> WaitFor<T>(Task<T> task)
    {
        var resumed = new ActorTask<T>();
        ResumeAfter(task, resumed.SetResult, ExceptionDispatchInfo.Throw);
        return resumed;
    }

    /// <summary>Resumes inside the actor when the task completes, and converts its failure to a refusal.</summary>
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

    /// <summary>Completes after the operations that are running now, and after their <c>reply</c> callbacks.</summary>
    protected async ActorTask WaitForOperations()
    {
        foreach (var operation in _callers.Keys.ToList())
            await operation;
    }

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
