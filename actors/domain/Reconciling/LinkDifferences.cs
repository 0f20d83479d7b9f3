namespace IpvlanActors.Domain.Reconciling;

/// <summary>Compares a container's link with its endpoint. Additional addresses and routes are ignored.</summary>
public static class LinkDifferences
{
    public const string Ipv6Disabled = "IPv6 is disabled";

    /// <summary>Describes each difference, or returns nothing if the link is up to date.</summary>
    public static IEnumerable<string> Describe(Slave slave, ObservedSlave actual)
    {
        var link = actual.Link;
        if (link.Name != slave.Name)
            yield return $"link {slave.Name} was renamed to {link.Name}";
        if (!link.Up)
            yield return $"link {link.Name} is down";
        if (slave.Mtu is { } mtu && link.Mtu != mtu)
            yield return $"MTU is {link.Mtu} instead of {mtu}";
        if (slave.Spec.Mac is { } mac && link.Mac != mac)
            yield return $"MAC address is {link.Mac} instead of {mac}";
        if (actual.Ipv6 != slave.HasIpv6 && !slave.KeepsIpv6)
            yield return actual.Ipv6 ? "IPv6 is enabled" : Ipv6Disabled;
        foreach (var address in slave.Addresses.Except(actual.Addresses))
            yield return $"address {address} is missing";
        var routes = slave.Routes.Select(r => r with { Device = link.Name });
        foreach (var route in routes.Except(IncludeMovedRoutes(actual.Routes, slave)))
        {
            if (actual.Routes.FirstOrDefault(r => r.Key == route.Key) is not { } other)
                yield return $"route '{route}' is missing";
            else if (!MayHaveAnyNextHop(route, slave))
                yield return $"route '{route}' was replaced by '{other}'";
        }

        if (slave.Spec.Bandwidth is { } limits && !limits.IsEnforcedBy(actual.Bandwidth))
            yield return $"the bandwidth is not limited to {limits}";
    }

    /// <summary>
    /// Returns a link's routes, and also as part of the main table those that a plugin such as <c>sbr</c> has moved to
    /// another one. Restoring such a route would divert the traffic of the container's other links.
    /// </summary>
    public static IEnumerable<Route> IncludeMovedRoutes(IReadOnlyCollection<Route> routes, Slave slave) =>
        routes.Concat(routes.Where(r => r.Table != 0 && !slave.Routes.Contains(r)).Select(r => r with { Table = 0 }));

    /// <summary>Matches the routes that <see cref="ContainerRoutes.ForRuntimeWithGateways"/> changes.</summary>
    private static bool MayHaveAnyNextHop(Route route, Slave slave) =>
        !slave.Type.HasNeighbours && slave.InheritedRoutes.Any(r => r.Key == route.Key);

    /// <summary>
    /// Returns the sandbox without the changes that CNI CHECK must allow the <c>tuning</c> plugin to make: another MAC
    /// address, or IPv6 that was enabled.
    /// </summary>
    public static ObservedSandbox IgnoreChainedPlugins(ObservedSandbox sandbox, Slave slave) =>
        sandbox with
        {
            Slaves =
            [
                .. sandbox.Slaves.Select(s =>
                    s.Link.Alias != slave.Alias
                        ? s
                        : s with
                        {
                            Link = s.Link with { Mac = slave.Spec.Mac ?? s.Link.Mac },
                            Ipv6 = s.Ipv6 && slave.HasIpv6,
                        }
                ),
            ],
        };
}
