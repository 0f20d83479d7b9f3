using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Chooses default subnets locally, before the registry is contacted.</summary>
/// <param name="surroundings">Routes and name servers of this host.</param>
internal sealed class DefaultSubnets(NodeContext node, KernelLanes kernel, Func<ImmutableArray<Prefix>> surroundings)
{
    public ImmutableArray<Prefix> TakenHere(ObservedKernel observed) =>
        [.. observed.Addresses.Select(a => a.Address.Prefix), .. surroundings()];

    /// <param name="avoid">Subnets chosen earlier for networks that do not exist yet.</param>
    /// <returns>A free subnet, or a refusal if there is none.</returns>
    public async Task<(Prefix? Subnet, Refusal? Refusal)> Choose(IpFamily family, ImmutableArray<Prefix> avoid)
    {
        var networks = node
            .ReadModels.Catalogue.Current.Networks.Values.Select(n => n.Spec)
            .Concat(node.View.Current.Networks.Values.Select(n => n.Spec!));
        ImmutableArray<Prefix> taken =
        [
            .. networks.SelectMany(n => n.Subnets).Select(s => s.Prefix),
            .. TakenHere(await kernel.Links()),
            .. avoid,
        ];
        return node.Pools.FirstFree(family, taken) is { } subnet
            ? (subnet, null)
            : (null, new(RefusalCodes.PoolsExhausted, node.Pools.Exhausted(family)));
    }
}
