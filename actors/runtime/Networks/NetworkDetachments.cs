namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Tracks the networks being removed from this host. Runs inside <see cref="NetworksActor"/>. The user's command and
/// the registry's next broadcast both request the removal, so it runs once and every caller gets the reply.
/// </summary>
internal sealed class NetworkDetachments(NodeContext node, HostNetworkActors networks)
{
    private readonly Dictionary<NetworkId, List<IActorRef>> _callers = [];

    public IEnumerable<IActorRef> Callers => _callers.Values.SelectMany(callers => callers);

    public bool IsPending(NetworkId network) => _callers.ContainsKey(network);

    public void Detach(Detach detach, IActorRef replyTo)
    {
        var network = detach.Network;
        if (networks.IsStopping(network))
        {
            replyTo.Tell(new DetachResult(network));
        }
        else if (_callers.TryGetValue(network, out var callers))
        {
            callers.Add(replyTo);
        }
        else if (networks.Contains(network) || node.View.Current.Networks.ContainsKey(network))
        {
            _callers[network] = [replyTo];
            networks.GetOrStart(network).Tell(detach);
        }
        else
        {
            replyTo.Tell(new DetachResult(network));
        }
    }

    public void OnDetached(DetachResult result)
    {
        if (!_callers.Remove(result.Network, out var callers))
            return;
        foreach (var replyTo in callers)
            replyTo.Tell(result);
        if (!node.View.Current.Networks.ContainsKey(result.Network))
            networks.Stop(result.Network);
    }

    /// <summary>Resends detach requests whose actor has stopped, for example after a journal failure.</summary>
    public void Retry()
    {
        foreach (var id in _callers.Keys.Where(id => !networks.Contains(id)))
            networks.GetOrStart(id).Tell(new Detach(id));
    }
}
