namespace IpvlanActors.Netlink.Routes;

/// <summary>A route parsed from RTM_NEWROUTE. Its link index is resolved to a name later.</summary>
internal sealed record RouteReply(Route Route, int LinkIndex)
{
    /// <summary>The MTU that <see cref="LimitRoutes"/> has set, or 0. The route does not show it.</summary>
    public int Limit { get; init; }

    public Route ToRoute(LinkName? device) => Route with { Device = device };
}

/// <summary>Encodes and parses RTM_*ROUTE messages.</summary>
internal static class RouteMessages
{
    /// <summary>IP6_RT_PRIO_USER, which the kernel substitutes for a metric of 0 in IPv6 only.</summary>
    private const uint DefaultIpv6Metric = 1024;

    /// <param name="prepends">Whether to put an IPv4 route before one with the same key, instead of failing.</param>
    public static void Add(ref NetlinkWriter writer, uint sequence, Route route, int index, bool prepends = false)
    {
        writer.Begin(
            Rtnetlink.RTM_NEWROUTE,
            prepends ? Nl.NLM_F_CREATE : (ushort)(Nl.NLM_F_CREATE | Nl.NLM_F_EXCL),
            sequence
        );

        // Docker avoids a subnet for its next bridge only if the host's route to it has link scope.
        var isOnLink =
            route
            is { Kind: RouteKind.Unicast, NextHop: null }
                or { Kind: RouteKind.Unreachable, Metric: Ownership.PoolUnreachableMetric };
        writer.Header(Header(route, isOnLink ? Rtnetlink.RT_SCOPE_LINK : Rtnetlink.RT_SCOPE_UNIVERSE));
        writer.Address(Rtnetlink.RTA_DST, route.Destination.First);
        if (route.NextHop is { } hop && hop.Family == route.Destination.Family)
            writer.Address(Rtnetlink.RTA_GATEWAY, hop);
        else if (route.NextHop is { } other)
            writer.Via(Rtnetlink.RTA_VIA, other);
        if (index != 0)
            writer.U32(Rtnetlink.RTA_OIF, (uint)index);
        if (route.Source is { } source)
            writer.Address(Rtnetlink.RTA_PREFSRC, source);
        WriteMetric(ref writer, route);
        if (route.Table != 0)
            writer.U32(Rtnetlink.RTA_TABLE, route.Table);
        if (route.Mtu != 0 || route.AdvMss != 0)
            WriteLimits(ref writer, route);
        writer.End();
    }

    /// <summary>
    /// Deletes by destination, table, metric, protocol and type, so that a foreign route cannot match. Scope NOWHERE
    /// matches any IPv4 scope. The next hop is omitted, because it may have changed.
    /// </summary>
    /// <param name="index">The required output link, or 0 for any.</param>
    public static void Delete(ref NetlinkWriter writer, uint sequence, Route route, int index = 0)
    {
        writer.Begin(Rtnetlink.RTM_DELROUTE, 0, sequence);
        writer.Header(Header(route, Rtnetlink.RT_SCOPE_NOWHERE));
        writer.Address(Rtnetlink.RTA_DST, route.Destination.First);
        if (index != 0)
            writer.U32(Rtnetlink.RTA_OIF, (uint)index);
        WriteMetric(ref writer, route);
        if (route.Table != 0)
            writer.U32(Rtnetlink.RTA_TABLE, route.Table);
        writer.End();
    }

    /// <summary>
    /// Requests the IPv4 or IPv6 routes. With NETLINK_GET_STRICT_CHK, the kernel filters them by table, protocol and
    /// link. A protocol or link of 0 matches any.
    /// </summary>
    public static void Dump(
        ref NetlinkWriter writer,
        uint sequence,
        IpFamily family,
        (byte Protocol, int Index, bool AnyTable) filter
    )
    {
        writer.Begin(Rtnetlink.RTM_GETROUTE, Nl.NLM_F_DUMP, sequence);
        writer.Header(
            new rtmsg
            {
                rtm_family = (byte)family,
                rtm_table = filter.AnyTable ? Rtnetlink.RT_TABLE_UNSPEC : Rtnetlink.RT_TABLE_MAIN,
                rtm_protocol = filter.Protocol,
            }
        );
        if (filter.Index != 0)
            writer.U32(Rtnetlink.RTA_OIF, (uint)filter.Index);
        writer.End();
    }

    /// <summary>Requests the routing table entry that the kernel selects for an address.</summary>
    /// <param name="index">The required output link, or 0 for any.</param>
    /// <param name="source">The source address, or null for any.</param>
    /// <param name="input">The link from which the packet is forwarded, or 0 for the host's own packet.</param>
    public static void Get(
        ref NetlinkWriter writer,
        uint sequence,
        Ip address,
        int index,
        Ip? source = null,
        int input = 0
    )
    {
        writer.Begin(Rtnetlink.RTM_GETROUTE, 0, sequence);
        writer.Header(
            new rtmsg
            {
                rtm_family = (byte)address.Family,
                rtm_dst_len = (byte)address.BitWidth,
                rtm_src_len = (byte)(source?.BitWidth ?? 0),
                rtm_flags = Rtnetlink.RTM_F_FIB_MATCH,
            }
        );
        writer.Address(Rtnetlink.RTA_DST, address);
        if (source is { } from)
            writer.Address(Rtnetlink.RTA_SRC, from);
        if (input != 0)
            writer.U32(Rtnetlink.RTA_IIF, (uint)input);
        if (index != 0)
            writer.U32(Rtnetlink.RTA_OIF, (uint)index);
        writer.End();
    }

