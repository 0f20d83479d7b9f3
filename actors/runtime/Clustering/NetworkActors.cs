using Akka.Actor;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>To the registry: the actor of a network has stopped by itself.</summary>
internal sealed record NetworkStopped(NetworkId Network) : INoSerializationVerificationNeeded;

/// <summary>
/// The actors of the networks, children of the registry. One that stops by itself has a journal that failed, and takes
/// the registry with it: whatever waits for that network, be it a recovery, a name or a report, would wait for ever.
/// The registry is started again, and recovers them all.
/// </summary>
internal sealed class NetworkActors(IActorContext context, NodeContext node, IHostDirectory hosts)
{
    /// <summary>Started if need be.</summary>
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
