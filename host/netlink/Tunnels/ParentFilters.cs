using IpvlanActors.Netlink.Traffic;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// The tunnel filters on one parent link. Each remote host has a filter for its exact MAC address, with the host's
/// number as its handle, so frames for real machines are never captured.
/// </summary>
/// <param name="Marker">
/// The filter whose handle records whether ipvland created the clsact qdisc, or null. It matches no traffic.
/// </param>
/// <param name="Redirects">Maps each host's filter to the index of the link that it redirects to.</param>
internal sealed record ParentFilters(FilterReply? Marker, Dictionary<Filter, int> Redirects)
{
    public const ushort UnfragmentedPriority = 215;

    /// <summary>Precedes kernel-assigned priorities (49152 downwards) and is unlikely to be in use.</summary>
    private const ushort MarkerPriority = 213;

    private const ushort FragmentPriority = 214;
    private const ushort HostPriority = 216;
    private const uint ForeignQdiscHandle = 1;
    private const uint OwnedQdiscHandle = 2;

    /// <summary>An unassigned multicast prefix.</summary>
    private const ulong MarkerMac = 0xFFFE_0000_0000;

    public List<UnfragmentedFilter> Unfragmented { get; private init; } = [];

    public bool IsEmpty => Marker is null && Redirects.Count == 0 && Unfragmented.Count == 0;

    public bool OwnsClsact => Marker?.Filter.Handle == OwnedQdiscHandle;

    /// <summary>Selects ipvland's filters from the egress filters of a link.</summary>
    public static ParentFilters From(List<FilterReply> egress) =>
        new(
            egress.Find(f =>
                f is { Mac: MarkerMac, Filter: { Chain: 0, Priority: MarkerPriority } }
                && f.Filter.Handle is ForeignQdiscHandle or OwnedQdiscHandle
            ),
            egress
                .Where(f => f.Filter is { Chain: 0, Priority: HostPriority or FragmentPriority })
                .Where(f => f.Mac == TunnelMac.ForNumber(f.Filter.Handle))
                .ToDictionary(f => f.Filter, f => f.Target)
        )
        {
            Unfragmented = [.. egress.Select(UnfragmentedFilter.From).OfType<UnfragmentedFilter>()],
        };

    public static Filter GetMarker(int parent, bool ownsClsact) =>
        new(parent, Filter.Egress, 0, MarkerPriority, ETH_P_ALL, ownsClsact ? OwnedQdiscHandle : ForeignQdiscHandle);

    public static Filter ToTunnel(int parent, uint host) =>
        new(parent, Filter.Egress, 0, HostPriority, ETH_P_ALL, host);

    /// <summary>Identifies the filter that redirects IPv4 fragments for a host to the fragmenter link.</summary>
    public static Filter ToFragmenter(int parent, uint host) =>
        new(parent, Filter.Egress, 0, FragmentPriority, ETH_P_IP, host);

    /// <summary>Whether frames for a host reach the tunnel link.</summary>
    public bool Steers(int parent, uint host, int tunnel) =>
        Redirects.GetValueOrDefault(ToTunnel(parent, host)) == tunnel;

    /// <summary>Adds the marker. Its mask is fixed, because the kernel cannot change a filter's mask.</summary>
    public static void AddMarker(ref NetlinkWriter writer, uint sequence, in Filter filter)
    {
        var options = FilterMessages.Begin(ref writer, sequence, filter, "flower");
        writer.Bytes(TCA_FLOWER_KEY_ETH_DST, TunnelMac.ToBytes(MarkerMac));
        writer.Bytes(TCA_FLOWER_KEY_ETH_DST_MASK, [0xFF, 0xFF, 0, 0, 0, 0]);
        TunnelFilters.WriteVerdict(ref writer, TCA_FLOWER_ACT, TC_ACT_UNSPEC);
        TunnelFilters.SkipHardware(ref writer);
        FilterMessages.End(ref writer, options);
    }

    public static void AddRedirect(ref NetlinkWriter writer, uint sequence, in Filter filter, int target)
    {
        var options = FilterMessages.Begin(ref writer, sequence, filter, "flower");
        writer.Bytes(TCA_FLOWER_KEY_ETH_DST, TunnelMac.ToBytes(TunnelMac.ForNumber(filter.Handle)));
        if (filter.Priority == FragmentPriority)
        {
            ReadOnlySpan<byte> isFragment = [0, 0, 0, TCA_FLOWER_KEY_FLAGS_IS_FRAGMENT];
            TunnelFilters.MatchProtocol(ref writer, filter);
            writer.Bytes(TCA_FLOWER_KEY_FLAGS, isFragment);
            writer.Bytes(TCA_FLOWER_KEY_FLAGS_MASK, isFragment);
        }

        TunnelFilters.Redirect(ref writer, TCA_EGRESS_REDIR, target);
        FilterMessages.End(ref writer, options);
    }
}
