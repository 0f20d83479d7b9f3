using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Chooses default subnets locally, before the registry is contacted.</summary>
/// <param name="getHostPrefixes">Routes and name servers of this host.</param>
internal sealed class DefaultSubnets(
    NodeContext node,
    NetlinkWorkerPool kernel,
    Func<ImmutableArray<Prefix>> getHostPrefixes
)
{
    public ImmutableArray<Prefix> GetLocalPrefixes(ObservedKernel observed) =>
        [.. observed.Addresses.Select(a => a.Address.Prefix), .. getHostPrefixes()];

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
            .. GetLocalPrefixes(await kernel.GetLinks()),
            .. avoid,
        ];
        return node.Pools.FindFirstFree(family, taken) is { } subnet
            ? (subnet, null)
            : (null, new(RefusalCodes.PoolsExhausted, node.Pools.FormatExhaustedError(family)));
    }
}
