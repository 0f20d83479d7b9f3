using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Forwards the registry's requests to this host's networks.</summary>
internal sealed class HostQuestions(NodeContext node, IActorRef networks)
{
    private Refusal Late => new(RefusalCodes.NotReady, $"request to host {node.HostName} timed out. Retry shortly.");

    public async Task<BlocksSurrendered> Ask(SurrenderRequest surrender)
    {
        if (WhyNotSurrendered(surrender.Network) is { } refusal)
            return new(surrender.Network, node.Host, refusal);

        try
        {
            var answer = await networks.Ask<object>(
                new Surrender(LocalId(surrender.Network)),
                ClusterNodeActor.Patience
            );
            return new(surrender.Network, node.Host, answer as Refusal)
            {
                Claims = answer is BlocksGivenUp given ? given.Claims : [],
            };
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(surrender.Network, node.Host, Late);
        }
    }

    public async Task<AddressLoan> Ask(LendRequest lend)
    {
        try
        {
            var answer = await networks.Ask<object>(
                new Lend(LocalId(lend.Network), lend.Address, lend.To, lend.Epoch),
                ClusterNodeActor.Patience
            );
            return new(lend.Network, lend.Address, lend.Epoch, answer as Refusal);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(lend.Network, lend.Address, lend.Epoch, Late);
        }
    }

    private NetworkId LocalId(NetworkId network) => node.ReadModels.Catalogue.Current.KeyOf(network);

    /// <summary>The journal alone does not prove that a network is unused while this host is recovering.</summary>
    private Refusal? WhyNotSurrendered(NetworkId network)
    {
        var (catalogue, kernel) = (node.ReadModels.Catalogue.Current, node.ReadModels.Kernel.Current);
        var isMerging =
            catalogue.Cluster != default
            && node.View.Current.Host.Cluster is { } cluster
            && cluster.Id != default
            && cluster.Id != catalogue.Cluster;
        if (isMerging || !kernel.IsSurveyed)
            return new(RefusalCodes.NotReady, $"host {node.HostName} is still joining the cluster. Retry shortly.");
        return node.ReadModels.UnjournaledIn(network).Any()
            ? new(
                RefusalCodes.NetworkInUse,
                $"host {node.HostName} has running containers on this network whose endpoints have not been recovered "
                    + "yet. Run 'ipvlanctl status' on that host."
            )
            : null;
    }
}
