using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>Finds the routers that lead to other racks, for networks with <c>between_racks=routed</c>.</summary>
internal static class RouterLookup
{
    /// <summary>Returns another program's route to an address in another rack, such as the default route.</summary>
    public static async Task<Route?> FindRouter(this NetlinkWorkerPool netlink, Ip address, LinkName parent) =>
        await netlink.FindShadowedRoutes([Route.ToPeer(Prefix.Single(address), address, parent)])
            is [{ ShadowedBy: { NextHop: not null } route }]
        && route.Device == parent
            ? route
            : null;

    /// <summary>
    /// Returns the route of each <see cref="RoutedLoan"/>. After a start, an installed route stays until the registry
    /// or the borrower contradicts it.
    /// </summary>
    public static async Task<IReadOnlyCollection<Route>> FindLoanRoutes(
        this NetlinkWorkerPool netlink,
        RouteReadModel model,
        ObservedKernel observed
    )
    {
        var installed = observed
            .Routes.Where(r => r is { Metric: Ownership.LoanMetric, Table: 0 })
            .DistinctBy(r => r.Destination)
            .ToDictionary(r => r.Destination);
        if (model.Basis is not { IsReady: true } basis)
            return installed.Values;

        var routes = basis.IsCatalogueCached ? new Dictionary<Prefix, Route>(installed) : [];
        foreach (var loans in RoutedLoan.FindAll(basis, model.Peers).GroupBy(l => (l.Borrower, l.Parent)))
        {
            var router = loans.Key.Borrower is { } host ? await netlink.FindRouter(host, loans.Key.Parent) : null;
            foreach (var loan in loans)
            {
                if (router is not null)
                    routes[loan.Address] = loan.CreateRoute(router);
                else if (loan.Borrower is null && installed.TryGetValue(loan.Address, out var kept))
                    routes[loan.Address] = kept;
            }
        }

        return routes.Values;
    }
}
