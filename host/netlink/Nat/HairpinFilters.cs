using System.Collections.Immutable;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Traffic;
using IpvlanActors.Netlink.Tunnels;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Lists and encodes the tc filters of a <see cref="Hairpin"/>.</summary>
/// <param name="NatLink">The index of the parent's NAT link.</param>
internal sealed record HairpinFilters(ObservedLink ParentLink, int NatLink)
{
    /// <summary>The mark of packets that the host hands to the parent. Containers do not see it.</summary>
    public const uint Mark = (uint)Ownership.RouteProtocol << 24;

    private const ushort BypassPriority = 209;
    private const ushort DeliverPriority = 210;
    private const ushort Ipv4Priority = 211;
    private const ushort Ipv6Priority = 212;
    private const ushort TurnPriority = 213;

    public bool IsBridge => ParentLink.Kind == "bridge";

    private int Parent => ParentLink.Index;

    private AdmissionFilters Gate => new(Parent, NatLink, ParentLink.Mac);

    /// <summary>Lets ipvlan deliver the packets that come from the NAT link.</summary>
    private Filter Deliver => new(Parent, Filter.Ingress, 0, DeliverPriority, ETH_P_ALL, Mark);

    /// <summary>Tags translated packets for the <see cref="BypassLink"/>. A redirect would detach conntrack.</summary>
    private Filter Bypass => new(Parent, Filter.Ingress, 0, BypassPriority, ETH_P_ALL, PolicyRule.TranslatedMark);

    /// <summary>Returns the filters in the order of installation, in which no packet loops or is lost.</summary>
    public List<FilterReply> List(Hairpin hairpin) =>
        hairpin.Subnets.IsEmpty
            ? []
            :
            [
                new(Deliver, null, null, 0),
                .. IsBridge ? [new(Bypass, null, null, 0)] : Array.Empty<FilterReply>(),
                new(Turn(Filter.Egress), null, null, 0),
                new(Turn(Filter.Ingress), null, null, 0),
                .. hairpin.Subnets.Select(s => new FilterReply(ForSubnet(NatLink, s), null, s, 0)),
                .. Gate.List(hairpin),
                .. hairpin.Subnets.Select(s => new FilterReply(
                    ForSubnet(Parent, s),
                    null,
                    s,
                    hairpin.Protected.Contains(s) ? 0 : NatLink
                )),
            ];

    /// <summary>Reads the installed filters, in the order of removal.</summary>
    public List<FilterReply> Read(NetlinkSocket socket) =>
        [
            .. FilterReply
                .Read(socket, Parent, Filter.Ingress)
                .Concat(FilterReply.Read(socket, NatLink, Filter.Ingress))
                .Concat(FilterReply.Read(socket, NatLink, Filter.Egress))
                .Where(IsOurs)
                .OrderBy(f => (f.Filter == Deliver, f.Filter.Chain)),
        ];

    /// <summary>Returns the hairpin that installed filters amount to.</summary>
    public Hairpin Describe(List<FilterReply> found)
    {
        var bySubnet = found.FindAll(f => f.Destination is not null && !Gate.Owns(f));
        return new(ParentLink.Name, GetSubnets(bySubnet))
        {
            Protected = GetSubnets(bySubnet.Where(f => f.Filter.Link == Parent && f.Target == 0)),
            Admitted =
            [
                .. found.Where(f => f.Source is not null).Select(f => new Admission(f.Source!.Value, f.Destination)),
            ],
        };

        static ImmutableArray<Prefix> GetSubnets(IEnumerable<FilterReply> filters) =>
            [.. filters.Select(f => f.Destination!.Value).Distinct().OrderBy(s => s.First)];
    }

