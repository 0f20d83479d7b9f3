using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// The policy rules and tables that apply only to packets from routed containers. They send packets for hosts in other
/// racks through the tunnel, keep ipvlan's IPv6 on the parent link, and refragment IPv4 for tunnels over IPv6.
/// </summary>
public static class PolicyRouting
{
    /// <summary>The largest packet that fits into a tunnel on every IPv6 path: 1280 less 70 bytes of headers.</summary>
    private const uint FragmentMtu = 1210;

    /// <summary>
    /// The IPv6 table of NAT networks. Their packets may leave by any link, so they cannot share a parent's table with
    /// its <see cref="ParentConfinement"/>. It has the number of the loopback link, which is never a parent.
    /// </summary>
    private static readonly uint NatTable6 = Ownership.GetParentTable(1);

    /// <summary>Returns the desired state with the policy rules, their routes and tunnels that admit them.</summary>
    /// <param name="hostRoutes">The tunnelled routes to the addresses of other hosts.</param>
    public static DesiredKernel AddTo(
        DesiredKernel desired,
        HostView view,
        ObservedKernel observed,
        IEnumerable<Route> hostRoutes
    )
    {
        var subnets = GetSubnets(view, n => n.Mode != IpvlanMode.L2).ToLookup(s => s.Parent.Made == ParentKind.Dummy);
        var rules = subnets[true]
            .Where(s => s.Prefix.Family == IpFamily.V6)
            .Select(s => PolicyRule.Reject(PolicyRule.AnySource(IpFamily.V6), s.Parent.Name))
            .ToImmutableHashSet()
            .ToBuilder();

        // A host must not attract traffic for containers by advertising one of their addresses as its own.
        var toHosts = hostRoutes
            .Where(r => !subnets[false].Any(s => s.Prefix.Overlaps(r.Destination)))
            .DistinctBy(r => (r.Destination, r.Device))
            .ToList();

        // With host access, the main table also has routes to the containers of L2 and isolated networks.
        var subnets6 = subnets[false]
            .UnionBy(GetSubnets(view, n => n.HasHostAccess), s => (s.Prefix, s.Parent))
            .Where(s => s.Prefix.Family == IpFamily.V6)
            .ToList();
        var routes = new List<Route>();
        foreach (var group in subnets[false].GroupBy(s => (s.Parent.Name, s.Prefix.Family, s.HasNat)))
        {
            var (parent, family, hasNat) = group.Key;
            if (observed.Link(parent) is not { Up: true } link)
                continue;
            var table = hasNat && family == IpFamily.V6 ? NatTable6 : Ownership.GetParentTable(link.Index);
            List<Route> entries =
            [
                .. toHosts
                    .Where(r => r.Device == parent && r.Destination.Family == family)
                    .Select(r => MoveTo(r, table, Ownership.RemoteHostMetric)),
                .. (family, hasNat) switch
                {
                    (IpFamily.V6, false) => Confine(parent, table, subnets6, desired, observed),
                    (IpFamily.V4, true) => GetProbeRoutes(link, table, observed),
                    _ => [],
                },
            ];
            if (entries.Count > 0)
                rules.UnionWith(group.Select(s => s.GetRule(table)));
            routes.AddRange(entries);
        }

        if (desired.Tunnels is { HasFragmenter: true } tunnels && tunnels.Links.Contains(Ownership.TunnelBridge))
        {
            routes.AddRange(GetFragmentRoutes(desired.Routes.Concat(toHosts)));
            var source = PolicyRule.AnySource(IpFamily.V4);
            rules.Add(PolicyRule.Lookup(source, Ownership.TunnelBridge, Ownership.FragmentTable));
        }

        return desired with
        {
            Routes = desired.Routes.AddRange(routes.DistinctBy(r => r.Key)),
            Rules = rules.ToImmutable(),
            Tunnels = desired.Tunnels?.WithDestinations(toHosts),
        };
    }

    /// <summary>Returns the operations that turn the observed rules into the desired ones.</summary>
    public static IEnumerable<KernelOp> DiffRules(DesiredKernel desired, ObservedKernel observed) =>
        [
            .. desired.Rules.Except(observed.Rules).Select(r => new AddRule(r)),
            .. observed.Rules.Where(r => !desired.Rules.Contains(r)).Select(r => new DeleteRule(r)),
        ];

    private static IEnumerable<Route> Confine(
        LinkName parent,
        uint table,
        List<Subnet> subnets,
        DesiredKernel desired,
        ObservedKernel observed
    )
    {
        var prefixes = subnets.Select(s => s.Prefix).ToHashSet();
        var own = desired.Routes.Where(r =>
            r is { Table: 0, Destination.Family: IpFamily.V6 }
            && (r.Device == parent || (r.Metric == Ownership.PoolUnreachableMetric && prefixes.Contains(r.Destination)))
        );
        var main = observed.ForeignRoutes.Concat(own);

        // A packet for a local NAT container would leave through its gateway as the host's own, past the isolation.
        // The blocks are listed too, because a borrowed address lies within the route to its lender.
        var elsewhere = subnets
            .Where(s => s.Parent.Name != parent || s.HasNat)
            .SelectMany(s => s.Network.Blocks.Keys.Where(b => s.HasNat && s.Prefix.Contains(b)).Append(s.Prefix));
        return ParentConfinement.GetExceptions(parent, table, main, elsewhere.ToHashSet());
    }

    /// <summary>Returns the route by which NAT containers answer probes on a parent without IPv4 addresses.</summary>
    private static IEnumerable<Route> GetProbeRoutes(ObservedLink parent, uint table, ObservedKernel observed) =>
        observed.Addresses.Any(a => a.LinkIndex == parent.Index && a.Address.Address.IsV4)
            ? []
            :
            [
                new(
                    ProbeOptions.TemporarySources,
                    RouteKind.Unicast,
                    null,
                    parent.Name,
                    Ownership.PolicyMetric,
                    Ownership.RouteProtocol
                )
                {
                    Table = table,
                },
            ];

    /// <summary>Repeats each tunnelled IPv4 route with a small MTU on the bridge, for the fragmenter link.</summary>
    private static IEnumerable<Route> GetFragmentRoutes(IEnumerable<Route> routes) =>
        routes
            .Where(r => r is { Tunnel: not null, Destination.Family: IpFamily.V4 })
            .Select(r =>
                MoveTo(r, Ownership.FragmentTable, Ownership.PolicyMetric) with
                {
                    Device = Ownership.TunnelBridge,
                    Mtu = FragmentMtu,
                }
            );

    private static Route MoveTo(Route route, uint table, uint metric) => route with { Table = table, Metric = metric };

    private static IEnumerable<Subnet> GetSubnets(HostView view, Func<NetworkSpec, bool> include) =>
        view
            .Networks.Values.Where(n => n is { Spec: { } spec, Parent.Made: not ParentKind.Container } && include(spec))
            .SelectMany(n => n.Spec!.Subnets.Select(s => new Subnet(s.Prefix, n)));

    private sealed record Subnet(Prefix Prefix, HostNetworkState Network)
    {
        public ParentLink Parent => Network.Parent!;

        public bool HasNat => Network.Spec!.HasNat;

        public PolicyRule GetRule(uint table) =>
            PolicyRule.Lookup(Prefix, HasNat ? PrivateLink.GetGatewayName(Network.Network) : Parent.Name, table) with
            {
                IsForwarded = HasNat,
            };
    }
}
