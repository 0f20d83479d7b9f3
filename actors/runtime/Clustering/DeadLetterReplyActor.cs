using Akka.Actor;
using Akka.Event;
using IpvlanActors.Runtime.Protocol;
using IpvlanActors.Runtime.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Fails requests that became dead letters because their recipient had stopped. A <see cref="SupervisingActor"/>
/// handles those for its own child.
/// </summary>
internal sealed class DeadLetterReplyActor(bool isClusterSystem) : UntypedActor
{
    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));

    protected override void OnReceive(object message)
    {
        if (message is not DeadLetter letter || letter.Recipient.Path.Name == SupervisingActor.InstanceName)
            return;
        if (!isClusterSystem)
            FailureReplies.Tell(letter.Sender, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
        else if (letter.Message is IRegistryRequest or ReclaimHostBlocks or CheckedClaim)
            FailureReplies.Tell(letter.Sender, RegistryRefused.From(FailureReplies.Interrupted));
    }
}