    public static bool TryParse(NetlinkMessage message, out RouteReply route)
    {
        route = null!;
        if (message.Type != Rtnetlink.RTM_NEWROUTE || !message.TryReadHeader(out rtmsg header, out var attributes))
            return false;
        if (!IsSupportedRoute(header))
            return false;
        Ip? destination = null,
            hop = null,
            source = null;
        var index = 0;
        uint metric = 0,
            table = header.rtm_table,
            mtu = 0,
            advMss = 0,
            locks = 0;
        while (attributes.Next(out var attribute))
        {
            _ = attribute.Type switch
            {
                Rtnetlink.RTA_DST => (destination = attribute.Address) is null,
                Rtnetlink.RTA_GATEWAY => (hop = attribute.Address) is null,
                Rtnetlink.RTA_VIA => (hop = attribute.Via) is null,
                Rtnetlink.RTA_PREFSRC => (source = attribute.Address) is null,
                Rtnetlink.RTA_OIF => (index = attribute.I32) == 0,
                Rtnetlink.RTA_PRIORITY => (metric = attribute.U32) == 0,
                Rtnetlink.RTA_TABLE => (table = attribute.U32) == 0,
                Rtnetlink.RTA_METRICS => ReadLimits(attribute.Nested, ref mtu, ref advMss, ref locks),
                _ => false,
            };
        }

        if (table == Rtnetlink.RT_TABLE_LOCAL || !TryGetPrefix(header, destination, out var prefix))
            return false;
        var kind = (RouteKind)header.rtm_type;
        // IPv6 attaches unreachable and blackhole routes to lo.
        index = kind == RouteKind.Unicast ? index : 0;
        var limit = (locks & RouteLimits.Marker) == 0 ? 0 : mtu;
        route = new(
            new(prefix, kind, hop, null, NormalizeMetric(prefix.Family, metric), header.rtm_protocol)
            {
                OnLink = (header.rtm_flags & Rtnetlink.RTNH_F_ONLINK) != 0,
                Source = header.rtm_protocol == Ownership.RouteProtocol ? source : null,
                Mtu = limit == 0 ? mtu : 0,
                AdvMss = advMss,
                Table = table == Rtnetlink.RT_TABLE_MAIN ? 0 : table,
            },
            index
        )
        {
            Limit = (int)limit,
        };
        return true;
    }

    /// <summary>Normalizes a metric for comparison. The kernel stores an IPv6 metric of 0 as 1024.</summary>
    public static uint NormalizeMetric(IpFamily family, uint metric) =>
        family == IpFamily.V6 && metric == 0 ? DefaultIpv6Metric : metric;

    private static bool IsSupportedRoute(in rtmsg header) =>
        (RouteKind)header.rtm_type
            is RouteKind.Unicast
                or RouteKind.Unreachable
                or RouteKind.Blackhole
                or RouteKind.Prohibit
                or RouteKind.Throw
        && (header.rtm_flags & Rtnetlink.RTM_F_CLONED) == 0;

    private static bool TryGetPrefix(in rtmsg header, Ip? destination, out Prefix prefix)
    {
        prefix = default;
        if (header.rtm_family is not (Rtnetlink.AF_INET or Rtnetlink.AF_INET6))
            return false;
        var family = (IpFamily)header.rtm_family;
        var first = destination ?? Ip.FromBits(0, 0, family); // a default route has no RTA_DST
        if (first.Family != family || header.rtm_dst_len > first.BitWidth)
            return false;
        prefix = Prefix.Create(first, header.rtm_dst_len);
        return true;
    }

    private static rtmsg Header(Route route, byte scope) =>
        new()
        {
            rtm_family = (byte)route.Destination.Family,
            rtm_dst_len = (byte)route.Destination.Length,
            rtm_table = route.Table == 0 ? Rtnetlink.RT_TABLE_MAIN : Rtnetlink.RT_TABLE_UNSPEC,
            rtm_protocol = route.Protocol,
            rtm_scope = scope,
            rtm_type = (byte)route.Kind,
            rtm_flags = route.OnLink ? Rtnetlink.RTNH_F_ONLINK : 0,
        };

    private static void WriteMetric(ref NetlinkWriter writer, Route route)
    {
        if (NormalizeMetric(route.Destination.Family, route.Metric) is var metric and not 0)
            writer.U32(Rtnetlink.RTA_PRIORITY, metric);
    }

    private static void WriteLimits(ref NetlinkWriter writer, Route route)
    {
        var limits = writer.Open(Rtnetlink.RTA_METRICS);
        if (route.Mtu != 0)
            writer.U32(Rtnetlink.RTAX_MTU, route.Mtu);
        if (route.AdvMss != 0)
            writer.U32(Rtnetlink.RTAX_ADVMSS, route.AdvMss);
        writer.Close(limits);
    }

    private static bool ReadLimits(AttributeReader limits, ref uint mtu, ref uint advMss, ref uint locks)
    {
        while (limits.Next(out var limit))
        {
            if (limit.Type == Rtnetlink.RTAX_MTU)
                mtu = limit.U32;
            else if (limit.Type == Rtnetlink.RTAX_ADVMSS)
                advMss = limit.U32;
            else if (limit.Type == Rtnetlink.RTAX_LOCK)
                locks = limit.U32;
        }

        return true;
    }
}
