namespace IpvlanActors.Domain.Ipam;

/// <summary>
/// Recognizes ARP and NDP proxies, which reply for addresses that no device uses. Many replies from one MAC address do
/// not identify a proxy, because all ipvlan containers of a host share its MAC address. Those containers have adjacent
/// addresses, however, while a proxy also replies for control addresses that are spread across the subnet.
/// </summary>
public static class ProxyArp
{
    private const int ControlCount = 5;

    /// <summary>Less than all, because a proxy may stay silent for a device that replies itself.</summary>
    private const int MinControlReplies = 3;

    /// <summary>Returns evenly spaced addresses of the subnet, starting with its last.</summary>
    public static IEnumerable<Ip> GetControls(SubnetSpec subnet)
    {
        var span = subnet.FirstUsable.DistanceTo(subnet.LastUsable);
        return Enumerable
            .Range(0, ControlCount)
            .Select(n => subnet.FirstUsable.Offset(span - (ulong)((UInt128)span * (uint)n / ControlCount)))
            .Distinct();
    }

    /// <summary>Returns one reply for each address that a device other than a proxy uses.</summary>
    /// <param name="controlReplies">The replies to a probe of <see cref="GetControls"/>.</param>
    public static ImmutableDictionary<Ip, ProbeReply> ExcludeProxies(
        ImmutableArray<ProbeReply> replies,
        ImmutableArray<ProbeReply> controlReplies,
        NetworkSpec spec
    )
    {
        var proxies = spec.Subnets.SelectMany(s => FindProxies(s, controlReplies), (s, mac) => (s.Prefix, Mac: mac));
        var known = proxies.ToList();
        return replies
            .Where(r => r.LocalLink is not null || !known.Exists(p => p.Mac == r.Mac && p.Prefix.Contains(r.Address)))
            .DistinctBy(r => r.Address)
            .ToImmutableDictionary(r => r.Address);
    }

    private static IEnumerable<string> FindProxies(SubnetSpec subnet, ImmutableArray<ProbeReply> controlReplies)
    {
        var replies = GetControls(subnet).Select(c => controlReplies.Where(r => r.Address == c).ToList()).ToList();
        return replies.Exists(r => r.Count == 0)
            ? []
            : replies
                .SelectMany(r => r)
                .CountBy(r => r.Mac)
                .Where(c => c.Value >= MinControlReplies)
                .Select(c => c.Key);
    }
}
