using Akka.Actor;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Tracks detachments inside <see cref="NetworksActor"/>. Both the removal command and the next catalogue request one,
/// so it runs once and every caller receives the reply.
/// </summary>
internal sealed class NetworkDetachments(NodeContext node, HostNetworkActors networks)
{
    private readonly Dictionary<NetworkId, List<IActorRef>> _askers = [];

    public IEnumerable<IActorRef> Askers => _askers.Values.SelectMany(askers => askers);

    public bool Has(NetworkId network) => _askers.ContainsKey(network);

    public void Detach(Detach detach, IActorRef asker)
    {
        var network = detach.Network;
        if (networks.IsStopping(network))
        {
            asker.Tell(new DetachResult(network));
        }
        else if (_askers.TryGetValue(network, out var askers))
        {
            askers.Add(asker);
        }
        else if (networks.Has(network) || node.View.Current.Networks.ContainsKey(network))
        {
            _askers[network] = [asker];
            networks.Get(network).Tell(detach);
        }
        else
        {
            asker.Tell(new DetachResult(network));
        }
    }

    public void Detached(DetachResult result)
    {
        if (!_askers.Remove(result.Network, out var askers))
            return;
        foreach (var asker in askers)
            asker.Tell(result);
        if (!node.View.Current.Networks.ContainsKey(result.Network))
            networks.Stop(result.Network);
    }

    /// <summary>Resends detach requests whose actor has stopped, for example after a journal failure.</summary>
    public void TryAgain()
    {
        foreach (var id in _askers.Keys.Where(id => !networks.Has(id)))
            networks.Get(id).Tell(new Detach(id));
    }
}
