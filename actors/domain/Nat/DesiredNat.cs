using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Nat;

/// <summary>
/// Derives the kernel objects of NAT networks: the nftables table, one link per parent (see
/// <see cref="CreateNatLink"/>), and a route through that link to each local address.
/// </summary>
/// <param name="Rules">The table, or null if no network uses NAT.</param>
/// <param name="Parents">The parents that need a NAT link.</param>
public sealed record DesiredNat(NatRules? Rules, ImmutableArray<LinkName> Parents) : IDesiredFeature
{
    public ImmutableArray<Hairpin> Hairpins { get; init; } = Rules?.Hairpins ?? [];

    /// <param name="kernel">The host's addresses, or null to omit the gateways.</param>
    /// <param name="leaving">Endpoints that the journal still shows as joined, but whose ports must be closed.</param>
    /// <returns>The rules, or null if no network on this host uses NAT.</returns>
    public static NatRules? GetRules(
        HostView view,
        Fabric? fabric = null,
        IReadOnlySet<EndpointId>? leaving = null,
        ObservedKernel? kernel = null
    )
    {
        var sources = GetSubnets(GetNetworks(view));
        if (sources.IsEmpty)
            return null;
        var publishers = view
            .Endpoints.Values.Where(e => e is { IsJoined: true, Spec.Published: not null })
            .Where(e => leaving?.Contains(e.Endpoint) != true)
            .Where(e => view.Networks.GetValueOrDefault(e.Network) is { Spec.HasNat: true } n && n.Owns(e.Addresses))
            .OrderBy(e => e.Created)
            .ToList();
        // L2 subnets are masqueraded too, because the machines on them have no route back to L3S containers.
        return new(
            sources,
            GetSubnets(view.Networks.Values.Where(n => n.Spec is { IsRouted: true })),
            [.. publishers.SelectMany(GetForwards)]
        )
        {
            TunnelPort = fabric?.LocalVtep?.Port,
            Hairpins = GetHairpins(view),
            ServiceAddresses = [.. DesiredServices.GetHolders(view).Where(h => h.Spec.HasNat).Select(h => h.Address)],
            Gateways = kernel is null ? [] : [.. GetGateways(view, kernel)],
            Relays = [.. publishers.SelectMany(e => RelayedPorts.List(e, view.Networks[e.Network].Spec!))],
            Confined = [.. WithParents(GetNetworks(view)).Where(s => s.Subnet.Family == IpFamily.V6)],
            Forwarded = [.. WithParents(GetNetworks(view).Where(n => n.Spec!.HasFullNat))],
        };
    }

    /// <summary>Returns whether the rules masquerade a connection between these addresses.</summary>
    public static bool IsMasqueraded(HostView view, Ip source, Ip destination) =>
        GetRules(view) is { } rules
        && rules.Sources.Any(s => s.Contains(source))
        && !rules.Routed.Any(s => s.Contains(destination));

    public static ImmutableArray<LinkName> GetParents(HostView view) =>
        [.. GetNetworks(view).Select(n => n.Parent!.Name).Distinct()];

    public static ImmutableArray<Hairpin> GetHairpins(HostView view) =>
        [
            .. GetNetworks(view)
                .Where(n => n.Spec!.HasHairpin)
                .GroupBy(n => n.Parent!.Name, (parent, networks) => GetHairpin(parent, networks)),
        ];

    /// <summary>Lets the other hosts and all routed containers reach the subnets with <c>nat=only</c>.</summary>
    public DesiredNat Admit(IEnumerable<Ip> hosts)
    {
        var sources = hosts.Select(Prefix.Single).Concat(Rules?.Routed ?? []);
        return this with { Hairpins = [.. Hairpins.Select(h => h with { Admitted = h.Admitted.Union(Select(h)) })] };

        IEnumerable<Admission> Select(Hairpin hairpin) =>
            hairpin.Protected.IsEmpty
                ? []
                : sources.Where(s => hairpin.Protected.Any(p => p.Family == s.Family)).Select(s => new Admission(s));
    }

    public static IEnumerable<Route> GetRoutes(HostView view) =>
        from network in GetNetworks(view)
        from address in network
            .Holders.Values.Where(holder => !holder.IsReservation)
            .SelectMany(holder => holder.Addresses)
            .Concat(GetGatewaySubnets(network.Spec!).Select(s => s.Gateway!.Value))
        select RouteTo(network, address);

