using System.Collections.Immutable;

namespace IpvlanActors.Netlink.Routes;

/// <summary>Queries which route the kernel selects, like <c>ip route get fibmatch</c>.</summary>
internal sealed class RouteLookup(NetlinkConnection connection)
{
    /// <summary>Finds ipvland routes that are shadowed by another program's route, and returns each pair.</summary>
    public ImmutableArray<ShadowedRoute> FindShadowedRoutes(ImmutableArray<Route> ownRoutes)
    {
        var found = new List<(Route Ours, RouteReply Chosen)>();
        foreach (var route in ownRoutes)
        {
            if (GetSelectedRoute(route) is { Route.Protocol: not Ownership.RouteProtocol } chosen)
                found.Add((route, chosen));
        }

        if (found.Count == 0)
            return [];
        var names = KernelTables.Links(connection.Host).ToDictionary(l => l.Link.Index, l => l.Link.Name);
        return
        [
            .. found.Select(f => new ShadowedRoute(
                f.Ours,
                f.Chosen.ToRoute(names.TryGetValue(f.Chosen.LinkIndex, out var name) ? name : null)
            )),
        ];
    }

    /// <summary>
    /// Looks up the destination on the route's output link, as ipvlan does for container traffic. Returns null if there
    /// is no route or it is an unreachable route, such as those for this host's own address blocks.
    /// </summary>
    private RouteReply? GetSelectedRoute(Route route)
    {
        var index = route.Device is { } device ? connection.IndexOf(device) : 0;
        var failure = connection.Host.Query<RouteReply>(
            (ref writer, sequence) => RouteMessages.Get(ref writer, sequence, route.Destination.First, index),
            RouteMessages.TryParse,
            out var chosen
        );
        return failure is null ? chosen : null;
    }
}
