using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Routes;

namespace IpvlanActors.Netlink.Changes;

/// <summary>
/// Classifies a namespace's netlink notifications. It caches the last state of each link, because the kernel also
/// reports an unchanged link whenever one of its slaves is added or removed in any namespace.
/// </summary>
internal sealed class ChangeReader
{
    private readonly Dictionary<int, LinkReply> _links = [];

    public ForwardingChanges Forwarding { get; } = new();

    /// <summary>Handles lost notifications by clearing the link cache and reporting every kind of change.</summary>
    public KernelChanges OnOverrun()
    {
        _links.Clear();
        return KernelChanges.All;
    }

    public KernelChanges Read(ReadOnlySpan<byte> datagram)
    {
        KernelChanges changes = 0;
        var reader = new NetlinkReader(datagram);
        while (reader.Next(out var message))
        {
            changes |= message.Type switch
            {
                Rtnetlink.RTM_NEWLINK => OnNewLink(message),
                Rtnetlink.RTM_DELLINK => OnLinkDeleted(message),
                Rtnetlink.RTM_NEWADDR or Rtnetlink.RTM_DELADDR => KernelChanges.Addresses,
                Rtnetlink.RTM_NEWROUTE or Rtnetlink.RTM_DELROUTE when IsRelevantRoute(message) => KernelChanges.Routes,
                Rtnetlink.RTM_NEWROUTE or Rtnetlink.RTM_DELROUTE when IsForeignRoute(message) =>
                    KernelChanges.ForeignRoutes,
                Nl.NLMSG_OVERRUN => OnOverrun(),
                _ when Forwarding.IsRelevant(message) => KernelChanges.Forwarding,
                _ => 0,
            };
        }

        return changes;
    }

    private KernelChanges OnNewLink(NetlinkMessage message)
    {
        if (!LinkReplies.TryParse(message, out var link))
            return KernelChanges.Links;
        // A container's link waits on the host until its runtime moves it. The move is then reported as a deletion.
        if (Ownership.IsTemporaryName(link.Link.Name.Value))
            return KernelChanges.Slaves;
        if (_links.TryGetValue(link.Link.Index, out var before) && before == link)
            return KernelChanges.Slaves;
        _links[link.Link.Index] = link;
        return KernelChanges.Links;
    }

    private KernelChanges OnLinkDeleted(NetlinkMessage message)
    {
        if (message.TryReadHeader(out ifinfomsg header, out _))
            _links.Remove(header.ifi_index);
        return KernelChanges.Links;
    }

    /// <summary>Matches other programs' IPv6 routes. The kernel's own routes follow its links and addresses.</summary>
    private static bool IsForeignRoute(NetlinkMessage message) =>
        message.TryReadHeader(out rtmsg route, out _)
        && ForeignRouteReader.IsForeign(route)
        && route.rtm_protocol != Rtnetlink.RTPROT_KERNEL;

    /// <summary>
    /// Matches routes that ipvland installed, and default routes, from which <c>parent=auto</c> picks the parent link.
    /// </summary>
    private static bool IsRelevantRoute(NetlinkMessage message) =>
        message.TryReadHeader(out rtmsg route, out _)
        && (
            route.rtm_protocol == Ownership.RouteProtocol
            || route is { rtm_dst_len: 0, rtm_table: Rtnetlink.RT_TABLE_MAIN, rtm_type: Rtnetlink.RTN_UNICAST }
        );
}
