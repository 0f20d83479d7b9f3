using IpvlanActors.Domain.Encryption;
using IpvlanActors.Netlink.Traffic;
using IpvlanActors.Netlink.Tunnels;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Encryption;

/// <summary>Lists, reads and encodes the tc filters of encrypted networks.</summary>
/// <param name="link">The index of the WireGuard link.</param>
/// <param name="links">The host's links.</param>
internal sealed class EncryptionFilters(int link, IReadOnlyList<ObservedLink> links)
{
    // On the WireGuard link. Each priority of a flower filter is for IPv4, and the next for IPv6. The priority records
    // whether the subnet has NAT. Version 1.2 used 3 and 4 for filters with other actions, which are replaced.
    private const ushort DeliverPriority = 1;
    private const ushort NatPriority = 5;
    private const ushort LastPriority = 9;

    // On parents, before the filters of tunnels.
    private const ushort AdmitPriority = 206;
    private const ushort GuardPriority = 207;

    /// <summary>The mark of decrypted packets on their way to the parent. Containers do not see it.</summary>
    private const uint Mark = (uint)Ownership.RouteProtocol << 24;

    /// <summary>Both addresses of a delivered frame. Routed ipvlan links and the host's IP stack ignore them.</summary>
    private static readonly byte[] Mac = [0x4A, 0x76, 0, 0, 0, 0];

    /// <summary>Returns the subnets that the WireGuard link delivers.</summary>
    public IEnumerable<EncryptedSubnet> ReadSubnets(NetlinkSocket socket) =>
        from filter in FilterReply.Read(socket, link, Filter.Ingress)
        where filter.Destination is not null
        let parent = links.FirstOrDefault(l => l.Index == filter.Target)?.Name
        let hasNat = filter.Filter.Priority >= NatPriority
        where parent is not null || hasNat
        select new EncryptedSubnet(filter.Destination!.Value, parent, hasNat);

    /// <summary>Returns the filters in the order of installation. Those on the link record the parents.</summary>
    public List<FilterReply> List(IReadOnlyCollection<EncryptedSubnet> subnets) =>
        subnets.Count == 0
            ? []
            :
            [
                new(new(link, Filter.Egress, 0, LastPriority, ETH_P_ALL, 1), null, null, 0),
                new(new(link, Filter.Ingress, 0, LastPriority, ETH_P_ALL, 1), null, null, 0),
                .. subnets.Select(Deliver),
                .. GetParents(subnets).Select(p => new FilterReply(Admit(p), null, null, 0)),
                .. from hook in GetGuardedHooks(subnets)
                from source in subnets
                from destination in subnets
                where source.Prefix.Family == destination.Prefix.Family
                select Match(hook.Link, hook.Direction, GuardPriority, destination.Prefix) with
                {
                    Source = source.Prefix,
                },
            ];

    /// <summary>Reads the filters on the WireGuard link and on the subnets' parents, in the order of removal.</summary>
    public List<FilterReply> Read(NetlinkSocket socket, IReadOnlyCollection<EncryptedSubnet> subnets) =>
        [
            .. GetGuardedHooks(subnets)
                .SelectMany(hook => FilterReply.Read(socket, hook.Link, hook.Direction))
                .Where(f =>
                    f.Filter == Admit(f.Filter.Link)
                    || f is { Source: not null, Filter: { Chain: 0, Priority: GuardPriority or GuardPriority + 1 } }
                )
                .OrderBy(f => f.Source is null),
            .. FilterReply.Read(socket, link, Filter.Ingress),
            .. FilterReply.Read(socket, link, Filter.Egress),
        ];

    /// <summary>Removes the handle that the kernel has chosen, for a comparison with <see cref="List"/>.</summary>
    public static FilterReply Normalize(FilterReply found) =>
        found.Destination is null ? found : found with { Filter = found.Filter with { Handle = 0 } };

