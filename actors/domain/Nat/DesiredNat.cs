using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Nat;

/// <summary>Derives the nftables table of NAT networks.</summary>
/// <param name="Rules">The table, or null if no network uses NAT.</param>
public sealed record DesiredNat(NatRules? Rules) : IDesiredFeature
{
    /// <param name="leaving">Endpoints that the journal still shows as joined, but whose ports must be closed.</param>
    /// <param name="kernel">The host's addresses, from which outgoing addresses are selected.</param>
    /// <param name="hosts">The addresses of the other hosts.</param>
    /// <returns>The rules, or null if no network on this host uses NAT.</returns>
    public static NatRules? GetRules(
        HostView view,
        Fabric? fabric = null,
        IReadOnlySet<EndpointId>? leaving = null,
        ObservedKernel? kernel = null,
        IEnumerable<Ip>? hosts = null
    )
    {
        if (!GetNetworks(view).Any())
            return null;
        var all = view.Networks.Values.Select(n => n.Spec).OfType<NetworkSpec>().ToList();
        var (nat, routed) = (all.FindAll(n => n.HasNat), all.FindAll(n => n.IsRouted));
        var publishers = view
            .Endpoints.Values.Where(e => e is { IsJoined: true, Spec.Published: not null })
            .Where(e => leaving?.Contains(e.Endpoint) != true)
            .Where(e => view.Networks.GetValueOrDefault(e.Network) is { Spec.HasNat: true } n && n.Owns(e.Addresses))
            // Runtimes pass a container's ports to several of its networks, and replies take the default route.
            .OrderByDescending(e => e.Spec.BringsDefault ?? view.Networks[e.Network].Spec!.WantsDefaultRoute)
            .ThenBy(e => e.Created)
            .ToList();
        return new(GetSubnets(nat), GetSubnets(routed), [.. publishers.SelectMany(GetForwards)])
        {
            Openings = [.. nat.SelectMany(n => GetOpenings(n, all)).Distinct().OrderBy(o => (o.Destination, o.Source))],
            Hosts = [.. (hosts ?? []).Distinct().Order()],
            Multihomed = [.. GetMultihomed(view, leaving).SelectMany(e => e.Addresses, (_, a) => a.Address).Order()],
            Internal = GetSubnets(nat.Where(n => n.Internal)),
            Closed = GetSubnets(routed.Where(n => !n.Internal && NatReach.IsClosed(n))),
            Private = GetSubnets(nat.Where(n => n.LinkType.IsPrivate)),
            Parents = GetParents(view),
            Gateways = [.. nat.SelectMany(GetGateways).Order()],
            Outgoing = [.. nat.SelectMany(n => GetOutgoing(n, kernel ?? ObservedKernel.Empty)).Order()],
            TunnelPort = fabric?.LocalVtep?.Port,
            ServiceAddresses = [.. DesiredServices.GetHolders(view).Where(h => h.Spec.HasNat).Select(h => h.Address)],
            Relays = [.. publishers.SelectMany(e => RelayedPorts.List(e, view.Networks[e.Network].Spec!))],
            Reserved = [.. publishers.SelectMany(ReservedPorts.List).Distinct().OrderBy(p => p.Following)],
        };
    }

    /// <summary>Returns whether the rules change when an endpoint joins or leaves.</summary>
    public static bool IsInRules(EndpointState endpoint, HostView view) =>
        endpoint.Spec.Published is not null
        || (
            HasGateway(endpoint, view)
            && view.Endpoints.Values.Any(e =>
                e.Sandbox == endpoint.Sandbox && e.Endpoint != endpoint.Endpoint && HasGateway(e, view)
            )
        );

    /// <summary>Returns whether the rules masquerade a connection between these addresses.</summary>
    public static bool IsMasqueraded(HostView view, Ip source, Ip destination) =>
        GetRules(view) is { } rules
        && rules.Sources.Except(rules.Internal).Any(s => s.Contains(source))
        && !rules.Routed.Any(s => s.Contains(destination));

    /// <summary>Returns the hosts that a previous process knew, from its table and its routes.</summary>
    public static IEnumerable<Ip> FindHosts(ObservedKernel observed) =>
        observed
            .Routes.Where(r => r is { Metric: Ownership.PeerMetric, Protocol: Ownership.RouteProtocol, Table: 0 })
            .Select(r => r.Tunnel ?? r.NextHop)
            .OfType<Ip>()
            .Concat(observed.Nat?.Hosts ?? []);

    public static ImmutableArray<LinkName> GetParents(HostView view) =>
        [.. GetNetworks(view).Select(n => n.Parent!.Name).Distinct().OrderBy(p => p.Value, StringComparer.Ordinal)];

