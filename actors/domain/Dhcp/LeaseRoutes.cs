using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>Adds the routes of an endpoint's DHCP lease, if it has one, to those of its network.</summary>
internal static class LeaseRoutes
{
    /// <summary>
    /// Omits the IPv4 routes of an endpoint that has lost its lease. The container's other endpoints do not inherit its
    /// default route, which would then be in the way when the lease is regained.
    /// </summary>
    public static ImmutableArray<Route> KeepUsable(ImmutableArray<Route> routes, EndpointState endpoint) =>
        endpoint.Lease is null || endpoint.Addresses.Any(a => a.Address.IsV4)
            ? routes
            : routes.RemoveAll(r => r.Destination.Family == IpFamily.V4);

    /// <param name="custom">Routes that replace the lease's. Their default next hop is the lease's gateway.</param>
    public static ImmutableArray<Route> For(
        NetworkSpec spec,
        EndpointState endpoint,
        GivenRoutes? custom,
        bool withDefault
    )
    {
        var (addresses, device) = (endpoint.Addresses, endpoint.Interface);
        if (endpoint.Lease is not { } lease)
            return ContainerRoutes.For(spec, addresses, device, custom, withDefault);

        var given = custom?.All.Select(r =>
            r.Destination.Family == IpFamily.V4 ? r with { Via = r.Via ?? lease.Gateway } : r
        ) ?? lease.Routes.Where(r => withDefault || !r.Destination.IsDefault);
        var others = custom is null ? ContainerRoutes.For(spec, addresses, device, withDefault) : [];
        return
        [
            .. ContainerRoutes
                .For(spec, addresses, device, new GivenRoutes([.. given]))
                .Select(r => IsOffSubnetRouter(r.NextHop) ? r with { OnLink = true } : r),
            .. others,
        ];

        bool IsOffSubnetRouter(Ip? hop) =>
            hop is { } router
            && lease.Routes.Any(r => r.Via == router)
            && !addresses.Any(a => a.Prefix.Contains(router));
    }
}
