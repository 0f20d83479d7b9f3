using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Lists all advertised and received routes with their status.</summary>
public sealed class ShownRoutes
{
    private readonly ReadModels _models;
    private readonly HashSet<Route> _installed;
    private readonly Dictionary<(Prefix, uint, uint), KernelFault> _faults;

    private ShownRoutes(ReadModels models)
    {
        _models = models;
        var report = models.Kernel.Current;
        _installed = [.. report.Observed.Routes.Where(r => r.Protocol == Ownership.RouteProtocol)];
        _faults = report
            .Failed.Where(f => f.Op is AddRoute)
            .GroupBy(f => ((AddRoute)f.Op).Route.Key)
            .ToDictionary(g => g.Key, g => g.First().Fault);
    }

    public static IEnumerable<RouteShown> Of(NodeContext node)
    {
        var shown = new ShownRoutes(node.ReadModels);
        var routes = node.ReadModels.Routes.Current;
        return node
            .ReadModels.OwnRoutes.Select(o => shown.Own(o.Block, o.Ad, node))
            .Concat(routes.Told.Select(t => shown.Peer(t.Owner, t.Block, t.Verdict)))
            .Concat(shown.Kept());
    }

    private RouteShown Own(Prefix block, HopAd ad, NodeContext node) =>
        new(
            block,
            ad.Network,
            NameOf(ad.Network),
            node.Host,
            node.HostName,
            ad.NextHop.ToString(),
            DeviceOf(ad.Network),
            "own",
            "-",
            ""
        );

    private RouteShown Peer(HostId owner, Prefix block, RouteVerdict verdict)
    {
        var fault = verdict.Route is null ? null : _faults.GetValueOrDefault(verdict.Route.Key);
        return new(
            block,
            verdict.Network,
            NameOf(verdict.Network),
            owner,
            _models.Catalogue.Current.HostName(owner),
            verdict.NextHop?.ToString() ?? "",
            verdict.Route?.Device?.Value ?? DeviceOf(verdict.Network),
            StateOf(owner, verdict),
            InKernel(verdict.Route),
            verdict.Why?.Reason
                ?? (
                    fault is not null ? $"conflicts with an existing route: {fault.Text}"
                    : verdict.Route is { } route ? OverruledBy(route)
                    : ""
                )
        )
        {
            Path = PathOf(verdict),
        };
    }

    private string PathOf(RouteVerdict verdict) =>
        verdict.IsRouters ? "router"
        : verdict.Route is not { } route || NodeProblems.IsWithdrawn(route, _models) ? "-"
        : OverruledBy(route).Length > 0 ? "router"
        : route.Tunnel is not null ? "tunnel"
        : "native";

    /// <summary>Lists routes installed before this node restarted whose owners have not advertised since.</summary>
    private IEnumerable<RouteShown> Kept()
    {
        var catalogue = _models.Catalogue.Current;
        foreach (var route in _models.Routes.Current.Kept)
        {
            foreach (var (network, entry) in catalogue.Networks)
            {
                if (entry.OwnerOf(route.Destination) is not { } owner)
                    continue;
                yield return new(
                    route.Destination,
                    network,
                    entry.Spec.Name,
                    owner.Host,
                    catalogue.HostName(owner.Host),
                    route.NextHop?.ToString() ?? "",
                    route.Device?.Value ?? "",
                    NodeProblems.IsWithdrawn(route, _models) ? "withdrawn" : "stale",
                    InKernel(route),
                    "no update received from its host since this node started"
                )
                {
                    Path = route.Tunnel is null ? "native" : "tunnel",
                };
            }
        }
    }

    private string StateOf(HostId owner, RouteVerdict verdict)
    {
        if (verdict.IsRouters)
            return "routed";
        if (!verdict.IsAccepted)
            return "rejected";
        if (NodeProblems.IsWithdrawn(verdict.Route, _models))
            return "withdrawn";
        return _models.Peers.Current.StateOf(owner) switch
        {
            PeerState.Live => "accepted",
            PeerState.Suspect => "suspect",
            _ => "stale",
        };
    }

    private string InKernel(Route? route)
    {
        if (route is null || NodeProblems.IsWithdrawn(route, _models))
            return "-";
        return _faults.ContainsKey(route.Key) ? "conflict"
            : OverruledBy(route).Length > 0 ? "overruled"
            : _installed.Contains(route) ? "installed"
            : "missing";
    }

    private string OverruledBy(Route route) =>
        _models.Kernel.Current.Overruled.GetValueOrDefault(route.Destination)?.ToString() ?? "";

    private string NameOf(NetworkId network) =>
        _models.Catalogue.Current.Networks.GetValueOrDefault(network)?.Spec.Name ?? network.Short;

    private string DeviceOf(NetworkId network) =>
        _models.View.Current.Networks.GetValueOrDefault(network)?.Parent?.Name.Value ?? "";
}
