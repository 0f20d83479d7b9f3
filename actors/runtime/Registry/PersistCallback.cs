using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Registry;

/// <summary>
/// Creates callbacks that run the next step once a command is persisted. Use them for commands that can fail only in
/// the journal. On failure, the caller gets an error that states whether the command may have been persisted.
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
