using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Computes a container's routes other than connected routes. In L2 the default route uses the subnet's gateway. In L3
/// and L3S it is a device route, because there is no ARP. Isolated networks have no default route, but in L3 and L3S
/// get device routes to their other subnets. The first eligible address of each family determines the default route.
/// <see cref="NatRoutes"/> has those of NAT networks.
/// </summary>
public static class ContainerRoutes
{
    /// <summary>Returns an endpoint's routes based on its own state alone.</summary>
    public static ImmutableArray<Route> ForEndpoint(EndpointState endpoint, NetworkSpec spec) =>
        LeaseRoutes.KeepUsable(GetOwnRoutes(endpoint, spec), endpoint);

    private static ImmutableArray<Route> GetOwnRoutes(EndpointState endpoint, NetworkSpec spec)
    {
        if (endpoint.IsHandedOver)
            return LeaseRoutes.For(spec, endpoint, custom: null, endpoint.HasDefault);
        var routes = GetStandaloneRoutes(endpoint, spec);
        if (endpoint.OtherDefaults == Families.None)
            return routes;
        var subnetRoutes = LeaseRoutes
            .For(spec, endpoint, endpoint.Spec.Routes, withDefault: false)
            .Where(r => IsInFamilies(r, endpoint.OtherDefaults));
        return
        [
            .. routes
                .Concat(subnetRoutes)
                .Where(r => !r.IsDefault || !IsInFamilies(r, endpoint.OtherDefaults))
                .DistinctBy(r => (r.Destination, r.Table)),
        ];
    }

    /// <summary>Returns an endpoint's routes, taking the container's other endpoints into account.</summary>
    public static ImmutableArray<Route> ForEndpoint(EndpointState endpoint, NetworkSpec spec, HostView view) =>
        [.. ForEndpoint(ApplyDefaultPrecedence(endpoint, view), spec), .. GetInheritedRoutes(endpoint, view)];

    /// <summary>
    /// Returns the routes for a container runtime to install. Includes explicit routes to the network's other subnets,
    /// in case the runtime takes the default route from a different network.
    /// </summary>
    public static ImmutableArray<Route> ForRuntime(EndpointState endpoint, NetworkSpec spec) =>
        [
            .. ForEndpoint(endpoint, spec)
                .Concat(For(spec, endpoint.Addresses, endpoint.Interface, withDefault: false))
                .DistinctBy(r => r.Destination),
        ];

    /// <summary>
    /// Returns the routes for Docker before version 28. It chooses among the gateways of a container's networks, but
    /// always installs a default route without one, which then collides with a bridge's. An L3 default route therefore
    /// gets a next hop, whose value has no effect because there is no ARP.
    /// </summary>
    public static ImmutableArray<Route> ForRuntimeWithGateways(EndpointState endpoint, NetworkSpec spec) =>
        spec.HasNat
            ? ForRuntime(endpoint, spec)
            :
            [
                .. ForEndpoint(endpoint, spec)
                    .Select(r =>
                        r is { IsDefault: true, NextHop: null } && spec.Mode != IpvlanMode.L2
                            ? r with
                            {
                                NextHop = FindNominalGateway(r.Destination.Family, endpoint, spec),
                            }
                            : r
                    ),
            ];

    /// <summary>Returns an address of the endpoint's subnet other than its own, or null.</summary>
    private static Ip? FindNominalGateway(IpFamily family, EndpointState endpoint, NetworkSpec spec)
    {
        var own = endpoint.Addresses.First(a => a.Address.Family == family);
        return spec.FindSubnet(own.Address) is { } subnet
            ? new[] { subnet.Gateway, subnet.FirstUsable, subnet.LastUsable }.FirstOrDefault(candidate =>
                candidate is { } hop && hop != own.Address && own.Prefix.Contains(hop)
            )
            : null;
    }

