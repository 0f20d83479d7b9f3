using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>The desired kernel state. It depends only on the current journal state, never on history.</summary>
/// <param name="Parents">Parent links that ipvland creates. Several networks may share one.</param>
/// <param name="ExternalParents">Externally managed parent links that must exist.</param>
public sealed record DesiredKernel(
    ImmutableSortedDictionary<LinkName, DesiredParent> Parents,
    ImmutableSortedDictionary<LinkName, ImmutableArray<NetworkId>> ExternalParents,
    ImmutableArray<Slave> Slaves,
    ImmutableArray<Route> Routes
)
{
    /// <summary>Links managed by container runtimes. Reconciliation neither creates nor deletes them.</summary>
    public ImmutableArray<RuntimeLink> RuntimeLinks { get; init; } = [];

    /// <summary>Container links that are missing from the journal. They and their parents are preserved.</summary>
    public OrphanedLinks Orphans { get; init; } = OrphanedLinks.None;

    /// <summary>The endpoints whose link is restored if it was changed. Other links are configured only once.</summary>
    public ImmutableHashSet<EndpointId> EndpointsToRepair { get; init; } = [];

    public ConfiguredLinks Configured { get; init; } = ConfiguredLinks.None;

    /// <summary>The tunnels to hosts on other segments.</summary>
    public HostTunnels? Tunnels { get; init; }

    /// <summary>The policy rules, from <see cref="PolicyRouting"/>.</summary>
    public ImmutableHashSet<PolicyRule> Rules { get; init; } = [];

    /// <summary>The objects that features have added. Those of a feature that is not listed are left alone.</summary>
    public ImmutableArray<IDesiredFeature> Features { get; init; } = [];

    /// <summary>The state without any ipvland objects.</summary>
    public static DesiredKernel Empty { get; } = From(HostView.Empty, []);

    /// <param name="inodes">The container namespaces whose links to include, or null for all.</param>
    public static DesiredKernel From(
        HostView view,
        IEnumerable<Route> peerRoutes,
        Fabric? fabric = null,
        IReadOnlySet<ulong>? inodes = null
    ) =>
        new(
            GetParents(view),
            view.Networks.Where(n => n.Value.Parent is { Made: ParentKind.Given })
                .GroupBy(n => n.Value.Parent!.Name, n => n.Key)
                .ToImmutableSortedDictionary(g => g.Key, g => g.ToImmutableArray()),
            [
                .. view
                    .Endpoints.Values.Where(e => e.IsJoined && IsIn(e, inodes))
                    .Select(e => GetSlave(e, view))
                    .OfType<Slave>(),
            ],
            [
                .. UnreachableRoutes(view, fabric),
                .. view.Networks.Values.Where(n => HostEndpoint.IsJoined(n, view)).SelectMany(HostEndpoint.Routes),
                .. peerRoutes,
            ]
        )
        {
            RuntimeLinks = [.. view.Endpoints.Values.Select(e => GetRuntimeLink(e, view)).OfType<RuntimeLink>()],
            EndpointsToRepair =
            [
                .. view
                    .Endpoints.Values.Where(e => e.IsHandedOver || IsIn(e, inodes))
                    .Where(e => IsAlwaysRepaired(e, view))
                    .Select(e => e.Endpoint),
            ],
        };

    /// <summary>Returns an endpoint's desired link, or null if it has none or its network is not attached.</summary>
    public static Slave? GetSlave(EndpointState endpoint, HostView view) =>
        view.Networks.TryGetValue(endpoint.Network, out var network)
        && endpoint.With(network.GetLease(endpoint.Endpoint)) is var leased
        && GetSlave(ContainerRoutes.ApplyDefaultPrecedence(leased, view), network) is { } slave
            ? slave with
            {
                InheritedRoutes = ContainerRoutes.GetInheritedRoutes(leased, view),
                DisplacedRoutes = ContainerRoutes.GetDisplacedRoutes(endpoint, view),
            }
            : null;

    /// <summary>
    /// Returns an endpoint's desired link, if any. It has none if its block was revoked, because the address may have
    /// been reassigned. While its lease is lost, the link has no IPv4 address or routes.
    /// </summary>
    public static Slave? GetSlave(EndpointState endpoint, HostNetworkState network) =>
        endpoint is { IsJoined: true, IsHandedOver: false, Sandbox: { } sandbox }
        && network is { Spec: { } spec, Parent: { } parent }
        && network.Owns(endpoint)
        && endpoint.With(network.GetLease(endpoint.Endpoint)) is var leased
            ? new(
                network.Network,
                endpoint.Endpoint,
                sandbox,
                endpoint.Interface,
                endpoint.Parent ?? GetLowerLink(network.Network, spec, parent),
                spec.LinkType,
                leased.GetMtu(spec),
                sandbox.IsHost ? HostEndpoint.WithHostPrefixLength(leased.Addresses) : leased.Addresses,
                sandbox.IsHost ? [] : ContainerRoutes.ForEndpoint(leased, spec)
            )
            {
                IsParentInSandbox = endpoint.Parent is not null,
                Spec = GetLinkSpec(endpoint, spec),
                Slaac = SlaacRules.GetSettings(endpoint, spec),
                KeepsIpv6 = LanIpv6.IsExpected(endpoint, spec) && PolicyOption.GetValue(spec) != PolicyOption.Closed,
                IgnoresPrefixes = LanIpv6.IgnoresPrefixes(endpoint, spec),
            }
            : null;

    /// <summary>
    /// Returns an endpoint's runtime-managed link, or null if it has none or this host no longer owns its address.
    /// </summary>
    public static RuntimeLink? GetRuntimeLink(EndpointState endpoint, HostView view) =>
        endpoint is { IsJoined: true, IsHandedOver: true }
        && view.Networks.GetValueOrDefault(endpoint.Network) is { Spec: { } spec, Parent: { } parent } network
        && network.Owns(endpoint)
            ? new(
                endpoint.Network,
                endpoint.Endpoint,
                GetLowerLink(network.Network, spec, parent),
                spec.LinkType,
                spec.Settings.Mtu ?? endpoint.Lease?.Mtu
            )
            {
                Spec = GetLinkSpec(endpoint, spec),
            }
            : null;

    /// <summary>
    /// Returns "unreachable" routes for L3 networks. Without them, traffic to unused or unknown addresses would loop
    /// through the default gateway. The host's own packets get an "unreachable" error, and ipvlan drops containers'
    /// IPv6 packets. Containers' IPv4 packets go unanswered on the parent's segment, because ipvlan's route lookup
    /// specifies the parent and the kernel then treats unroutable destinations as on-link. Local containers are
    /// unaffected, because ipvlan delivers to them before the route lookup.
    /// </summary>
    public static IEnumerable<Route> UnreachableRoutes(HostView view, Fabric? fabric = null) =>
        view.Networks.Values.SelectMany(n => GetUnreachableRoutes(n, fabric));

    /// <summary>
    /// Returns a network's routes of type "unreachable": one per subnet and one per local address block. With
    /// <c>between_racks=routed</c>, the subnet routes are omitted so that traffic reaches the router.
    /// </summary>
    public static IEnumerable<Route> GetUnreachableRoutes(HostNetworkState network, Fabric? fabric = null) =>
        network.Spec is { IsRouted: true } spec
            ? spec
                .Subnets.Where(_ => fabric?.GetMode(spec) != BetweenRacks.Routed)
                .Select(s => Route.Unreachable(s.Prefix, Ownership.PoolUnreachableMetric))
                .Concat(network.Blocks.Keys.Select(GetUnreachableRoute))
            : [];

    public static Route GetUnreachableRoute(Prefix block) => Route.Unreachable(block, Ownership.BlockUnreachableMetric);

    /// <summary>Returns the tunnels that the routes require.</summary>
    public static HostTunnels? GetTunnels(Fabric fabric, IEnumerable<Route> routes, HostView view) =>
        fabric.LocalVtep is { } self
            ? HostTunnels.Create(
                self,
                routes,
                view.Networks.Values.Where(n => n is { Spec.IsRouted: true, Parent: not null })
                    .SelectMany(n => n.Spec!.Subnets.Select(s => (s.Prefix, n.Parent!.Name))),
                fabric.HasIPv6
            )
            : null;

    /// <summary>Returns the link on which the host creates the links of a network's containers.</summary>
    public static LinkName GetLowerLink(NetworkId network, NetworkSpec spec, ParentLink parent) =>
        spec.HasNat ? PrivateLink.GetEndName(network) : parent.Name;

    private static EndpointSpec GetLinkSpec(EndpointState endpoint, NetworkSpec spec) =>
        spec.HasNat
            ? endpoint.Spec with
            {
                Mac = PrivateLink.GetMac(endpoint.Spec, endpoint.Addresses),
            }
            : endpoint.Spec;

    private static bool IsIn(EndpointState endpoint, IReadOnlySet<ulong>? inodes) =>
        inodes is null || (endpoint.Sandbox is { } sandbox && (sandbox.IsHost || inodes.Contains(sandbox.Inode)));

    /// <summary>Returns whether every run undoes changes to the endpoint's link.</summary>
    public static bool IsAlwaysRepaired(EndpointState endpoint, HostView view) =>
        endpoint.Sandbox is { IsHost: true }
        || (
            view.Networks.GetValueOrDefault(endpoint.Network)?.Spec is { } spec
            && NetworkOptions.Repair.GetValue(spec.Options) == "continuous"
        );

    private static ImmutableSortedDictionary<LinkName, DesiredParent> GetParents(HostView view)
    {
        var parents = ImmutableSortedDictionary.CreateBuilder<LinkName, DesiredParent>();
        foreach (var network in view.Networks.Values.Where(n => n.OwnsParent))
        {
            var others = parents.GetValueOrDefault(network.Parent!.Name)?.Networks ?? [];
            var parent = DesiredParent.Create(network, others);
            var isIgnoring = parents.GetValueOrDefault(network.Parent.Name) is { IgnoresRouters: true };
            parents[network.Parent.Name] = isIgnoring ? parent with { IgnoresRouters = true } : parent;
        }

        return parents.ToImmutable();
    }
}

/// <summary>A parent link managed by ipvland and the networks that use it.</summary>
public sealed record DesiredParent(ParentLink Link, string Alias, ImmutableArray<NetworkId> Networks)
{
    /// <inheritdoc cref="CreateVlan.IgnoresRouters"/>
    public bool IgnoresRouters { get; init; }

    /// <param name="others">Other networks that share the parent.</param>
    public static DesiredParent Create(HostNetworkState network, ImmutableArray<NetworkId> others) =>
        new(
            network.Parent!,
            network.Parent!.Made == ParentKind.Dummy ? Ownership.DummyAlias(network.Network) : Ownership.VlanAlias,
            [.. others, network.Network]
        )
        {
            IgnoresRouters = network.Spec is { UsesDhcp: true } or { UsesSlaac: true },
        };

    public KernelOp CreateOp =>
        Link.Made == ParentKind.Dummy
            ? new CreateDummy(Link.Name, Alias)
            : new CreateVlan(Link.Name, Link.Base!.Value, Link.Vlan!.Value, Alias) { IgnoresRouters = IgnoresRouters };
}
