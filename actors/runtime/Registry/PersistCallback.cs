using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Registry;

/// <summary>
/// Continuations for commands that only a journal failure can reject. On failure the continuation is skipped, and the
/// refusal tells the caller whether the command may have been persisted.
/// </summary>
internal static class PersistCallback
{
    public static Action<Refusal?> OnSuccess(Action next) => OnSuccess(ActorRefs.Nobody, next);

    public static Action<Refusal?> OnSuccess(IActorRef replyTo, Action next) =>
        refusal =>
        {
            if (refusal is null)
                next();
            else
                replyTo.Tell(new RegistryRefused(refusal));
        };
}
