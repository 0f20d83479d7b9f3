using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Routes;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>Queries one namespace for the route that a packet takes, and for the state of its next hop.</summary>
internal sealed class SelectedRoutes(NetlinkSocket socket)
{
    private readonly Dictionary<int, ObservedLink> _links = KernelTables
        .Links(socket)
        .ToDictionary(l => l.Link.Index, l => l.Link);

    public IEnumerable<ObservedLink> Links => _links.Values;

    public LinkName? GetLinkName(int index) => _links.GetValueOrDefault(index)?.Name;

    /// <summary>Returns the route to the destination, or null if no route matches.</summary>
    /// <param name="link">The index of the required output link, or 0 for any.</param>
    /// <param name="tunnels">The namespace's tunnels, or null if it has none.</param>
    /// <param name="input">The index of the link from which the packet is forwarded, or 0.</param>
    public RouteInfo? Find(Ip destination, Ip? source, int link, HostTunnels? tunnels = null, int input = 0)
    {
        var failure = socket.Query<RouteReply>(
            (ref writer, sequence) => RouteMessages.Get(ref writer, sequence, destination, link, source, input),
            RouteMessages.TryParse,
            out var selected
        );
        if (failure is { IsReplyLost: true } lost)
            throw new NetlinkException(lost.ToFault($"ip route get {destination}"));
        if ((failure is null ? selected : FindDiscardingRoute(destination)) is not { } reply)
            return null;
        var route = reply.ToRoute(GetLinkName(reply.LinkIndex));
        var isTunnelled = tunnels?.Hops.Any(h => h.Link == route.Device && h.Gateway == route.NextHop) == true;
        return new(route.ToString(), route.Device?.Value ?? "", route.NextHop)
        {
            Discards = route.Kind != RouteKind.Unicast,
            IsOwn = route.Protocol == Ownership.RouteProtocol,
            IsResolved = reply.LinkIndex == 0 ? null : IsResolved(reply.LinkIndex, route.NextHop ?? destination),
            TunnelPort = isTunnelled ? tunnels!.Self.Port : 0,
        };
    }

    /// <summary>Searches the table, because a lookup that ends at a discarding route returns only an errno.</summary>
    private RouteReply? FindDiscardingRoute(Ip destination) =>
        KernelTables
            .Routes(socket)
            .Where(r => r.Route.Destination.Contains(destination))
            .MinBy(r => (-r.Route.Destination.Length, r.Route.Metric))
            is { Route.Kind: not RouteKind.Unicast } found
            ? found
            : null;

    private bool? IsResolved(int link, Ip address)
    {
        var failure = socket.Query<NeighbourReply>(
            (ref writer, sequence) => NeighbourMessages.Get(ref writer, sequence, link, address),
            NeighbourMessages.TryParse,
            out var entry
        );
        return failure is not null || entry.Nud == 0
            ? null
            : entry.Nud is not (Neigh.NUD_INCOMPLETE or Neigh.NUD_FAILED);
    }
}
