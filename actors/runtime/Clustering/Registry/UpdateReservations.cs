using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Tells the registry that a network's actor has journaled or refused an update.</summary>
internal sealed record NetworkUpdateEnded(NetworkId Network, Refusal? Refusal, IActorRef ReplyTo);

/// <summary>
/// Keeps subnets unique during network updates: new ones are reserved before the network's actor sees the update, and
/// old ones are freed afterwards. The network's journal decides whether the update happened, also after a crash. Runs
/// inside <see cref="RegistryActor"/>.
/// </summary>
internal sealed class UpdateReservations(IRegistry registry, NodeContext node)
{
    private readonly HashSet<NetworkId> _inProgress = [];

    public void Begin(NetworkId network, UpdateNetworkRequest request, IActorRef replyTo)
    {
        if (!_inProgress.Add(network))
        {
            replyTo.Tell(
                new RegistryRefused(
                    new(RefusalCodes.NotReady, $"network {request.Spec.Name} is already being updated. Retry shortly.")
                )
            );
            return;
        }

        registry.Decide(new ReserveUpdate(request.Stamp, network, request.Spec, request.IsDryRun), refusal =>
        {
            node.CrashPoint("network-update.reserved");
            if (refusal is null)
            {
                registry.GetNetworkActor(network).Tell(request, replyTo);
                return;
            }

            _inProgress.Remove(network);
            replyTo.Tell(new RegistryRefused(refusal));
        });
    }

    public void End(NetworkUpdateEnded ended)
    {
        var (network, refusal, replyTo) = ended;
        _inProgress.Remove(network);
        if (registry.Networks.Journals.GetValueOrDefault(network)?.State is not { Exists: true, Spec: { } spec } state)
        {
            replyTo.Tell(new RegistryRefused(new(RefusalCodes.NetworkUnknown, "the network has been removed.")));
            return;
        }

        registry.Decide(new RedefineNetwork(node.Now(), network, spec), PersistCallback.OnSuccess(replyTo, () =>
            {
                registry.Publish();
                replyTo.Tell(
                    refusal is null
                        ? new NetworkGranted(network, spec, state.Created.At, registry.Version)
                        : new RegistryRefused(refusal)
                );
            }));
    }

    /// <summary>Completes or cancels an update that a crash interrupted.</summary>
    public void OnRecovered(NetworkId network, NetworkState state)
    {
        if (state.Exists && registry.State.Networks.GetValueOrDefault(network)?.Equals(state.Spec) == false)
            registry.Decide(new RedefineNetwork(node.Now(), network, state.Spec!), _ => { });
    }
}
