using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Removes a network from the cluster, which the registry allows once no host has endpoints in it.</summary>
internal sealed class RemoveNetworkHandler(NodeContext node, CommandBackend backend)
{
    public async Task<Result<NetworkReply>> Handle(RemoveNetworkCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetworkToRemove(command.Network, node.ReadModels);
        if (notFound is not null)
            return notFound;
        var name = node.View.Current.Networks.GetValueOrDefault(id)?.Spec?.Name ?? command.Network;
        return await Remove(id) is { } refusal ? refusal : new NetworkReply(id, name);
    }

    /// <summary>Removes the network and detaches it from this host. Returns the refusal, or null on success.</summary>
    /// <param name="expectedRevision">The revision that the network must have, or null for any.</param>
    public async Task<Refusal?> Remove(NetworkId network, long? expectedRevision = null)
    {
        var request = new RemoveNetworkRequest(node.Now(Principal.Current.Name), network)
        {
            ExpectedRevision = expectedRevision,
        };
        var refusal = (await backend.AskRegistry(request)).Refusal;
        if (refusal is null)
            await backend.Detach(network);
        return refusal;
    }
}
