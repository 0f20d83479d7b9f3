namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Keeps containers' IPv6 packets on their parent link. ipvlan names the parent in its route lookup. IPv4 then ignores
/// routes through other links, but IPv6 uses the parent only to choose between equally good routes.
/// </summary>
/// <remarks>
/// The result is a table of exceptions that is consulted before the main table. Where the main table would select
/// another link, the exception is the best route through the parent, or "unreachable" if there is none. A "throw" route
/// returns a more specific prefix to the main table. A host with a single link needs no exceptions.
/// </remarks>
public static class ParentConfinement
{
    /// <param name="main">The IPv6 routes of the main table, with one entry per next hop.</param>
    /// <param name="otherSubnets">The prefixes of containers on other links, whose routes are not listed.</param>
    public static IEnumerable<Route> GetExceptions(
        LinkName parent,
        uint table,
        IEnumerable<Route> main,
        IReadOnlySet<Prefix> otherSubnets
    )
    {
        var routes = main.Where(r => !r.Destination.First.IsLinkLocal).ToLookup(r => r.Destination);
        var prefixes = routes.Select(g => g.Key).Union(otherSubnets).OrderBy(p => p.First).ThenBy(p => p.Length);
        var useMain = CreateAction(RouteKind.Throw, table);
        var enclosing = new Stack<(Prefix Prefix, Route? Usable, Route Action)>();
        foreach (var prefix in prefixes)
        {
            while (enclosing.TryPeek(out var top) && !top.Prefix.Contains(prefix))
                enclosing.Pop();
            var (_, usable, inherited) = enclosing.TryPeek(out var outer) ? outer : (prefix, null, useMain);
            var candidates = routes[prefix].OrderBy(r => r.Metric).ToList();
            usable = candidates.Find(r => !LeavesParent(r)) ?? usable;
            var isEscape =
                otherSubnets.Contains(prefix)
                || candidates.Exists(r => r.Metric == candidates[0].Metric && LeavesParent(r));
            var action = isEscape ? CreateOverride(usable, table) : useMain;
            if (action != inherited)
            {
                yield return action with
                {
                    Destination = prefix,
                };
            }
            enclosing.Push((prefix, usable, action));
        }

        bool LeavesParent(Route route) => route.Device is { } link && link != parent;
    }

    private static Route CreateOverride(Route? usable, uint table) =>
        usable?.Device is null
            ? CreateAction(RouteKind.Unreachable, table)
            : CreateAction(RouteKind.Unicast, table) with
            {
                NextHop = usable.NextHop,
                Device = usable.Device,
                OnLink = usable.OnLink,
                Mtu = usable.Mtu,
                AdvMss = usable.AdvMss,
            };

    /// <summary>Creates a route with a placeholder destination, so that equal actions compare equal.</summary>
    private static Route CreateAction(RouteKind kind, uint table) =>
        new(PolicyRule.AnySource(IpFamily.V6), kind, null, null, Ownership.PolicyMetric, Ownership.RouteProtocol)
        {
            Table = table,
        };
}
