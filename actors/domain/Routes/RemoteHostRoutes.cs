using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Derives the routes by which containers reach the hosts at the far end of tunnels. Without them, a reply to such a
/// host would go to the router with a source address that the router does not know.
/// </summary>
public static class RemoteHostRoutes
{
    /// <param name="tunnelled">The tunnelled routes to peers' blocks that are in use.</param>
    /// <param name="installed">
    /// The routes in the kernel. After a restart, the route to a host is kept until that host sends an update.
    /// </param>
    public static IEnumerable<Route> Create(
        IEnumerable<Route> tunnelled,
        IEnumerable<RouteVerdict> verdicts,
        IEnumerable<Route> installed
    )
    {
        var paths = tunnelled.DistinctBy(GetPath).ToList();
        if (paths.Count == 0)
            yield break;
        var addresses = new Dictionary<(LinkName?, Ip?, IpFamily), Ip?>();
        foreach (var verdict in verdicts.Where(v => v.Route?.Tunnel is not null))
            addresses[GetPath(verdict.Route!)] = verdict.HostAddress;
        foreach (var route in installed.Where(r => r.Metric == Ownership.RemoteHostMetric))
            addresses.TryAdd(GetPath(route), route.Destination.First);
        foreach (var route in paths)
        {
            if (addresses.GetValueOrDefault(GetPath(route)) is { } address)
            {
                yield return route with
                {
                    Destination = Prefix.Single(address),
                };
            }
        }
    }

    /// <summary>Selects the routes to those hosts of NAT networks that no route to a block leads to.</summary>
    /// <param name="toBlocks">The routes to peers' blocks, including those that are not in use.</param>
    public static IReadOnlyList<Route> SelectWithoutBlocks(
        IEnumerable<Route> toHosts,
        IEnumerable<Route> toBlocks,
        HostView view
    )
    {
        var parents = view
            .Networks.Values.Where(n => n.Spec is { HasNat: true })
            .Select(n => n.Parent?.Name)
            .ToHashSet();
        var candidates = toHosts.Where(r => parents.Contains(r.Device)).ToList();
        if (candidates.Count == 0)
            return [];
        var covered = toBlocks.Where(r => r.Tunnel is not null).Select(GetPath).ToHashSet();
        return candidates.FindAll(r => !covered.Contains(GetPath(r)));
    }

    public static IEnumerable<Route> GetInstalled(ObservedKernel kernel) =>
        kernel.Routes.Where(r => r is { Metric: Ownership.RemoteHostMetric, Tunnel: not null });

    private static (LinkName?, Ip?, IpFamily) GetPath(Route route) =>
        (route.Device, route.NextHop, route.Destination.Family);
}
