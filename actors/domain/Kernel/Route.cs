using System.Globalization;
using System.Text;

namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// A kernel route, by default in the main table. <see cref="ToString"/> uses iproute2 syntax. The kernel changes IPv6
/// metric 0 to 1024, so desired routes must use 1024 to compare equal.
/// </summary>
/// <param name="NextHop">
/// The gateway, possibly of the other family (<c>via inet6</c>), or null for an on-link route.
/// </param>
/// <param name="Device">The egress link, or null unless the route is <see cref="RouteKind.Unicast"/>.</param>
public sealed record Route(
    Prefix Destination,
    RouteKind Kind,
    Ip? NextHop,
    LinkName? Device,
    uint Metric,
    byte Protocol
)
{
    /// <summary>RTNH_F_ONLINK: treat the gateway as on-link even though it is outside the link's prefixes.</summary>
    public bool OnLink { get; init; }

    /// <summary>The remote tunnel endpoint, or null if the route is not tunnelled.</summary>
    public Ip? Tunnel { get; init; }

    /// <summary>RTA_PREFSRC, or null to let the kernel choose. It is read only for ipvland's host routes.</summary>
    public Ip? Source { get; init; }

    /// <summary>RTA_TABLE, or 0 for the main table. Other tables apply only if a rule selects them.</summary>
    public uint Table { get; init; }

    /// <summary>Whether this is a default route in the main table.</summary>
    public bool IsDefault => Destination.IsDefault && Table == 0;

    /// <summary>RTAX_MTU, or 0 to use the link's MTU.</summary>
    public uint Mtu { get; init; }

    /// <summary>RTAX_ADVMSS: the advertised TCP MSS, or 0 to derive it from the MTU.</summary>
    public uint AdvMss { get; init; }

    /// <summary>Returns the kernel's default metric for a family.</summary>
    public static uint DefaultMetric(IpFamily family) => family == IpFamily.V6 ? 1024u : 0u;

    public static Route Unreachable(Prefix destination, uint metric) =>
        new(destination, RouteKind.Unreachable, null, null, metric, Ownership.RouteProtocol);

    public static Route ToPeer(Prefix destination, Ip nextHop, LinkName device) =>
        new(destination, RouteKind.Unicast, nextHop, device, Ownership.PeerMetric, Ownership.RouteProtocol);

    /// <param name="host">The remote tunnel endpoint.</param>
    /// <param name="isNeighbour">Whether that endpoint is on-link on the device.</param>
    public static Route ViaTunnel(Prefix destination, Ip host, LinkName device, bool isNeighbour = false)
    {
        var gateway = TunnelHop.GetGateway(host, destination.Family);
        if (isNeighbour && gateway.IsV4)
            gateway = TunnelHop.GetNeighbourGateway((uint)host.Low);
        return ToPeer(destination, gateway, device) with { Tunnel = host, OnLink = gateway.IsV4 };
    }

    /// <summary>Creates a container's default route, through a gateway (L2) or on-link (L3).</summary>
    public static Route Default(IpFamily family, Ip? gateway, LinkName device) =>
        InContainer(Prefix.Create(Ip.FromBits(0, 0, family), 0), gateway, device);

    public static Route InContainer(Prefix destination, Ip? gateway, LinkName device) =>
        new(
            destination,
            RouteKind.Unicast,
            gateway,
            device,
            DefaultMetric(destination.Family),
            Ownership.ContainerRouteProtocol
        );

    /// <summary>The fields that identify a route in the kernel.</summary>
    public (Prefix Destination, uint Metric, uint Table) Key => (Destination, Metric, Table);

    public override string ToString()
    {
        var text = new StringBuilder();
        if (Kind != RouteKind.Unicast)
            text.Append(Kind.ToString().ToLowerInvariant()).Append(' ');
        text.Append(Destination.IsDefault ? "default" : Destination.ToString());
        if (NextHop is { } hop)
            text.Append(hop.Family == Destination.Family ? " via " : " via inet6 ").Append(hop);
        if (Device is { } device)
            text.Append(" dev ").Append(device);
        if (Table != 0)
            text.Append(CultureInfo.InvariantCulture, $" table {Table}");
        text.Append(CultureInfo.InvariantCulture, $" proto {Protocol}");
        if (Source is { } source)
            text.Append(" src ").Append(source);
        if (Metric != 0)
            text.Append(CultureInfo.InvariantCulture, $" metric {Metric}");
        if (OnLink)
            text.Append(" onlink");
        if (Mtu != 0)
            text.Append(CultureInfo.InvariantCulture, $" mtu {Mtu}");
        if (AdvMss != 0)
            text.Append(CultureInfo.InvariantCulture, $" advmss {AdvMss}");
        return text.ToString();
    }
}

/// <summary>An ipvland route that is shadowed by a third-party route, such as one from a BGP daemon.</summary>
public sealed record ShadowedRoute(Route OwnRoute, Route ShadowedBy)
{
    /// <summary>The display name of the shadowing route's source, derived from its protocol (rt_protos).</summary>
    public string SourceName =>
        ShadowedBy.Protocol switch
        {
            3 => "another program (protocol boot)",
            4 => "another program (protocol static)",
            11 or 186 => "FRR",
            12 => "BIRD",
            16 => "DHCP",
            _ => $"another program (protocol {ShadowedBy.Protocol})",
        };

    public override string ToString() => $"a route added by {SourceName} takes precedence: {ShadowedBy}";
}

/// <summary>The values match the RTN_ constants in linux/rtnetlink.h.</summary>
public enum RouteKind : byte
{
    Unicast = 1,
    Blackhole = 6,
    Unreachable = 7,
    Prohibit = 8,

    /// <summary>Ends the lookup in this table and continues with the next policy rule.</summary>
    Throw = 9,
}