    /// <summary>
    /// Returns the endpoint's state, adjusted to give up any default route that another endpoint in the same container
    /// has explicitly requested.
    /// </summary>
    public static EndpointState ApplyDefaultPrecedence(EndpointState endpoint, HostView view)
    {
        var taken = GetSiblings(endpoint, view)
            .Where(other => TakesPrecedence(other.Spec.BringsDefault, endpoint))
            .Aggregate(Families.None, (all, other) => all | GetFamilies(GetDefaultRoutes(other, view)));
        return taken == Families.None ? endpoint : endpoint with { OtherDefaults = endpoint.OtherDefaults | taken };
    }

    /// <summary>Returns other endpoints' default routes that this endpoint's default routes replace.</summary>
    public static ImmutableArray<Route> GetDisplacedRoutes(EndpointState endpoint, HostView view)
    {
        if (endpoint.Spec.BringsDefault != true)
            return [];
        var families = GetFamilies(GetDefaultRoutes(endpoint, view));
        return
        [
            .. GetSiblings(endpoint, view)
                .Where(other => TakesPrecedence(endpoint.Spec.BringsDefault, other))
                .SelectMany(other => GetDefaultRoutes(other, view))
                .Where(r => IsInFamilies(r, families)),
        ];
    }

    /// <summary>
    /// Returns the IP families whose default route stays with the container's other endpoints when this one connects.
    /// Default routes with different metrics coexist, and the kernel selects one. The result is stored in the journal
    /// so that replay is deterministic.
    /// </summary>
    public static Families GetOtherDefaultFamilies(
        EndpointId endpoint,
        EndpointSpec requested,
        ObservedSandbox sandbox,
        HostView view
    ) =>
        view.GetEndpointsIn(sandbox.Sandbox)
            .Where(e =>
                e.Endpoint != endpoint
                && !TakesPrecedence(requested.BringsDefault, e)
                && sandbox.Slaves.Any(s => s.Link.Alias == Ownership.SlaveAlias(e.Network, e.Endpoint))
            )
            .SelectMany(other => GetDefaultRoutes(other, view))
            .Where(route => route.Metric == GetDefaultMetric(route.Destination, requested))
            .Aggregate(Families.None, (all, route) => all | GetFamily(route));

    /// <summary>Returns the metric that an endpoint's default route to the destination would have.</summary>
    private static uint GetDefaultMetric(Prefix destination, EndpointSpec requested) =>
        requested.Routes?.All.FirstOrDefault(r =>
            r is { Kind: RouteKind.Unicast, Table: 0 } && r.Destination == destination
        )
            is { Metric: > 0 } custom
            ? custom.Metric
            : Route.DefaultMetric(destination.Family);

    /// <summary>
    /// Returns the endpoint's <see cref="DiscardRoutes"/> that no other endpoint in the container has, or null if
    /// there are none.
    /// </summary>
    public static GivenRoutes? GetUnsharedDiscards(EndpointId id, HostView view)
    {
        if (view.Endpoints.GetValueOrDefault(id) is not { Spec.Routes: { } routes } endpoint)
            return null;
        var shared = GetSiblings(endpoint, view).Where(e => e.IsJoined).SelectMany(e => e.Spec.Routes?.All ?? []);
        var own = routes.All.Where(r => r.Kind != RouteKind.Unicast).Except(shared).ToImmutableArray();
        return own.IsEmpty ? null : new(own);
    }

    /// <summary>
    /// Returns the default routes that an endpoint inherits from endpoints that left its namespace. The eligible
    /// endpoint that joined first inherits them.
    /// </summary>
    public static ImmutableArray<Route> GetInheritedRoutes(EndpointState endpoint, HostView view)
    {
        if (endpoint is not { IsJoined: true, IsHandedOver: false } || endpoint.OtherDefaults == Families.None)
            return [];
        var others = Families.None;
        foreach (var other in GetSiblings(endpoint, view).Where(o => !TakesPrecedence(endpoint.Spec.BringsDefault, o)))
        {
            var families = GetFamilies(GetDefaultRoutes(other, view));
            others |= JoinedBefore(other, endpoint) ? families : families & ~other.OtherDefaults;
        }

        var inherited = GetDefaultRoutes(endpoint, view).Where(r => IsInFamilies(r, endpoint.OtherDefaults & ~others));
        return LeaseRoutes.KeepUsable([.. inherited], endpoint);
    }