    public static void Add(ref NetlinkWriter writer, uint sequence, FilterReply filter)
    {
        var kind =
            filter.Destination is not null ? "flower"
            : filter.Filter.Priority == AdmitPriority ? "fw"
            : "matchall";
        var options = FilterMessages.Begin(ref writer, sequence, filter.Filter, kind);
        if (filter.Destination is { } destination)
        {
            TunnelFilters.MatchProtocol(ref writer, filter.Filter);
            TunnelFilters.MatchDestination(ref writer, destination);
            if (filter.Source is { } source)
                TunnelFilters.MatchSource(ref writer, source);
            if (filter.Target == 0)
                TunnelFilters.WriteVerdict(ref writer, TCA_FLOWER_ACT, TC_ACT_SHOT);
            else
                WriteDelivery(ref writer, filter);
            TunnelFilters.SkipHardware(ref writer);
        }
        else if (filter.Filter.Priority == AdmitPriority)
        {
            var actions = writer.Open(TCA_FW_ACT);
            SetMark(ref writer, 0, TC_ACT_OK, order: 1, EncryptionTables.AdmittedPriority);
            writer.Close(actions);
        }
        else if (filter.Filter.Parent == Filter.Ingress)
        {
            TunnelFilters.WriteVerdict(ref writer, TCA_MATCHALL_ACT, TC_ACT_SHOT);
        }
        else
        {
            var actions = writer.Open(TCA_MATCHALL_ACT);
            var pop = new tc_vlan { action = TC_ACT_OK, v_action = TCA_VLAN_ACT_POP_ETH };
            FilterMessages.EndAction(ref writer, FilterMessages.BeginAction(ref writer, "vlan", TCA_VLAN_PARMS, pop));
            writer.Close(actions);
        }

        FilterMessages.End(ref writer, options);
    }

    /// <summary>Turns a decrypted packet into a marked frame that the parent receives.</summary>
    private static void WriteDelivery(ref NetlinkWriter writer, FilterReply filter)
    {
        var actions = writer.Open(TCA_FLOWER_ACT);
        var parameters = new tc_vlan { action = TC_ACT_PIPE, v_action = TCA_VLAN_ACT_PUSH_ETH };
        var push = FilterMessages.BeginAction(ref writer, "vlan", TCA_VLAN_PARMS, parameters);
        writer.Bytes(TCA_VLAN_PUSH_ETH_DST, Mac);
        writer.Bytes(TCA_VLAN_PUSH_ETH_SRC, Mac);
        FilterMessages.EndAction(ref writer, push);
        SetMark(ref writer, Mark, TC_ACT_PIPE, order: 2);
        TunnelFilters.WriteRedirectAction(ref writer, TCA_INGRESS_REDIR, filter.Target, order: 3);
        writer.Close(actions);
    }

    /// <param name="priority">The packet's new priority, or null to keep it.</param>
    private static void SetMark(ref NetlinkWriter writer, uint mark, int verdict, ushort order, uint? priority = null)
    {
        var parameters = new tc_gact { action = verdict };
        var action = FilterMessages.BeginAction(ref writer, "skbedit", TCA_SKBEDIT_PARMS, parameters, order);
        if (priority is { } value)
            writer.U32(TCA_SKBEDIT_PRIORITY, value);
        writer.U32(TCA_SKBEDIT_MARK, mark);
        FilterMessages.EndAction(ref writer, action);
    }

    private static Filter Admit(int parent) => new(parent, Filter.Ingress, 0, AdmitPriority, ETH_P_ALL, Mark);

    private static FilterReply Match(int device, uint direction, ushort priority, Prefix destination) =>
        destination.Family == IpFamily.V4
            ? new(new(device, direction, 0, priority, ETH_P_IP, 0), null, destination, 0)
            : new(new(device, direction, 0, (ushort)(priority + 1), ETH_P_IPV6, 0), null, destination, 0);

    /// <summary>Without a parent, the filter only records the subnet, and drops its packets.</summary>
    private FilterReply Deliver(EncryptedSubnet subnet) =>
        Match(link, Filter.Ingress, subnet.HasNat ? NatPriority : DeliverPriority, subnet.Prefix) with
        {
            Target = GetParents([subnet]).FirstOrDefault(),
        };

    private IEnumerable<int> GetParents(IEnumerable<EncryptedSubnet> subnets) =>
        links.IntersectBy(subnets.Select(s => s.Parent), l => l.Name).Select(l => l.Index);

    private IEnumerable<(int Link, uint Direction)> GetGuardedHooks(IEnumerable<EncryptedSubnet> subnets) =>
        GetParents(subnets).SelectMany(parent => new[] { (parent, Filter.Ingress), (parent, Filter.Egress) });
}
