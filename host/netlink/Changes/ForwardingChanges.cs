using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Routes;
using IpvlanActors.Netlink.Tunnels;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Changes;

/// <summary>
/// Recognizes notifications that may concern ipvland's rules, tc filters, neighbour entries and forwarding setting.
/// </summary>
internal sealed class ForwardingChanges
{
    /// <summary>
    /// Our neighbour entries. They must be remembered, because the notification of a deleted entry has neither its MAC
    /// address nor its former state.
    /// </summary>
    private HashSet<(int Link, Ip Address)> _neighbours = [];

    /// <summary>Replaces the known entries, for which no notification may have been received.</summary>
    public void SetNeighbours(IEnumerable<TunnelNeighbour> neighbours) =>
        _neighbours = [.. neighbours.Select(n => (n.Link, n.Gateway))];

    public bool IsRelevant(NetlinkMessage message) =>
        message.Type switch
        {
            FibRules.RTM_NEWRULE or FibRules.RTM_DELRULE => RuleMessages.TryParse(message, out _),
            RTM_NEWQDISC or RTM_DELQDISC or RTM_NEWTFILTER or RTM_DELTFILTER or RTM_DELCHAIN => IsOnClsact(message),
            Rtnetlink.RTM_NEWNEIGH or Rtnetlink.RTM_DELNEIGH => IsNeighbourLost(message),
            Rtnetlink.RTM_NEWNETCONF => IsForwardingSetting(message),
            _ => false,
        };

    /// <summary>A change lists only that setting, whereas a new link lists all of them.</summary>
    private static bool IsForwardingSetting(NetlinkMessage message)
    {
        var isRelevant = message.TryReadHeader(out int _, out var attributes);
        while (isRelevant && attributes.Next(out var attribute))
            isRelevant = attribute.Type is Rtnetlink.NETCONFA_IFINDEX or Rtnetlink.NETCONFA_FORWARDING;
        return isRelevant;
    }

    /// <summary>Matches ingress and clsact qdiscs, and their filters and chains.</summary>
    private static bool IsOnClsact(NetlinkMessage message) =>
        message.TryReadHeader(out tcmsg header, out _)
        && header.tcm_parent != TC_H_ROOT
        && (header.tcm_parent & TC_H_MAJ_MASK) == (TC_H_INGRESS & TC_H_MAJ_MASK);

    private bool IsNeighbourLost(NetlinkMessage message)
    {
        if (!NeighbourMessages.TryParseNotification(message, out var entry))
            return false;
        if (message.Type == Rtnetlink.RTM_DELNEIGH || TunnelNeighbour.From(entry) is null)
            return _neighbours.Remove((entry.LinkIndex, entry.Address));
        _neighbours.Add((entry.LinkIndex, entry.Address));
        return false;
    }
}
