using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Domain.Nat;

/// <summary>Derives each NAT network's <see cref="PrivateLink"/>, with its routes and neighbour entries.</summary>
/// <param name="Retained">The networks of containers that are missing from the journal. Their objects remain.</param>
public sealed record DesiredPrivateLinks(
    ImmutableArray<PrivateLink> Links,
    ImmutableArray<GatewayNeighbour> Neighbours,
    ImmutableHashSet<NetworkId> Retained
) : IDesiredFeature
{
    private const int EthernetMtu = 1500;

    public static DesiredPrivateLinks None { get; } = new([], [], []);

    /// <param name="leaving">The joined endpoints whose links are being deleted.</param>
    public static DesiredPrivateLinks From(
        HostView view,
        ObservedKernel observed,
        IReadOnlySet<EndpointId> leaving,
        OrphanedLinks orphans
    ) =>
        new(
            [.. GetNetworks(view).Select(n => GetLink(n, observed))],
            [
                .. view
                    .Endpoints.Values.Where(e => e.IsJoined && !leaving.Contains(e.Endpoint))
                    .SelectMany(e => GetNeighbours(e, view))
                    .Distinct(),
            ],
            [.. orphans.All.Select(link => link.Network)]
        );

    /// <summary>
    /// Returns the entries that a container needs: one for each of its addresses, so that no sibling can take its
    /// traffic, and a proxy entry for each IPv6 address that it has on-link although another host may use it.
    /// </summary>
    public static IEnumerable<GatewayNeighbour> GetNeighbours(EndpointState endpoint, HostView view)
    {
        if (
            view.Networks.GetValueOrDefault(endpoint.Network) is not { Spec: { HasNat: true } spec } network
            || !network.Owns(endpoint)
        )
        {
            yield break;
        }

        foreach (var address in endpoint.Addresses.Select(a => a.Address))
        {
            yield return new(network.Network, address, PrivateLink.GetMac(endpoint.Spec, endpoint.Addresses));
            if (address.IsV4 || spec.LinkType.IsPrivate || spec.FindSubnet(address) is not { } subnet)
                continue;
            var onLink = NatRoutes.GetOnLink(address, subnet.Prefix);
            foreach (var other in Enumerable.Range(0, 1 << onLink.HostBits).Select(n => onLink.First.Offset((uint)n)))
            {
                if (other != subnet.Gateway && !IsAllocatedHere(network, other))
                    yield return new(network.Network, other, Mac: null);
            }
        }
    }

    public static IEnumerable<Route> GetRoutes(HostView view) =>
        from network in GetNetworks(view)
        from holder in network.Holders.Values
        where !holder.IsReservation
        from address in holder.Addresses
        select RouteTo(network, address);

    /// <summary>The host reaches a local container from its gateway address, as on a bridge.</summary>
    public static Route RouteTo(HostNetworkState network, Ip address) =>
        HostEndpoint.RouteTo(network.Network, address) with
        {
            Device = PrivateLink.GetGatewayName(network.Network),
            Source =
                network.Spec!.FindSubnet(address) is { } subnet
                && PrivateLink.GetGateway(subnet) is var gateway and not { IsV6: true, IsLinkLocal: true }
                    ? gateway
                    : null,
        };

    public FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available)
    {
        var networks = Links.Select(l => l.Network).ToHashSet();
        var surplus = observed
            .GatewayNeighbours.Except(Neighbours)
            .Where(n => networks.Contains(n.Network) && !Retained.Contains(n.Network));
        return new()
        {
            BeforeRoutes =
            [
                .. Links.Except(observed.PrivateLinks).Select(l => new SetPrivateLink(l)),
                .. surplus.Select(n => new DeleteGatewayNeighbour(n)),
                .. Neighbours.Except(observed.GatewayNeighbours).Select(n => new SetGatewayNeighbour(n)),
            ],
            AfterSlaves =
            [
                .. observed
                    .Links.Where(l =>
                        PrivateLink.GetNetwork(l) is { } n && !networks.Contains(n) && !Retained.Contains(n)
                    )
                    .Select(l => new DeleteLink(l.Name, l.Alias)),
            ],
        };
    }

    private static IEnumerable<HostNetworkState> GetNetworks(HostView view) =>
        view.Networks.Values.Where(n => n is { Spec.HasNat: true, Parent: not null });

    private static bool IsAllocatedHere(HostNetworkState network, Ip address) =>
        network.FindBlock(address) is { } block && !block.Value.Lent.ContainsKey(address);

    /// <summary>Containers inherit the pair's MTU, which follows the parent's unless the network needs more.</summary>
    private static PrivateLink GetLink(HostNetworkState network, ObservedKernel observed)
    {
        var spec = network.Spec!;
        var inherited = observed.Link(network.Parent!.Name) ?? observed.Link(PrivateLink.GetEndName(network.Network));
        var least = spec.Settings.Mtu ?? (spec.GetSubnets(IpFamily.V6).Any() ? NetworkSpecReader.MinIpv6Mtu : 0);
        return new(
            network.Network,
            Math.Max(inherited?.Mtu ?? EthernetMtu, least),
            [.. spec.Subnets.Select(PrivateLink.GetGateway).Distinct().Order()]
        );
    }
}
