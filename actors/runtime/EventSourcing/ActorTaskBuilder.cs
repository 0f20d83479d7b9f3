using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;

#pragma warning disable CA1822, IDE0060 // The compiler requires these instance members and parameters.

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>
/// Compiler support for async methods that return <see cref="ActorTask"/>. The constraints on TAwaiter make it a
/// compile error to await an ordinary task, which would resume outside the actor.
/// </summary>
internal readonly struct ActorTaskBuilder(ActorTask task)
{
    public ActorTask Task => task;

    public static ActorTaskBuilder Create() => new(new());

    public void Start<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine => machine.MoveNext();

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ActorTask
        where TMachine : IAsyncStateMachine => awaiter.OnCompleted(machine.MoveNext);

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ActorTask
        where TMachine : IAsyncStateMachine => AwaitOnCompleted(ref awaiter, ref machine);

    public void SetStateMachine(IAsyncStateMachine machine) { }

    public void SetResult() => task.Complete();

    public void SetException(Exception exception) => ExceptionDispatchInfo.Throw(exception);
}

/// <inheritdoc cref="ActorTaskBuilder"/>
internal readonly struct ActorTaskBuilder<T>(ActorTask<T> task)
{
    public ActorTask<T> Task => task;

    public static ActorTaskBuilder<T> Create() => new(new());

    public void Start<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine => machine.MoveNext();

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ActorTask
        where TMachine : IAsyncStateMachine => awaiter.OnCompleted(machine.MoveNext);

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ActorTask
        where TMachine : IAsyncStateMachine => AwaitOnCompleted(ref awaiter, ref machine);

    public void SetStateMachine(IAsyncStateMachine machine) { }

    public void SetResult(T result) => task.SetResult(result);

    public void SetException(Exception exception) => ExceptionDispatchInfo.Throw(exception);
}
