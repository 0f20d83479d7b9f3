using Akka.Actor;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Registry;

/// <summary>Tells the registry that a network actor stopped unexpectedly.</summary>
internal sealed record NetworkStopped(NetworkId Network) : INoSerializationVerificationNeeded;

/// <summary>
/// Manages the registry's child network actors. If one stops because its journal failed, the registry restarts and
/// recovers all of them. Otherwise anything waiting for that network would hang.
/// </summary>
internal sealed class NetworkActors(IActorContext context, NodeContext node, IHostDirectory hosts)
{
    /// <summary>Returns a network's actor, starting it if necessary.</summary>
    public IActorRef Get(NetworkId network)
    {
        var child = context.Child(network.Value);
        return child.IsNobody()
            ? context.WatchWith(
                context.ActorOf(Props.Create<NetworkActor>(node, network, hosts), network.Value),
                new NetworkStopped(network)
            )
            : child;
    }

    public void Stop(NetworkId network)
    {
        if (context.Child(network.Value) is var child && !child.IsNobody())
            context.Stop(context.Unwatch(child));
    }
}
