using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Detects a pod network on a link that does not connect the nodes, although another link does.</summary>
internal static class ParentMismatch
{
    /// <summary>Returns the problem of this host's network, or null.</summary>
    public static HealthCondition? Find(NetworkId network, IRouteModels models) =>
        Find(
            models.View.Current.Networks.GetValueOrDefault(network)?.Parent?.Name,
            models.Fabric.Current.LocalVtep?.Address,
            models.Kernel.Current.Observed,
            models
                .Routes.Current.Advertised.Where(r => r.Verdict.Network == network && !models.IsHostStale(r.Owner))
                .Select(r => r.Verdict),
            models.Peers.Current.Dead
        );

    /// <summary>
    /// Reports a problem only if no route works. Otherwise one broken node would make all others unavailable.
    /// </summary>
    /// <param name="address">This host's cluster address, which is its Node's InternalIP.</param>
    /// <param name="routes">The routes to the blocks of the hosts that are reachable at their cluster address.</param>
    public static HealthCondition? Find(
        LinkName? parent,
        Ip? address,
        ObservedKernel kernel,
        IEnumerable<RouteVerdict> routes,
        ImmutableHashSet<Hop> dead
    )
    {
        if (parent is null || ClusterLink.Find(address, kernel) is not var (link, subnet) || link == parent)
            return null;
        if (routes.Select(IsBroken).DefaultIfEmpty(false).Contains(false))
            return null;
        return HealthCondition.Error(
            HealthCodes.PodNetwork,
            $"pods cannot reach other nodes, because the network {PodNetwork.Name} uses {parent}, on which the other "
                + $"nodes are unreachable or have this node's address. The InternalIP {address} is on {link}",
            $"Drain the nodes, and run 'ipvlanctl network update -o parent={subnet} {PodNetwork.Name}' with a subnet "
                + "that contains every node's InternalIP."
        );

        bool IsBroken(RouteVerdict verdict) =>
            verdict.Rejection is { Code: RejectCodes.NextHop, HasGracePeriod: false }
            || (Hop.FromRoute(verdict.Route) is { } hop && dead.Contains(hop));
    }
}