    /// <summary>
    /// Writes the table before any link, so that no container is ever unprotected, and deletes it after them. A parent
    /// that this run creates needs a second write, which turns on its forwarding.
    /// </summary>
    public FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available)
    {
        ImmutableArray<KernelOp> write = Equals(Rules, observed.Nat) ? [] : [new SetNat(Rules)];
        if (Rules is null)
            return new() { AfterSlaves = write };
        var hasNewParent = Rules.Parents.Any(p => available.Contains(p) && observed.Link(p) is null);
        return new() { BeforeParents = write, BeforeRoutes = hasNewParent ? [new SetNat(Rules)] : [] };
    }

    private static IEnumerable<HostNetworkState> GetNetworks(HostView view) =>
        view.Networks.Values.Where(n => n is { Spec.HasNat: true, Parent: not null });

    private static bool HasGateway(EndpointState endpoint, HostView view) =>
        endpoint.IsJoined
        && view.Networks.GetValueOrDefault(endpoint.Network) is { Spec: { HasNat: true, Internal: false } };

    private static IEnumerable<EndpointState> GetMultihomed(HostView view, IReadOnlySet<EndpointId>? leaving) =>
        view
            .Endpoints.Values.Where(e => HasGateway(e, view) && leaving?.Contains(e.Endpoint) != true)
            .GroupBy(e => e.Sandbox)
            .Where(container => container.Count() > 1)
            .SelectMany(container => container);

    /// <summary>Applies the rule of <see cref="NatReach"/> to single subnets and prefixes.</summary>
    private static IEnumerable<NatOpening> GetOpenings(NetworkSpec network, List<NetworkSpec> all)
    {
        var own = network.Subnets.Select(s => s.Prefix).ToList();
        List<Prefix> allowed = network.Internal
            ? []
            :
            [
                .. NatAllowOption.GetPrefixes(network),
                .. NatAllowOption
                    .GetNames(network)
                    .SelectMany(name => all.Where(n => n.Name == name && !NatReach.IsInternal(n)))
                    .SelectMany(n => n.Subnets, (_, subnet) => subnet.Prefix),
            ];
        var withoutNat =
            from prefix in allowed
            from other in all
            where other is { HasNat: false, IsRouted: true }
            from subnet in other.Subnets
            where subnet.Prefix.Overlaps(prefix)
            select prefix.Contains(subnet.Prefix) ? subnet.Prefix : prefix;
        return Combine(own.Concat(allowed), own).Concat(Combine(own, [.. withoutNat]));

        static IEnumerable<NatOpening> Combine(IEnumerable<Prefix> sources, List<Prefix> destinations) =>
            from source in sources
            from destination in destinations
            where source.Family == destination.Family
            select new NatOpening(source, destination);
    }

    private static IEnumerable<(Prefix, Ip)> GetGateways(NetworkSpec network) =>
        from subnet in network.GetSubnets(IpFamily.V6)
        let gateway = PrivateLink.GetGateway(subnet)
        where !gateway.IsLinkLocal
        select (subnet.Prefix, gateway);

    private static IEnumerable<(Prefix, Ip)> GetOutgoing(NetworkSpec network, ObservedKernel kernel) =>
        HostIpv4Option.Select(network, kernel) is { } address
            ? network.GetSubnets(IpFamily.V4).Select(s => (s.Prefix, address))
            : [];

    /// <summary>Returns the subnets in order. Omits nested ones, which nftables rejects in a set.</summary>
    private static ImmutableArray<Prefix> GetSubnets(IEnumerable<NetworkSpec> networks)
    {
        var result = ImmutableArray.CreateBuilder<Prefix>();
        var subnets = networks.SelectMany(n => n.Subnets, (_, subnet) => subnet.Prefix);
        foreach (var subnet in subnets.OrderBy(s => s.First).ThenBy(s => s.Length))
        {
            if (result.Count == 0 || !result[^1].Contains(subnet))
                result.Add(subnet);
        }

        return result.DrainToImmutable();
    }

    /// <summary>Forwards each port to the endpoint's first address in each family that the port covers.</summary>
    private static IEnumerable<PortForward> GetForwards(EndpointState endpoint) =>
        from port in PublishedPort.Merge(endpoint.Spec.Published!.All)
        from target in endpoint.Addresses.Select(a => a.Address).DistinctBy(a => a.Family)
        where port.HostAddress is not { } address || (address.Family == target.Family && !RelayedPorts.IsLoopback(port))
        select new PortForward(port, target);
}
