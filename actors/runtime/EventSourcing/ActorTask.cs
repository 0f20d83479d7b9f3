using System.Runtime.CompilerServices;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>The return type of async methods that run inside an actor.</summary>
/// <remarks>
/// Akka's async handlers suspend the mailbox, which would serialize all joins and prevent batched journal writes. A
/// <see cref="Task"/> may resume on any thread. An actor task instead resumes its awaiters synchronously, within the
/// message that completes it, so they can use the actor's state. Other messages are handled during an await, so state
/// must be read again after each one. An exception is not passed to the awaiter; it fails the actor.
/// </remarks>
[AsyncMethodBuilder(typeof(ActorTaskBuilder))]
internal class ActorTask : INotifyCompletion
{
    private Action? _continuations;

    public bool IsCompleted { get; private set; }

    public ActorTask GetAwaiter() => this;

    public void GetResult()
    {
        if (!IsCompleted)
            throw new InvalidOperationException("The actor task has not completed.");
    }

    public void OnCompleted(Action continuation) => _continuations += continuation;

    /// <summary>Resumes the awaiters in order.</summary>
    public void Complete()
    {
        var continuations = _continuations;
        (IsCompleted, _continuations) = (true, null);
        continuations?.Invoke();
    }
}

/// <summary>An <see cref="ActorTask"/> with a result.</summary>
[AsyncMethodBuilder(typeof(ActorTaskBuilder<>))]
internal sealed class ActorTask<T> : ActorTask
{
    private T _result = default!;

    public new ActorTask<T> GetAwaiter() => this;

    public new T GetResult()
    {
        base.GetResult();
        return _result;
    }

    /// <summary>Completes the task. Later calls have no effect.</summary>
    public void SetResult(T result)
    {
        if (IsCompleted)
            return;
        _result = result;
        Complete();
    }
}
