using Akka.Actor;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Notifies <see cref="NetworksActor"/> that the actor of a detached network has stopped.</summary>
internal sealed record HostNetworkStopped(NetworkId Network) : INoSerializationVerificationNeeded;

/// <summary>The actors of this host's networks, children of <see cref="NetworksActor"/>.</summary>
internal sealed class HostNetworkActors(IActorContext context, NodeContext node, NetworkServices services)
{
    private readonly HashSet<NetworkId> _stopping = [];

    public bool Contains(NetworkId network) => !context.Child(network.Value).IsNobody();

    /// <summary>Returns whether the actor still exists but no longer processes messages.</summary>
    public bool IsStopping(NetworkId network) => _stopping.Contains(network);

    /// <summary>Returns the network's actor, starting it if necessary.</summary>
    public IActorRef GetOrStart(NetworkId network)
    {
        if (Contains(network))
            return context.Child(network.Value);
        var child = context.ActorOf(Props.Create<HostNetworkActor>(node, network, services), network.Value);
        child.Tell(new CompareBlocks(network)); // A previous instance may have stopped before comparing.
        return child;
    }

    public void Stop(NetworkId network)
    {
        var child = context.Child(network.Value);
        _stopping.Add(network);
        context.WatchWith(child, new HostNetworkStopped(network));
        context.Stop(child);
    }

    public void OnStopped(HostNetworkStopped stopped) => _stopping.Remove(stopped.Network);
}
