using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Fits the routes of a CNI definition into a container that may have routes to the same destinations. Like the
/// reference plugin, ipvland puts such an IPv4 route before the existing one. A route gets the next free metric instead
/// if it is IPv6, where the kernel would split the traffic, or a default route that must yield to the existing one.
/// </summary>
public static class CniRoutes
{
    /// <summary>Returns whether another program provides the default route for one of the network's families.</summary>
    public static bool HasForeignDefault(ObservedSandbox sandbox, NetworkSpec network) =>
        sandbox.UnmanagedRoutes.Any(r => r.IsDefault && network.GetSubnets(r.Destination.Family).Any());

    /// <param name="routes">The routes in iproute2 syntax. Invalid ones are left for the join to reject.</param>
    /// <param name="sandbox">The container's state, or null if this is its first interface.</param>
    /// <param name="bringsDefault">See <see cref="EndpointSpec.BringsDefault"/>.</param>
    /// <returns>The routes, and the value for <see cref="EndpointSpec.PrependsRoutes"/>.</returns>
    public static (ImmutableArray<string> Routes, bool Prepends) Fit(
        ImmutableArray<string> routes,
        CniDefinition definition,
        NetworkSpec network,
        ObservedSandbox? sandbox,
        bool? bringsDefault
    )
    {
        var own = sandbox?.Slaves.SelectMany(s => s.Routes).ToList() ?? [];
        // ContainerRoutes replaces the default route of another endpoint on request.
        var existing = own.Where(r => !(r.IsDefault && bringsDefault == true)).Concat(sandbox?.UnmanagedRoutes ?? []);
        var connected = definition.Subnets.Where(s => s.Prefix.Family == IpFamily.V4).Select(s => (s.Prefix, 0u, 0u));
        var taken = existing.Select(r => r.Key).Concat(connected).ToHashSet();
        var prepends = false;
        ImmutableArray<string> fitted =
        [
            .. routes.Select(text => GivenRoute.TryParse(text, out var route) ? FitRoute(route).ToString() : text),
        ];
        return (fitted, prepends);

        GivenRoute FitRoute(GivenRoute route)
        {
            var family = route.Destination.Family;
            var yields =
                family == IpFamily.V6
                || (
                    route.Destination.IsDefault
                    && bringsDefault != true
                    && (
                        bringsDefault == false
                        || own.Exists(r => r.Key == (route.Destination, route.Metric, route.Table))
                    )
                );
            var metric = route.Metric == 0 ? Route.DefaultMetric(family) : route.Metric;
            while (yields && taken.Contains((route.Destination, metric, route.Table)))
                route = route with { Metric = ++metric };
            prepends |= taken.Contains((route.Destination, metric, route.Table));
            // The network's gateway may come from another definition, so a route without one must stay on-link.
            var isOnLink =
                route.Via is null
                && definition.IsDelegated
                && CniPlanner.IsAdaptable(network)
                && network.GetSubnets(family).Any(s => s.Gateway is not null);
            return isOnLink ? route with { Via = Ip.FromBits(0, 0, family) } : route;
        }
    }
}
