using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Lists all advertised and received routes with their status.</summary>
public sealed class RouteListBuilder
{
    private readonly IRouteModels _models;
    private readonly HashSet<Route> _installed;
    private readonly Dictionary<(Prefix, uint, uint), KernelFault> _faults;

    private RouteListBuilder(IRouteModels models)
    {
        _models = models;
        var report = models.Kernel.Current;
        _installed = [.. report.Observed.Routes.Where(r => r.Protocol == Ownership.RouteProtocol)];
        _faults = report
            .Failed.Where(f => f.Op is AddRoute)
            .GroupBy(f => ((AddRoute)f.Op).Route.Key)
            .ToDictionary(g => g.Key, g => g.First().Fault);
    }

    public static IEnumerable<RouteDetail> Build(NodeContext node)
    {
        var builder = new RouteListBuilder(node.ReadModels);
        var routes = node.ReadModels.Routes.Current;
        return node
            .ReadModels.OwnRoutes.Select(o => builder.FromOwnRoute(o.Block, o.Ad, node))
            .Concat(routes.Advertised.Select(t => builder.FromPeerRoute(t.Owner, t.Block, t.Verdict)))
            .Concat(builder.ListRetained());
    }

    private RouteDetail FromOwnRoute(Prefix block, HopAdvertisement ad, NodeContext node) =>
        new(
            block.ToString(),
            GetNetworkName(ad.Network),
            node.HostName,
            ad.NextHop.ToString(),
            GetDevice(ad.Network),
            "own",
            "-",
            ""
        )
        {
            NetworkId = ad.Network.Value,
            NetworkDisplayName = GetDisplayName(ad.Network),
            HostId = node.Host.ToString(),
        };

    private RouteDetail FromPeerRoute(HostId owner, Prefix block, RouteVerdict verdict)
    {
        var fault = verdict.Route is null ? null : _faults.GetValueOrDefault(verdict.Route.Key);
        return new(
            block.ToString(),
            GetNetworkName(verdict.Network),
            _models.Catalogue.Current.HostName(owner),
            verdict.NextHop?.ToString() ?? "",
            verdict.Route?.Device?.Value ?? GetDevice(verdict.Network),
            GetState(owner, verdict),
            GetKernelState(verdict.Route),
            verdict.Rejection?.Reason
                ?? (
                    fault is not null ? $"conflicts with an existing route: {fault.Text}"
                    : verdict.Route is { } route ? DescribeShadowingRoute(route)
                    : ""
                )
        )
        {
            NetworkId = verdict.Network.Value,
            NetworkDisplayName = GetDisplayName(verdict.Network),
            HostId = owner.ToString(),
            Path = GetPath(verdict),
        };
    }

    private string GetPath(RouteVerdict verdict) =>
        verdict.IsViaRouter ? "router"
        : verdict.Route is not { } route || NodeProblems.IsWithdrawn(route, _models) ? "-"
        : DescribeShadowingRoute(route).Length > 0 ? "router"
        : route.Tunnel is not null ? "tunnel"
        : "native";

    /// <summary>Lists routes kept from before this node restarted, for peers that have sent no update since.</summary>
    private IEnumerable<RouteDetail> ListRetained()
    {
        var catalogue = _models.Catalogue.Current;
        foreach (var route in _models.Routes.Current.Retained)
        {
            foreach (var (network, entry) in catalogue.Networks)
            {
                if (entry.FindOwner(route.Destination) is not { } owner)
                    continue;
                yield return new(
                    route.Destination.ToString(),
                    entry.Spec.Name,
                    catalogue.HostName(owner.Host),
                    route.NextHop?.ToString() ?? "",
                    route.Device?.Value ?? "",
                    NodeProblems.IsWithdrawn(route, _models) ? "withdrawn" : "stale",
                    GetKernelState(route),
                    "no update received from its host since this node started"
                )
                {
                    NetworkId = network.Value,
                    NetworkDisplayName = GetDisplayName(network),
                    HostId = owner.Host.ToString(),
                    Path = route.Tunnel is null ? "native" : "tunnel",
                };
            }
        }
    }

    private string GetState(HostId owner, RouteVerdict verdict)
    {
        if (verdict.IsViaRouter)
            return "routed";
        if (!verdict.IsAccepted)
            return "rejected";
        if (NodeProblems.IsWithdrawn(verdict.Route, _models))
            return "withdrawn";
        return _models.Peers.Current.GetState(owner) switch
        {
            PeerState.Live => "accepted",
            PeerState.Suspect => "suspect",
            _ => "stale",
        };
    }

    private string GetKernelState(Route? route)
    {
        if (route is null || NodeProblems.IsWithdrawn(route, _models))
            return "-";
        return _faults.ContainsKey(route.Key) ? "conflict"
            : DescribeShadowingRoute(route).Length > 0 ? "overruled"
            : _installed.Contains(route) ? "installed"
            : "missing";
    }

    private string DescribeShadowingRoute(Route route) =>
        _models.Kernel.Current.ShadowedRoutes.GetValueOrDefault(route.Destination)?.ToString() ?? "";

    private string GetNetworkName(NetworkId network) =>
        _models.Catalogue.Current.Networks.GetValueOrDefault(network)?.Spec.Name ?? network.Short;

    private string GetDisplayName(NetworkId network) =>
        NetworkNames.GetDisplayName(network, GetNetworkName(network), _models);

    private string GetDevice(NetworkId network) =>
        _models.View.Current.Networks.GetValueOrDefault(network)?.Parent?.Name.Value ?? "";
}
