using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/bgp, which lists the prefixes for this host's BGP daemon to announce.</summary>
internal static class BgpApi
{
    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon) =>
        app.MapGet("/v1/bgp", () => Results.Json(ToContract(daemon.Node.Context), ContractJson.Default.BgpDetail))
            .WithOperation(
                "Get the address blocks and next hops for this host's BGP daemon to announce",
                typeof(BgpDetail)
            );

    private static BgpDetail ToContract(NodeContext node) =>
        new(
            node.HostName,
            node.BgpTable,
            [
                .. node
                    .View.Current.Networks.Where(n => n.Value.Spec is { IsRouted: true })
                    .Select(n => ToContract(n.Key, n.Value, node.ReadModels))
                    .OrderBy(n => n.Name, StringComparer.Ordinal),
            ],
            node.ReadModels.Fence?.Text ?? ""
        );

    private static BgpNetwork ToContract(NetworkId id, HostNetworkState network, IRouteModels models) =>
        new(
            network.Spec!.Name,
            network.Parent?.Name.Value ?? "",
            [.. network.Spec.Subnets.Select(s => s.Prefix.ToString())],
            [.. network.Blocks.Keys.Select(b => b.ToString())],
            NextHop(id, network, IpFamily.V4, models),
            NextHop(id, network, IpFamily.V6, models)
        )
        {
            DisplayName = NetworkNames.GetDisplayName(id, network.Spec.Name, models),
        };

    /// <summary>
    /// Returns this host's next-hop address for BGP routers, which unlike ipvland hosts need one in the route's own
    /// address family. Works before the host has advertised any route.
    /// </summary>
    private static string NextHop(NetworkId id, HostNetworkState network, IpFamily family, IRouteModels models)
    {
        var advertised = models.Routes.Current.Own.Where(ad => ad.Network == id && ad.Family == family);
        var hop = RouteOrigin.SelectNextHop(
            network,
            family,
            models.Kernel.Current.Observed,
            advertised.Select(ad => (Ip?)ad.NextHop).FirstOrDefault()
        );
        return hop is { IsLinkLocal: false } ip && ip.Family == family ? ip.ToString() : "";
    }
}
