using Akka.Actor;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Continuations for commands that only a journal failure can reject. On failure the continuation is skipped, and the
/// refusal tells the caller whether the command may have been persisted.
/// </summary>
internal static class Written
{
    public static Action<Refusal?> Then(Action next) => Then(ActorRefs.Nobody, next);

    public static Action<Refusal?> Then(IActorRef asker, Action next) =>
        refusal =>
        {
            if (refusal is null)
                next();
            else
                asker.Tell(new RegistryRefused(refusal));
        };
}
