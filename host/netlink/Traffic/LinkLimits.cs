namespace IpvlanActors.Netlink.Traffic;

/// <summary>Reads the bandwidth limits of the links in one namespace.</summary>
internal sealed class LinkLimits
{
    private readonly NetlinkSocket _socket;
    private readonly List<QdiscReply> _qdiscs;

    public LinkLimits(NetlinkSocket socket)
    {
        _socket = socket;
        try
        {
            _qdiscs = socket.Dump<QdiscReply>("tc qdisc show", TbfMessages.Dump, TbfMessages.TryParse);
        }
        catch (NetlinkException e) when (e.Fault.Errno == Errno.EOPNOTSUPP)
        {
            _qdiscs = []; // a kernel without traffic control
        }
    }

    /// <summary>Returns whether the link has a qdisc that can hold ingress filters.</summary>
    public bool HasIngress(int link) => _qdiscs.Exists(q => q.LinkIndex == link && q.IsIngress);

    /// <summary>Counts the packets that the link's qdiscs have dropped. The root includes its children.</summary>
    public long CountDrops(int link) =>
        _qdiscs
            .Where(q => q.LinkIndex == link && (q.IsIngress || q.Parent == TrafficControl.TC_H_ROOT))
            .Sum(q => q.Drops);

    /// <returns>The limits that we installed on the link, or null if there are none.</returns>
    public Bandwidth? GetBandwidth(int link)
    {
        var egress = _qdiscs.Find(q => q.LinkIndex == link && q.Egress is not null)?.Egress;
        RateLimit? ingress = HasIngress(link) && ReadIngressLimits(link) is [var first, ..] ? first : null;
        return (ingress ?? egress) is null ? null : new(ingress, egress);
    }

    private List<RateLimit> ReadIngressLimits(int link) =>
        _socket.Dump<RateLimit>(
            "tc filter show ingress",
            (ref writer, sequence) => PoliceMessages.Dump(ref writer, sequence, link),
            PoliceMessages.TryParse
        );
}