    private static IEnumerable<EndpointState> GetSiblings(EndpointState endpoint, HostView view) =>
        endpoint.Sandbox is { } sandbox ? view.GetEndpointsIn(sandbox).Where(e => e.Endpoint != endpoint.Endpoint) : [];

    /// <summary>
    /// An endpoint that explicitly requested the default route takes precedence over one that did not.
    /// </summary>
    private static bool TakesPrecedence(bool? requestsDefault, EndpointState other) =>
        requestsDefault == true && other.Spec.BringsDefault != true;

    private static bool JoinedBefore(EndpointState endpoint, EndpointState other) =>
        (endpoint.Joined, endpoint.Endpoint).CompareTo((other.Joined, other.Endpoint)) < 0;

    /// <summary>Returns the default routes the endpoint would have if it were the container's only one.</summary>
    private static IEnumerable<Route> GetDefaultRoutes(EndpointState endpoint, HostView view) =>
        view.Networks.GetValueOrDefault(endpoint.Network)?.Spec is { } spec
            ? GetStandaloneRoutes(endpoint, spec).Where(r => r.IsDefault)
            : [];

    private static ImmutableArray<Route> GetStandaloneRoutes(EndpointState endpoint, NetworkSpec spec) =>
        LeaseRoutes.For(
            endpoint.Spec.HasOnlyGivenRoutes && !UsesGateway(spec) ? spec with { Subnets = [] } : spec,
            endpoint,
            endpoint.Spec.Routes,
            endpoint.Spec.BringsDefault ?? spec.WantsDefaultRoute
        );

    private static Families GetFamilies(IEnumerable<Route> routes) =>
        routes.Aggregate(Families.None, (all, route) => all | GetFamily(route));

    private static bool IsInFamilies(Route route, Families families) => (GetFamily(route) & families) != 0;

    private static Families GetFamily(Route route) =>
        route.Destination.Family == IpFamily.V4 ? Families.V4 : Families.V6;

    /// <param name="withDefault">
    /// False if another network provides the default route, so only this network's subnets are routed.
    /// </param>
    public static ImmutableArray<Route> For(
        NetworkSpec spec,
        ImmutableArray<InterfaceAddress> addresses,
        LinkName device,
        bool withDefault = true
    )
    {
        if (spec.HasNat)
            return [.. NatRoutes.For(spec, addresses, device, withDefault).DistinctBy(r => r.Destination)];
        var routes = ImmutableArray.CreateBuilder<Route>(2);
        foreach (var address in addresses)
        {
            var family = address.Address.Family;
            var usesDeviceRoutes = spec.Mode != IpvlanMode.L2;
            var gateway = usesDeviceRoutes || spec.IsIsolated ? null : spec.FindSubnet(address.Address)?.Gateway;
            if (!usesDeviceRoutes && gateway is null)
                continue;
            if (withDefault && !spec.IsIsolated)
            {
                routes.Add(Route.Default(family, gateway, device));
            }
            else
            {
                routes.AddRange(
                    spec.GetSubnets(family)
                        .Where(s => !addresses.Any(a => a.Prefix == s.Prefix))
                        .Select(s => Route.InContainer(s.Prefix, gateway, device))
                );
            }
        }

        return [.. routes.DistinctBy(r => r.Destination).Select(r => WithOnLinkFlag(r, spec))];
    }

    /// <summary>Whether the container runtime should install a default route through this endpoint.</summary>
    /// <param name="runtimeSelectsDefault">
    /// Whether the runtime chooses among all networks' default routes by user preference.
    /// </param>
    public static bool ProvidesDefaultRoute(
        EndpointState endpoint,
        Sandbox sandbox,
        bool runtimeSelectsDefault,
        HostView view
    )
    {
        if (view.Networks.GetValueOrDefault(endpoint.Network)?.Spec is not { } spec)
            return false;
        var others = view
            .Endpoints.Values.Where(e =>
                !runtimeSelectsDefault
                && e.Endpoint != endpoint.Endpoint
                && e is { IsHandedOver: true, IsJoined: true, HasDefault: true }
                && e.Sandbox == sandbox
            )
            .Select(e => view.Networks.GetValueOrDefault(e.Network)?.Spec)
            .OfType<NetworkSpec>();
        return CanProvideDefaultRoute(spec, endpoint.Spec.BringsDefault, others)
            // An L2 network without a gateway has no default route.
            && LeaseRoutes.For(spec, endpoint, custom: null, withDefault: true).Any(r => r.IsDefault);
    }

