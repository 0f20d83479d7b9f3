namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// An endpoint's blackhole, unreachable and prohibit routes. They belong to no link, so the kernel neither lists nor
/// deletes them with the endpoint's link. They are added when the link is configured and deleted when the endpoint
/// leaves. The reconciler does not compare them in between.
/// </summary>
public static class DiscardRoutes
{
    public static ImmutableArray<Route> Select(GivenRoutes? routes) =>
        routes is null ? [] : [.. routes.All.Where(r => r.Kind != RouteKind.Unicast).Select(ToRoute)];

    private static Route ToRoute(GivenRoute route) =>
        new(
            route.Destination,
            route.Kind,
            NextHop: null,
            Device: null,
            route.Metric == 0 ? Route.DefaultMetric(route.Destination.Family) : route.Metric,
            Ownership.ContainerRouteProtocol
        )
        {
            Table = route.Table,
        };
}