    public void Add(ref NetlinkWriter writer, uint sequence, FilterReply filter)
    {
        if (Gate.Owns(filter))
        {
            AdmissionFilters.Add(ref writer, sequence, filter);
            return;
        }

        var kind =
            filter.Destination is not null ? "flower"
            : filter.Filter == Deliver || filter.Filter == Bypass ? "fw"
            : "matchall";
        var options = FilterMessages.Begin(ref writer, sequence, filter.Filter, kind);
        if (filter.Destination is { } subnet)
        {
            TunnelFilters.MatchProtocol(ref writer, filter.Filter);
            TunnelFilters.MatchDestination(ref writer, subnet);
            if (filter.Target == NatLink)
                TunnelFilters.WriteRedirect(ref writer, TCA_FLOWER_ACT, TCA_INGRESS_REDIR, NatLink);
            else if (filter.Filter.Link == Parent)
                TunnelFilters.WriteVerdict(ref writer, TCA_FLOWER_ACT, AdmissionFilters.Check);
            else
                WriteTracking(ref writer);
            TunnelFilters.SkipHardware(ref writer);
        }
        else if (filter.Filter == Deliver)
        {
            var actions = writer.Open(TCA_FW_ACT);
            SetMark(ref writer, 0, TC_ACT_OK);
            writer.Close(actions);
        }
        else if (filter.Filter == Bypass)
        {
            WriteTagging(ref writer);
        }
        else
        {
            var actions = writer.Open(TCA_MATCHALL_ACT);
            SetMark(ref writer, Mark, TC_ACT_PIPE);
            TunnelFilters.WriteRedirectAction(ref writer, TCA_INGRESS_REDIR, Parent, order: 2);
            writer.Close(actions);
        }

        FilterMessages.End(ref writer, options);
    }

    private bool IsOurs(FilterReply found) =>
        Gate.Owns(found)
        || (
            found.Destination is { } subnet
                ? found.Filter == ForSubnet(found.Filter.Link, subnet)
                : found.Filter == Deliver || found.Filter == Bypass || found.Filter == Turn(found.Filter.Parent)
        );

    /// <summary>Sends packets from the NAT link to the parent's ingress, without their conntrack entry.</summary>
    private Filter Turn(uint direction) => new(NatLink, direction, 0, TurnPriority, ETH_P_ALL, 1);

    private static Filter ForSubnet(int link, Prefix subnet) =>
        subnet.Family == IpFamily.V4
            ? new(link, Filter.Ingress, 0, Ipv4Priority, ETH_P_IP, TunnelHop.GetHostNumber(subnet.First))
            : new(link, Filter.Ingress, 0, Ipv6Priority, ETH_P_IPV6, TunnelHop.GetHostNumber(subnet.First));

    private static void WriteTagging(ref NetlinkWriter writer)
    {
        writer.U32(TCA_FW_MASK, PolicyRule.TranslatedMark);
        var actions = writer.Open(TCA_FW_ACT);
        var parameters = new tc_vlan { action = TC_ACT_OK, v_action = TCA_VLAN_ACT_PUSH };
        var push = FilterMessages.BeginAction(ref writer, "vlan", TCA_VLAN_PARMS, parameters);
        writer.U16(TCA_VLAN_PUSH_VLAN_ID, 0);
        writer.Bytes(TCA_VLAN_PUSH_VLAN_PROTOCOL, BypassLink.Protocol);
        FilterMessages.EndAction(ref writer, push);
        writer.Close(actions);
    }

    private static void WriteTracking(ref NetlinkWriter writer)
    {
        var actions = writer.Open(TCA_FLOWER_ACT);
        Track(ref writer, TC_ACT_UNSPEC, order: 1);
        writer.Close(actions);
    }

    /// <summary>
    /// Records a new connection in the host's conntrack, or applies the translation of a known one. Source NAT without
    /// an address changes only a port that is in use by another entry. The kernel would drop that packet otherwise.
    /// </summary>
    public static void Track(ref NetlinkWriter writer, int verdict, ushort order)
    {
        var action = FilterMessages.BeginAction(
            ref writer,
            "ct",
            TCA_CT_PARMS,
            new tc_gact { action = verdict },
            order
        );
        writer.U16(TCA_CT_ACTION, TCA_CT_ACT_COMMIT | TCA_CT_ACT_NAT | TCA_CT_ACT_NAT_SRC);
        FilterMessages.EndAction(ref writer, action);
    }

    /// <param name="priority">The packet's new priority, or null to keep it.</param>
    public static void SetMark(
        ref NetlinkWriter writer,
        uint mark,
        int verdict,
        ushort order = 1,
        uint? priority = null
    )
    {
        var action = FilterMessages.BeginAction(
            ref writer,
            "skbedit",
            TCA_SKBEDIT_PARMS,
            new tc_gact { action = verdict },
            order
        );
        if (priority is { } value)
            writer.U32(TCA_SKBEDIT_PRIORITY, value);
        writer.U32(TCA_SKBEDIT_MARK, mark);
        FilterMessages.EndAction(ref writer, action);
    }
}
