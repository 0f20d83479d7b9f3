using IpvlanActors.Domain.Routes;
using static IpvlanActors.Runtime.HealthCondition;

namespace IpvlanActors.Runtime.Health;

/// <summary>Reports health problems with the routes between this host and its peers.</summary>
internal static class RouteConditions
{
    public static IEnumerable<HealthCondition> Evaluate(IRouteModels models) =>
        CheckNextHops(models).Concat(CheckRoutes(models));

    private static IEnumerable<HealthCondition> CheckNextHops(IRouteModels models)
    {
        var withdrawn = models
            .Routes.Current.Advertised.Where(t =>
                t.Verdict.IsAccepted && NodeProblems.IsWithdrawn(t.Verdict.Route, models)
            )
            .CountBy(t => (t.Owner, Hop: Hop.FromRoute(t.Verdict.Route)!.Value));
        foreach (var ((owner, hop), count) in withdrawn)
        {
            yield return Error(
                HealthCodes.NextHopDead,
                $"next hop {hop.Address} of host {models.Catalogue.Current.HostName(owner)} "
                    + $"{(hop.IsTunnelled ? "via the tunnel" : $"on {hop.Link}")} is dead (neither its daemon nor its "
                    + $"kernel responds), so its routes ({count}) are withdrawn",
                $"Check that host, its link, and {(hop.IsTunnelled ? "the routers" : "the switch")} in between."
            );
        }

        if (models.Peers.Current.Problem is { Length: > 0 } problem)
            yield return Error(HealthCodes.PeerProbeFailed, problem);
        if (models.Cluster.Current.Members.Length > 1)
        {
            foreach (var gap in MissingNextHops.Find(models.View.Current, models.Kernel.Current.Observed))
                yield return Error(HealthCodes.RouteMissing, gap);
        }
    }

    private static IEnumerable<HealthCondition> CheckRoutes(IRouteModels models)
    {
        foreach (var (block, other) in models.Kernel.Current.ShadowedRoutes)
        {
            if (other.OwnRoute.Kind == RouteKind.Unreachable && !models.IsFenced)
            {
                yield return Error(
                    HealthCodes.RouteShadowed,
                    $"block {block} belongs to this host, but {other}",
                    "If BIRD or FRR learnt that route from a router, another host still announces the block: stop "
                        + "BIRD or FRR there, or start ipvland there. Otherwise delete that route."
                );
            }
        }

        var rejected = models.Routes.Current.Advertised.Where(t =>
            t.Verdict is { IsAccepted: false, IsViaRouter: false }
        );
        foreach (var (owner, block, verdict) in rejected)
        {
            yield return Error(
                HealthCodes.RouteRejected,
                $"route {block} to host {models.Catalogue.Current.HostName(owner)} was rejected: "
                    + $"{verdict.Rejection!.Reason}"
            );
        }
    }
}
