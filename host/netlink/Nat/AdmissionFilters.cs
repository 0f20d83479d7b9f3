using System.Buffers.Binary;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Traffic;
using IpvlanActors.Netlink.Tunnels;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Lists and encodes the tc filters that check the untranslated packets for <see cref="Hairpin.Protected"/> subnets.
/// </summary>
/// <param name="Parent">The index of the parent.</param>
/// <param name="NatLink">The index of the parent's NAT link, which receives the admitted packets.</param>
/// <param name="Mac">The parent's MAC address.</param>
internal sealed record AdmissionFilters(int Parent, int NatLink, string Mac)
{
    private const uint Chain = 213;

    /// <summary>The verdict that sends a packet to these filters.</summary>
    public const int Check = TC_ACT_GOTO_CHAIN | (int)Chain;

    // In the chain. The first two are for IPv4, and their successors for IPv6.
    private const ushort SourcePriority = 1;
    private const ushort ErrorPriority = 3;
    private const ushort DropPriority = 9;

    /// <summary>In chain 0, this priority is for 802.1Q, and the next for 802.1ad.</summary>
    private const ushort TagPriority = 204;

    private const ushort LinkLocalPriority = 203;

    private const byte Icmp = 1;

    /// <summary>Returns the filters in the order of installation, in which no packet passes unchecked.</summary>
    public IEnumerable<FilterReply> List(Hairpin hairpin) =>
        hairpin.Protected.IsEmpty
            ? []
            :
            [
                new(new(Parent, Filter.Ingress, Chain, DropPriority, ETH_P_ALL, 1), null, null, 0),
                .. hairpin.Admitted.Select(a =>
                    Admit(SourcePriority, a.Source.Family, handle: 0) with
                    {
                        Source = a.Source,
                        Destination = a.Subnet,
                    }
                ),
                // Routers report errors about the containers' packets. A filter's handle is the ICMP type.
                Admit(ErrorPriority, IpFamily.V4, handle: 3),
                Admit(ErrorPriority, IpFamily.V4, handle: 11),
                .. Enumerable.Range(1, 3).Select(type => Admit(ErrorPriority, IpFamily.V6, (uint)type)),
                .. GetLinkLocal(hairpin).Select(prefix => Select(LinkLocalPriority, ETH_P_IPV6, prefix)),
                // The kernel treats VLAN 0 as untagged, but a filter for IP does not match it.
                .. hairpin.Protected.Concat(GetLinkLocal(hairpin)).Select(p => Select(TagPriority, ETH_P_8021Q, p)),
                .. hairpin
                    .Protected.Concat(GetLinkLocal(hairpin))
                    .Select(p => Select(TagPriority + 1, ETH_P_8021AD, p)),
            ];

    public bool Owns(FilterReply found) =>
        found.Filter.Link == Parent
        && (
            found.Filter.Chain == Chain
            || found
                is {
                    Destination: not null,
                    Filter: { Chain: 0, Priority: >= LinkLocalPriority and <= TagPriority + 1 }
                }
        );

    /// <summary>Removes the handle that the kernel has chosen, for a comparison with <see cref="List"/>.</summary>
    public static FilterReply Normalize(FilterReply found) =>
        found.Source is null ? found : found with { Filter = found.Filter with { Handle = 0 } };

    public static void Add(ref NetlinkWriter writer, uint sequence, FilterReply filter)
    {
        if (filter.Filter.Priority == DropPriority)
        {
            TunnelFilters.AddDrop(ref writer, sequence, filter.Filter);
            return;
        }

        var options = FilterMessages.Begin(ref writer, sequence, filter.Filter, "flower");
        TunnelFilters.MatchProtocol(ref writer, filter.Filter);
        if (filter.Source is { } source)
            TunnelFilters.MatchSource(ref writer, source);
        if (filter.Destination is { } subnet)
            TunnelFilters.MatchDestination(ref writer, subnet);
        if (filter.Filter.Priority is ErrorPriority or ErrorPriority + 1)
        {
            var isV4 = filter.Filter.Protocol == ETH_P_IP;
            writer.Bytes(TCA_FLOWER_KEY_IP_PROTO, [isV4 ? Icmp : TunnelFilters.Icmpv6]);
            writer.Bytes(isV4 ? TCA_FLOWER_KEY_ICMPV4_TYPE : TCA_FLOWER_KEY_ICMPV6_TYPE, [(byte)filter.Filter.Handle]);
        }

        if (filter.Target != 0)
            TunnelFilters.WriteRedirect(ref writer, TCA_FLOWER_ACT, TCA_INGRESS_REDIR, filter.Target);
        else if (filter.Filter.Priority == LinkLocalPriority)
            TunnelFilters.WriteVerdict(ref writer, TCA_FLOWER_ACT, Check);
        else
            WriteUntagging(ref writer, filter.Destination!.Value.Family);
        TunnelFilters.SkipHardware(ref writer);
        FilterMessages.End(ref writer, options);
    }

    private static void WriteUntagging(ref NetlinkWriter writer, IpFamily family)
    {
        writer.U16(TCA_FLOWER_KEY_VLAN_ID, 0);
        writer.U16(TCA_FLOWER_KEY_VLAN_ETH_TYPE, BinaryPrimitives.ReverseEndianness(GetProtocol(family)));
        var actions = writer.Open(TCA_FLOWER_ACT);
        var parameters = new tc_vlan { action = Check, v_action = TCA_VLAN_ACT_POP };
        FilterMessages.EndAction(
            ref writer,
            FilterMessages.BeginAction(ref writer, "vlan", TCA_VLAN_PARMS, parameters)
        );
        writer.Close(actions);
    }

    private static ushort GetProtocol(IpFamily family) => family == IpFamily.V4 ? ETH_P_IP : ETH_P_IPV6;

    /// <summary>
    /// Containers with IPv6 also have a link-local address. It starts with the first half of the MAC address, whereas
    /// the parent's own has one bit of that inverted.
    /// </summary>
    private IEnumerable<Prefix> GetLinkLocal(Hairpin hairpin) =>
        hairpin.Protected.Any(p => p.Family == IpFamily.V6) && Mac.Split(':') is [var a, var b, var c, _, _, _]
            ? [Prefix.Parse($"fe80::{a}{b}:{c}00:0:0/88")]
            : [];

    private FilterReply Admit(ushort priority, IpFamily family, uint handle)
    {
        priority += (ushort)(family == IpFamily.V4 ? 0 : 1);
        return new(new(Parent, Filter.Ingress, Chain, priority, GetProtocol(family), handle), null, null, NatLink);
    }

    private FilterReply Select(ushort priority, ushort protocol, Prefix subnet) =>
        new(new(Parent, Filter.Ingress, 0, priority, protocol, TunnelHop.GetHostNumber(subnet.First)), null, subnet, 0);
}
