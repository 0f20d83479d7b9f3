using IpvlanActors.Netlink.Traffic;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// The egress filters that enforce <see cref="HostTunnels.Destinations"/> on a link that parents redirect packets to.
/// A redirect records the parent as the packet's input link, which a container cannot forge.
/// </summary>
/// <param name="Link">The index of the tunnel link or the fragmenter link.</param>
/// <param name="Egress">All egress filters of that link.</param>
internal sealed record TunnelGuard(int Link, bool HasQdisc, List<FilterReply> Egress)
{
    private const ushort Ipv4Priority = 2;
    private const ushort Ipv6Priority = 3;

    public IEnumerable<TunnelDestination> Destinations => Permits.Select(Parse).OfType<TunnelDestination>();

    private IEnumerable<FilterReply> Permits => Egress.Where(f => f.Filter.Priority is Ipv4Priority or Ipv6Priority);

    private Filter Drop => TunnelFilters.DefaultDrop(Link, 0) with { Parent = Filter.Egress };

    private bool HasDrop => Egress.Exists(f => f.Filter == Drop);

    /// <summary>Returns whether the guard passes exactly these destinations and drops all others.</summary>
    public bool PermitsOnly(HashSet<TunnelDestination> destinations) =>
        HasDrop && Permits.Count() == destinations.Count && destinations.SetEquals(Destinations);

    /// <summary>Updates the filters. The drop filter comes last, so that an upgrade loses no packet.</summary>
    public void Reconcile(HashSet<TunnelDestination> desired, TunnelRequests requests)
    {
        if (!HasQdisc)
        {
            requests.TryExecute("failed to add the clsact qdisc", (ref writer, sequence) =>
                FilterMessages.AddQdisc(ref writer, sequence, Link, "clsact")
            );
        }

        foreach (var permit in Permits.Where(f => Parse(f) is not { } found || !desired.Contains(found)))
            requests.DeleteFilter(permit.Filter);
        foreach (var destination in desired.Except(Destinations))
        {
            requests.TryExecute(
                $"failed to add the filter that lets {destination.Link} send to {destination.Prefix}",
                (ref writer, sequence) => AddPermit(ref writer, sequence, destination)
            );
        }

        if (!HasDrop)
        {
            requests.TryExecute("failed to add the default drop filter", (ref writer, sequence) =>
                TunnelFilters.AddDrop(ref writer, sequence, Drop)
            );
        }
    }

    /// <returns>Null if the filter's input link was deleted. A filter for 0.0.0.0/0 lists no destination.</returns>
    private static TunnelDestination? Parse(FilterReply permit) =>
        LinkName.TryParse(permit.InputLink, out var link)
            ? new(link, permit.Destination ?? PolicyRule.AnySource(IpFamily.V4))
            : null;

    private void AddPermit(ref NetlinkWriter writer, uint sequence, TunnelDestination destination)
    {
        // Handle 0 lets the kernel choose one.
        var filter =
            destination.Prefix.Family == IpFamily.V4
                ? new Filter(Link, Filter.Egress, 0, Ipv4Priority, ETH_P_IP, 0)
                : new Filter(Link, Filter.Egress, 0, Ipv6Priority, ETH_P_IPV6, 0);
        var options = FilterMessages.Begin(ref writer, sequence, filter, "flower");
        writer.Text(TCA_FLOWER_INDEV, destination.Link.Value);
        TunnelFilters.MatchProtocol(ref writer, filter);
        // flower never matches an address with an empty mask.
        if (destination.Prefix.Length > 0)
            TunnelFilters.MatchDestination(ref writer, destination.Prefix);
        if (destination.IsProbeOnly)
            writer.Bytes(TCA_FLOWER_KEY_IP_PROTO, [TunnelFilters.Icmpv6]);
        TunnelFilters.WriteVerdict(ref writer, TCA_FLOWER_ACT, TC_ACT_OK);
        TunnelFilters.SkipHardware(ref writer);
        FilterMessages.End(ref writer, options);
    }
}
