using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// The policy rules and tables that apply only to packets from L3 and L3S containers. They send packets for hosts in
/// other racks through the tunnel, keep IPv6 on the parent link, and refragment IPv4 for tunnels over IPv6.
/// </summary>
public static class PolicyRouting
{
    /// <summary>The largest packet that fits into a tunnel on every IPv6 path: 1280 less 70 bytes of headers.</summary>
    private const uint FragmentMtu = 1210;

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
        var toHosts = hostRoutes.Where(r => !subnets[false].Any(s => s.Prefix.Overlaps(r.Destination))).ToList();

        // With host access, the main table also has routes to the containers of L2 and isolated networks.
        var subnets6 = subnets[false]
            .Union(GetSubnets(view, n => n.HasHostAccess))
            .Where(s => s.Prefix.Family == IpFamily.V6)
            .ToList();
        var routes = new List<Route>();
        foreach (var onParent in subnets[false].GroupBy(s => s.Parent.Name))
        {
            if (observed.Link(onParent.Key) is not { Up: true } link)
                continue;
            var table = Ownership.GetParentTable(link.Index);
            // Translated traffic may leave by any link, so a NAT subnet never uses a table that confines it.
            List<Route> confinement = onParent.Any(s => s is { Prefix.Family: IpFamily.V6, HasNat: false })
                ? [.. Confine(link.Name, table, subnets6, desired, observed)]
                : [];
            List<Route> entries =
            [
                .. toHosts.Where(r => r.Device == link.Name).Select(r => MoveTo(r, table, Ownership.RemoteHostMetric)),
                .. confinement,
            ];
            var families = entries.Select(r => r.Destination.Family).ToHashSet();
            rules.UnionWith(
                onParent
                    .Where(s => families.Contains(s.Prefix.Family))
                    .Where(s => confinement.Count == 0 || s is not { Prefix.Family: IpFamily.V6, HasNat: true })
                    .Select(s => PolicyRule.Lookup(s.Prefix, link.Name, table))
            );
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
            Routes = desired.Routes.AddRange(routes),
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
        IEnumerable<Subnet> subnets,
        DesiredKernel desired,
        ObservedKernel observed
    )
    {
        var byParent = subnets.ToLookup(s => s.Parent.Name == parent, s => s.Prefix);
        var prefixes = byParent.SelectMany(g => g).ToHashSet();
        var own = desired.Routes.Where(r =>
            r is { Table: 0, Destination.Family: IpFamily.V6 }
            && (r.Device == parent || (r.Metric == Ownership.PoolUnreachableMetric && prefixes.Contains(r.Destination)))
        );
        var main = observed.ForeignRoutes.Concat(own);
        return ParentConfinement.GetExceptions(parent, table, main, byParent[false].ToHashSet());
    }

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
            .SelectMany(n => n.Spec!.Subnets.Select(s => new Subnet(s.Prefix, n.Parent!, n.Spec.HasNat)));

    private sealed record Subnet(Prefix Prefix, ParentLink Parent, bool HasNat);
}