    public static Route RouteTo(HostNetworkState network, Ip address) =>
        HostEndpoint.RouteTo(network.Network, address) with
        {
            Device = CreateNatLink.GetName(network.Parent!.Name),
        };

    /// <summary>Unused links are deleted last, because they tell a restarted daemon that a table may exist.</summary>
    public FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available)
    {
        var (hairpins, names) = (Hairpins, Parents.Select(CreateNatLink.GetName).ToHashSet());
        var surplus = observed.Hairpins.ExceptBy(hairpins.Select(h => h.Parent), h => h.Parent);
        names.UnionWith(hairpins.Select(h => Hairpin.GetBypass(h.Parent)));
        var unused = observed.Links.Where(l =>
            l.Alias is CreateNatLink.Alias or Hairpin.BypassAlias && !names.Contains(l.Name)
        );
        return new()
        {
            BeforeRoutes =
            [
                .. Parents
                    .Where(available.Contains)
                    .Select(parent => new CreateNatLink(parent) { HasHairpin = hairpins.Any(h => h.Parent == parent) })
                    .Where(op => observed.Link(op.Name) is not { Up: true }),
                .. hairpins
                    .Where(h => available.Contains(h.Parent))
                    .Except(observed.Hairpins)
                    .Concat(surplus.Select(h => new Hairpin(h.Parent, [])))
                    .Select(h => new SetHairpin(h)),
            ],
            AfterSlaves =
            [
                .. Equals(Rules, observed.Nat) ? [] : new[] { new SetNat(Rules) },
                .. unused.Select(l => new DeleteLink(l.Name, l.Alias)),
            ],
        };
    }

    private static IEnumerable<HostNetworkState> GetNetworks(HostView view) =>
        view.Networks.Values.Where(n => n is { Spec.HasNat: true, Parent: not null });

    private static Hairpin GetHairpin(LinkName parent, IEnumerable<HostNetworkState> networks) =>
        new(parent, GetSubnets(networks))
        {
            Protected = GetSubnets(networks.Where(n => n.Spec!.HasOnlyNat)),
            Admitted =
            [
                .. from network in networks
                from source in NatAllowOption.GetPrefixes(network.Spec!)
                from subnet in network.Spec!.GetSubnets(source.Family)
                select new Admission(source, subnet.Prefix),
            ],
        };

    /// <summary>Omits closed networks, whose rules would take the gateway for one of their containers.</summary>
    private static IEnumerable<SubnetSpec> GetGatewaySubnets(NetworkSpec spec) =>
        spec.HasFullNat && PolicyOption.GetValue(spec) != PolicyOption.Closed
            ? spec.Subnets.Where(s => s.Gateway is { } gateway && s.Prefix.Contains(gateway))
            : [];

    private static IEnumerable<(Prefix, Ip, Ip)> GetGateways(HostView view, ObservedKernel kernel) =>
        from network in GetNetworks(view)
        from subnet in GetGatewaySubnets(network.Spec!)
        let parent = kernel.Link(network.Parent!.Name)?.Index
        from host in kernel
            .Addresses.Where(a => a is { Tentative: false, Address.Address: { IsLoopback: false, IsLinkLocal: false } })
            .Where(a => a.Address.Address.Family == subnet.Prefix.Family)
            .OrderBy(a => (a.LinkIndex != parent, a.MayFloat, a.Secondary))
            .Take(1)
        select (subnet.Prefix, subnet.Gateway!.Value, host.Address.Address);

    private static IEnumerable<(Prefix Subnet, LinkName Parent)> WithParents(IEnumerable<HostNetworkState> networks) =>
        networks
            .SelectMany(n => n.Spec!.Subnets, (n, subnet) => (subnet.Prefix, n.Parent!.Name))
            .OrderBy(s => s.Prefix.First);

    /// <summary>Returns the subnets in order. Omits nested ones, which nftables rejects in a set.</summary>
    private static ImmutableArray<Prefix> GetSubnets(IEnumerable<HostNetworkState> networks)
    {
        var result = ImmutableArray.CreateBuilder<Prefix>();
        var subnets = networks.SelectMany(n => n.Spec!.Subnets, (_, subnet) => subnet.Prefix);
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