    /// <summary>
    /// Whether an additional network may provide a container's default route. Several networks may each offer a
    /// gateway, because the runtime picks one. An L3 default route must be the only one, because it may lack a
    /// gateway, and the kernel would then reject a second.
    /// </summary>
    /// <param name="requested">The endpoint's override, or null to use the network's setting.</param>
    /// <param name="others">The networks that already provide the container's default route.</param>
    public static bool CanProvideDefaultRoute(NetworkSpec spec, bool? requested, IEnumerable<NetworkSpec> others) =>
        (requested ?? spec.WantsDefaultRoute)
        && spec is { IsIsolated: false, Internal: false }
        && others.All(o => UsesGateway(spec) && UsesGateway(o));

    private static bool UsesGateway(NetworkSpec spec) => spec.Mode == IpvlanMode.L2 || spec.HasNat;

    /// <summary>
    /// Applies any custom routes. In L2 they replace the network's routes. Otherwise they are added, in L3 and L3S as
    /// device routes. The result excludes <see cref="DiscardRoutes"/>.
    /// </summary>
    public static ImmutableArray<Route> For(
        NetworkSpec spec,
        ImmutableArray<InterfaceAddress> addresses,
        LinkName device,
        GivenRoutes? custom,
        bool withDefault = true
    )
    {
        if (custom is null)
            return For(spec, addresses, device, withDefault);
        var unicast = custom.All.Where(r => r.Kind == RouteKind.Unicast);
        if (spec.Mode == IpvlanMode.L2)
        {
            return
            [
                .. unicast.Select(r =>
                    WithOnLinkFlag(
                        ToContainerRoute(r, r.Via ?? GetGateway(r.Destination.Family, spec, addresses), device),
                        spec
                    )
                ),
            ];
        }

        // A custom route replaces the network's route to the same destination, so that its metric applies.
        return
        [
            .. For(spec, addresses, device, withDefault)
                .Concat(
                    unicast.Select(r =>
                        ToContainerRoute(r, spec.HasNat ? NatRoutes.GetNextHop(r, spec, addresses) : null, device)
                    )
                )
                .GroupBy(r => (r.Destination, r.Table), (_, routes) => routes.Last()),
        ];
    }

    private static Route ToContainerRoute(GivenRoute custom, Ip? gateway, LinkName device)
    {
        var route = Route.InContainer(custom.Destination, gateway is { IsUnspecified: true } ? null : gateway, device);
        return route with
        {
            Metric = custom.Metric == 0 ? route.Metric : custom.Metric,
            Mtu = custom.Mtu,
            AdvMss = custom.AdvMss,
            Table = custom.Table,
        };
    }

    /// <summary>
    /// Sets the onlink flag for a gateway outside its subnet. IPv6 link-local gateways do not need it.
    /// </summary>
    private static Route WithOnLinkFlag(Route route, NetworkSpec spec) =>
        route.NextHop is { IsLinkLocal: false } hop
        && spec.Subnets.Any(s => s.Gateway == hop && !s.Prefix.Contains(hop))
            ? route with
            {
                OnLink = true,
            }
            : route;

    /// <summary>Returns an endpoint's gateway for a family, or null if the network does not use one.</summary>
    public static Ip? GetGateway(IpFamily family, NetworkSpec spec, ImmutableArray<InterfaceAddress> addresses)
    {
        if (spec.HasNat)
            return spec.Internal ? null : NatRoutes.GetGateway(family, spec, addresses);
        foreach (var address in addresses)
        {
            if (address.Address.Family == family && spec is { Mode: IpvlanMode.L2, IsIsolated: false })
                return spec.FindSubnet(address.Address)?.Gateway;
        }

        return null;
    }
}
