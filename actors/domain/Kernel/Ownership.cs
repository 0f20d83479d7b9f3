using System.Diagnostics.CodeAnalysis;

namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// Recognizes ipvland's kernel objects without stored state: routes by protocol number and links by alias. Dummy links
/// and half-created ipvlan links are also recognized by name. Other objects are never changed or deleted.
/// </summary>
public static class Ownership
{
    /// <summary>
    /// The protocol number of ipvland's host routes. It is unused in linux/rtnetlink.h, iproute2's rt_protos and the
    /// routing daemons that we know of.
    /// </summary>
    public const byte RouteProtocol = 213;

    /// <summary>
    /// The metric of routes from the host to its local containers. It only identifies these routes: their longer prefix
    /// already gives them priority.
    /// </summary>
    public const uint HostAccessMetric = 4212;

    /// <summary>
    /// The metric of routes to other hosts' blocks. A distinct value avoids overwriting third-party routes.
    /// </summary>
    public const uint PeerMetric = 4213;

    /// <summary>The metric of unreachable routes for this host's own blocks.</summary>
    public const uint BlockUnreachableMetric = 4214;

    /// <summary>The metric of unreachable routes for whole L3 subnets.</summary>
    public const uint PoolUnreachableMetric = 4215;

    /// <summary>The metric of routes in policy tables, except for <see cref="RemoteHostMetric"/>.</summary>
    public const uint PolicyMetric = 4217;

    /// <summary>The metric of tunnelled routes from containers to the addresses of hosts in other racks.</summary>
    public const uint RemoteHostMetric = 4216;

    /// <summary>The metric that marks a service address on a link, and the routes to one on another host.</summary>
    public const uint ServiceMetric = 4218;

    /// <summary>The metric of routes to addresses that a host behind the router has borrowed from this rack.</summary>
    public const uint LoanMetric = 4219;

    /// <summary>The routing table of <see cref="TunnelFragmenter"/>. The parents' tables follow it.</summary>
    public const uint FragmentTable = 2_130_000_000;

    private const string AliasPrefix = "ipvland:";

    /// <summary>
    /// The alias of VLAN links. It has no network ID, because networks can share a VLAN, which is deleted with the last
    /// of them.
    /// </summary>
    public const string VlanAlias = AliasPrefix + "vlan";

    /// <summary>The alias of tunnel links. The local address and port are appended once setup is complete.</summary>
    public const string TunnelAlias = AliasPrefix + "tunnel";

    private const string DummyPrefix = "di-";
    private const string SlavePrefix = "iv-";

    /// <summary>The start of every <see cref="HostSlaveName"/>.</summary>
    public const string HostPrefix = "ih-";

    /// <summary>RTPROT_BOOT, used for routes inside containers to match Docker.</summary>
    public const byte ContainerRouteProtocol = 3;

    /// <summary>The single VXLAN link for all hosts on other segments.</summary>
    public static LinkName TunnelLink { get; } = LinkName.Parse("ipvland-tunnel");

    /// <summary>
    /// A bridge whose only port is the tunnel link. The kernel sends "packet too big" errors for a tunnel only if it is
    /// a bridge port.
    /// </summary>
    public static LinkName TunnelBridge { get; } = LinkName.Parse("ipvland-bridge");

    /// <summary>
    /// An L3 ipvlan link on the bridge, which splits IPv4 fragments by routing them again with a small MTU. The kernel
    /// neither reports an oversized fragment to its sender nor fragments the outer packet of a tunnel over IPv6.
    /// </summary>
    public static LinkName TunnelFragmenter { get; } = LinkName.Parse("ipvland-frag");

    /// <summary>Returns the routing table for packets from the containers on a parent link.</summary>
    public static uint GetParentTable(int linkIndex) => FragmentTable + (uint)linkIndex;

    public static string DummyAlias(NetworkId network) => AliasPrefix + network;

    public static string SlaveAlias(NetworkId network, EndpointId endpoint) => $"{AliasPrefix}{network}:{endpoint}";

    /// <summary>
    /// <c>di-</c> and the first 12 digits of the network's id: exactly the 15 bytes that a link name may have.
    /// </summary>
    public static LinkName DummyName(NetworkId network) => LinkName.Parse(DummyPrefix + network.Short);

    /// <summary>Returns the name of the host's own slave in a network.</summary>
    public static LinkName HostSlaveName(NetworkId network) => LinkName.Parse(HostPrefix + network.Short);

    /// <summary>
    /// Returns a slave's initial name. The final name and the alias are set together later, so the link is identifiable
    /// after a crash at any point.
    /// </summary>
    public static LinkName TemporaryName(EndpointId endpoint) => LinkName.Parse(SlavePrefix + endpoint.Short);

    public static bool IsOurAlias(string? alias) => alias?.StartsWith(AliasPrefix, StringComparison.Ordinal) == true;

    public static bool IsParentAlias(string alias) =>
        alias == VlanAlias || (IsOurAlias(alias) && NetworkId.TryParse(alias[AliasPrefix.Length..], out _));

    public static bool IsTunnelAlias(string alias) => alias.StartsWith(TunnelAlias, StringComparison.Ordinal);

    public static bool IsTemporaryName(string name) =>
        name.Length == LinkName.MaxBytes && name.StartsWith(SlavePrefix, StringComparison.Ordinal);

    public static bool IsSlaveAlias([NotNullWhen(true)] string? alias, out NetworkId network, out EndpointId endpoint)
    {
        network = default;
        endpoint = default;
        if (!IsOurAlias(alias))
            return false;
        var parts = alias![AliasPrefix.Length..].Split(':');
        return parts.Length == 2
            && NetworkId.TryParse(parts[0], out network)
            && EndpointId.TryParse(parts[1], out endpoint);
    }
}
