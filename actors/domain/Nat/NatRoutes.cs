namespace IpvlanActors.Domain.Nat;

/// <summary>
/// Computes the routes inside a container on a NAT network. An IPv4 subnet is on-link, as on a bridge, because the
/// gateway answers ARP for other hosts. IPv6 has no such proxy for a whole prefix, and pods must send everything to the
/// host, so those subnets are routed through the gateway.
/// </summary>
public static class NatRoutes
{
    /// <summary>Routes without a next hop come first, because the others need them.</summary>
    public static IEnumerable<Route> For(
        NetworkSpec spec,
        ImmutableArray<InterfaceAddress> addresses,
        LinkName device,
        bool withDefault
    )
    {
        foreach (var own in addresses)
        {
            if (spec.FindSubnet(own.Address) is not { } subnet)
                continue;
            var (gateway, family) = (PrivateLink.GetGateway(subnet), own.Address.Family);
            var isOffLink = (own.Address.IsV6 || spec.LinkType.IsPrivate) && !own.Prefix.IsSingle;
            if (isOffLink || !own.Prefix.Contains(gateway))
                yield return Route.InContainer(Prefix.Single(gateway), null, device);
            if (isOffLink)
            {
                var onLink = spec.LinkType.IsPrivate ? (Prefix?)null : GetOnLink(own.Address, own.Prefix);
                if (onLink is { } near && near != own.Prefix)
                    yield return Route.InContainer(near, null, device);

                // The two halves override the route to the subnet, which the kernel adds with the address.
                var halves = new[] { own.Prefix.First, own.Prefix.Last }.Select(a =>
                    Prefix.Create(a, own.Prefix.Length + 1)
                );
                foreach (var half in halves.Where(h => onLink?.Contains(h) != true))
                    yield return Route.InContainer(half, gateway, device);
            }

            if (withDefault && !spec.Internal)
            {
                yield return Route.Default(family, gateway, device);
                continue;
            }

            foreach (var other in spec.GetSubnets(family).Where(s => !addresses.Any(a => a.Prefix == s.Prefix)))
                yield return Route.InContainer(other.Prefix, gateway, device);
        }
    }

    /// <summary>Returns the IPv6 addresses that a container reaches directly: a block of the default size.</summary>
    public static Prefix GetOnLink(Ip address, Prefix subnet) =>
        Prefix.Create(address, Math.Max(subnet.Length, NetworkOptions.BlockLength6));

    /// <summary>Returns the next hop of a custom route: the given one if it is on-link, or else the gateway.</summary>
    public static Ip? GetNextHop(GivenRoute route, NetworkSpec spec, ImmutableArray<InterfaceAddress> addresses) =>
        route.Via is { } via
        && !spec.LinkType.IsPrivate
        && addresses.Any(a =>
            a.Address != via && (a.Address.IsV4 ? a.Prefix : GetOnLink(a.Address, a.Prefix)).Contains(via)
        )
            ? via
            : GetGateway(route.Destination.Family, spec, addresses);

    public static Ip? GetGateway(IpFamily family, NetworkSpec spec, ImmutableArray<InterfaceAddress> addresses) =>
        addresses.Where(a => a.Address.Family == family).Select(a => spec.FindSubnet(a.Address)).FirstOrDefault()
            is { } subnet
            ? PrivateLink.GetGateway(subnet)
            : null;
}
