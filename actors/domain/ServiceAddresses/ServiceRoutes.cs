using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>How this host reaches a service address of a routed network.</summary>
/// <param name="Holder">The holder's host, or null if the installed route is more recent than the directory.</param>
/// <param name="Route">The route, or null if the holder is on this host.</param>
public sealed record ServiceRoute(Prefix Address, HostId? Holder, Route? Route);

/// <summary>
/// Routes each service address like the own address of its holder, so that tunnels and routers need no special case.
/// </summary>
/// <param name="IsComplete">Whether every host's endpoints have arrived since this host started.</param>
public sealed record ServiceRoutes(HostView View, EndpointDirectory Directory, bool IsComplete)
{
    /// <summary>Returns the holders' own addresses for which <see cref="Create"/> looks for a route.</summary>
    public IEnumerable<(Ip Address, NetworkSpec Spec, LinkName Parent)> Targets =>
        from service in Addresses
        from holder in GetHolders(service.Address)
        select (holder.Address, service.Spec, service.Parent);

    private IEnumerable<(Ip Address, NetworkSpec Spec, LinkName Parent)> Addresses =>
        from network in View.Networks.Values
        where network is { Spec.HasServiceAddresses: true, Parent: not null }
        where ServiceAddressOption.IsRouted(network.Spec!)
        from service in ServiceAddressOption.GetAll(network.Spec)
        select (service.Address, network.Spec!, network.Parent!.Name);

    /// <summary>Returns the most specific of the routes that contain an address, or null.</summary>
    public static Route? FindRoute(Ip address, IEnumerable<Route> routes) =>
        routes.Where(r => r.Destination.Contains(address)).MaxBy(r => r.Destination.Length);

    /// <param name="findRoute">Returns the working route to one of the <see cref="Targets"/>, or null.</param>
    /// <param name="installed">The kernel's routes to service addresses, except those with a dead next hop.</param>
    public IEnumerable<ServiceRoute> Create(Func<Ip, Route?> findRoute, IReadOnlyCollection<Route> installed)
    {
        var local = DesiredServices.GetHolders(View).Select(h => h.Address).ToHashSet();
        foreach (var (address, _, _) in Addresses)
        {
            var prefix = Prefix.Single(address);
            var (host, route) = GetHolders(address)
                .Select(holder => (holder.Host, Route: findRoute(holder.Address)))
                .FirstOrDefault(holder => holder.Route is not null);
            var mayBeOutdated = route is null ? !IsComplete : Directory.Restored.Contains(host);
            if (local.Contains(address))
                yield return new(prefix, View.Host.Id, null);
            else if (mayBeOutdated && installed.FirstOrDefault(r => r.Destination == prefix) is { } kept)
                yield return new(prefix, null, kept);
            else if (route is not null)
                yield return new(prefix, host, Copy(route, prefix));
        }
    }

    private static Route Copy(Route route, Prefix destination) =>
        new(
            destination,
            RouteKind.Unicast,
            route.NextHop,
            route.Device,
            Ownership.ServiceMetric,
            Ownership.RouteProtocol
        )
        {
            OnLink = route.OnLink,
            Tunnel = route.Tunnel,
        };

    private IEnumerable<(HostId Host, Ip Address)> GetHolders(Ip address) =>
        from member in Directory.FindMembers(address)
        where member.Role.IsHolder && member.Endpoint.Host != View.Host.Id
        from own in member.Endpoint.Addresses.Where(a => a.Address.Family == address.Family).Take(1)
        select (member.Endpoint.Host, own.Address);
}
