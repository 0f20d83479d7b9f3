using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Forwards the registry's requests to this host's networks.</summary>
internal sealed class HostRequestHandler(NodeContext node, IActorRef networks)
{
    public Task<BlocksSurrendered> Handle(SurrenderRequest surrender) =>
        Surrender(surrender.Network, new Surrender(ToLocalId(surrender.Network)));

    public Task<BlocksSurrendered> Handle(PrepareUpdateRequest update) =>
        Surrender(update.Network, new Surrender(ToLocalId(update.Network)) { Update = update });

    public Task<BlocksSurrendered> Handle(RecallRequest recall) =>
        Surrender(recall.Network, new Surrender(ToLocalId(recall.Network)) { Address = recall.Address });

    private async Task<BlocksSurrendered> Surrender(NetworkId network, Surrender request)
    {
        if (CheckCanSurrender(network) is { } refusal)
            return new(network, node.Host, refusal);
        var reply = await Ask(request);
        return new(network, node.Host, reply.Refusal) { Claims = reply.Refusal is null ? reply.Value.Claims : [] };
    }

    public async Task<AddressLoan> Handle(LendRequest lend)
    {
        var reply = await Ask(new Lend(ToLocalId(lend.Network), lend.Address, lend.To, lend.Epoch));
        return new(lend.Network, lend.Address, lend.Epoch, reply.Refusal);
    }

    private async Task<Result<T>> Ask<T>(IRequest<T> request)
        where T : notnull
    {
        try
        {
            return await networks.Request(request, ClusterNodeActor.RequestTimeout);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new Refusal(RefusalCodes.NotReady, $"request to host {node.HostName} timed out. Retry shortly.");
        }
    }

    private NetworkId ToLocalId(NetworkId network) => node.ReadModels.Catalogue.Current.GetKey(network);

    /// <summary>
    /// Returns why this host cannot release the network's address blocks, or null if it can. During recovery,
    /// containers that are missing from the journal may still be using them.
    /// </summary>
    private Refusal? CheckCanSurrender(NetworkId network)
    {
        var (catalogue, kernel) = (node.ReadModels.Catalogue.Current, node.ReadModels.Kernel.Current);
        var isMerging =
            catalogue.Cluster != default
            && node.View.Current.Host.Cluster is { } cluster
            && cluster.Id != default
            && cluster.Id != catalogue.Cluster;
        if (isMerging || !kernel.IsScanComplete)
            return new(RefusalCodes.NotReady, $"host {node.HostName} is still joining the cluster. Retry shortly.");
        return node.ReadModels.GetUnjournaledAddresses(network).Any()
            ? new(
                RefusalCodes.NetworkInUse,
                $"host {node.HostName} has running containers on this network whose endpoints have not been recovered "
                    + "yet. Run 'ipvlanctl status' on that host."
            )
            : null;
    }
}
