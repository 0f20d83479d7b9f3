using Akka.Actor;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>A continuation that an actor sends to itself when a task completes.</summary>
internal sealed record ActorContinuation(Action Run) : INoSerializationVerificationNeeded
{
    /// <param name="replyTo">The caller to notify if the continuation throws.</param>
    /// <param name="onError">The error handler, or null if the task never fails.</param>
    public static void Schedule<T>(
        Task<T> task,
        IActorRef actor,
        IActorRef replyTo,
        Action<T> onSuccess,
        Action<Exception>? onError = null
    ) =>
        task.PipeTo(
            actor,
            replyTo,
            success: result => new ActorContinuation(() => onSuccess(result)),
            failure: onError is null ? null : e => new ActorContinuation(() => onError(e))
        );
}
