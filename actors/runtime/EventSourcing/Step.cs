using Akka.Actor;

namespace IpvlanActors.Runtime.EventSourcing;

/// <summary>A continuation that an actor sends to itself when a task completes.</summary>
internal sealed record Step(Action Next) : INoSerializationVerificationNeeded
{
    /// <param name="asker">The caller to notify if the continuation throws.</param>
    /// <param name="failed">The error handler, or null if the task never fails.</param>
    public static void After<T>(
        Task<T> task,
        IActorRef actor,
        IActorRef asker,
        Action<T> next,
        Action<Exception>? failed = null
    ) =>
        task.PipeTo(
            actor,
            asker,
            success: result => new Step(() => next(result)),
            failure: failed is null ? null : e => new Step(() => failed(e))
        );
}
