using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>
/// Manages a network's endpoint actors. Each starts on demand and stops when it is idle or its endpoint is removed.
/// Messages that arrive while an actor is stopping are buffered for its next instance.
/// </summary>
internal sealed class EndpointActors(
    IEntity<HostNetworkCommand, HostNetworkState> network,
    IActorContext context,
    NodeContext node,
    IActorRef reconciler
)
{
    private readonly Dictionary<EndpointId, List<(object Message, IActorRef Sender)>> _stopping = [];

    public bool Contains(EndpointId endpoint) => !context.Child(endpoint.Value).IsNobody();

    public void Tell(EndpointId endpoint, object message, IActorRef sender)
    {
        if (_stopping.TryGetValue(endpoint, out var buffered))
            buffered.Add((message, sender));
        else
            Start(endpoint).Tell(message, sender);
    }

    public IActorRef Start(EndpointId endpoint)
    {
        var child = context.Child(endpoint.Value);
        return child.IsNobody()
            ? context.Watch(context.ActorOf(Props.Create<EndpointActor>(node, endpoint, reconciler), endpoint.Value))
            : child;
    }

    public void Stop(EndpointId endpoint)
    {
        if (_stopping.TryAdd(endpoint, []))
            context.Child(endpoint.Value).Tell(new EndpointActor.Stop());
    }

    /// <returns>True if the stop was requested, or false if the actor failed.</returns>
    public bool OnStopped(EndpointId endpoint)
    {
        if (!_stopping.Remove(endpoint, out var buffered))
            return false;
        foreach (var (message, sender) in buffered)
        {
            // Reject a buffered request if its endpoint has been removed: its addresses are no longer held.
            if (message is AdmittedEndpoint && !network.PendingState.Holders.ContainsKey(endpoint))
                sender.Tell(EndpointActor.JustRemoved);
            else
                Tell(endpoint, message, sender);
        }

        return true;
    }
}
