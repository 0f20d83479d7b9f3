using IpvlanActors.Netlink.Icmp;

namespace IpvlanActors.Daemon.Health;

/// <summary>An address of another host, on a link that this host shares with it.</summary>
internal sealed record PathProbeTarget(string Host, Ip Address, LinkName Link, int Mtu);

/// <summary>
/// Checks that full-MTU packets reach the other hosts on a link. A switch, VLAN or tunnel with a smaller MTU silently
/// drops large packets while pings still work. Routers report such drops, so routed paths are not tested.
/// </summary>
internal static class PathChecks
{
    /// <summary>
    /// Common MTUs: jumbo frames, VXLAN over jumbo frames, Ethernet, PPPoE, tunnels over Ethernet and the IPv6 minimum.
    /// </summary>
    private static readonly int[] CommonMtus =
    [
        9000,
        8950,
        4000,
        1500,
        1492,
        1480,
        1450,
        1420,
        1400,
        1380,
        1280,
        576,
        100,
    ];

    /// <summary>Returns the probe targets: route next hops and on-link cluster members.</summary>
    public static IReadOnlyList<PathProbeTarget> GetTargets(IRouteModels models)
    {
        var (kernel, catalogue) = (models.Kernel.Current.Observed, models.Catalogue.Current);
        var hops = models
            .Routes.Current.Advertised.Where(t => t.Verdict.IsAccepted)
            .Select(t => (Host: catalogue.HostName(t.Owner), Hop: Hop.FromRoute(t.Verdict.Route)))
            .Where(t => t.Hop is { IsTunnelled: false })
            .Select(t => CreateTarget(t.Host, t.Hop!.Value.Address, kernel.Link(t.Hop.Value.Link)));
        var members = models
            .Cluster.Current.Members.Where(m => !m.IsSelf)
            .Select(m => (Host: NodeProblems.GetMemberName(m, models), m.Ip))
            .Where(m => m.Ip is not null)
            .Select(m => CreateTarget(m.Host, m.Ip!.Value, FindConnectedLink(m.Ip.Value, kernel)));
        return [.. hops.Concat(members).OfType<PathProbeTarget>().DistinctBy(e => (e.Address, e.Link))];
    }

    public static async Task<IReadOnlyList<HealthCondition>> Run(IReadOnlyList<PathProbeTarget> targets)
    {
        var results = await Task.WhenAll(targets.Select(async end => (end, await MeasureMtu(end))));
        return [.. Evaluate(results)];
    }

    /// <param name="results">The largest packet echoed by each target, or 0 if none was.</param>
    public static IEnumerable<HealthCondition> Evaluate(IReadOnlyCollection<(PathProbeTarget End, int Largest)> results)
    {
        foreach (var (end, largest) in results.Where(r => r.Largest > 0 && r.Largest < r.End.Mtu))
        {
            yield return CheckResult.Error(
                $"{end.Link} has MTU {end.Mtu}, but the largest packet that reached {end.Host} ({end.Address}) was "
                    + $"{largest} bytes. Larger packets are dropped",
                $"Raise the MTU of the switch or tunnel between the hosts to {end.Mtu}. Alternatively, run 'ip link "
                    + $"set {end.Link} mtu {largest}' on every host, or set the network option mtu={largest}."
            );
        }

        foreach (var link in results.Where(r => r.Largest >= r.End.Mtu).GroupBy(r => (r.End.Link, r.End.Mtu)))
        {
            yield return CheckResult.Passed(
                $"packets of {link.Key.Mtu} bytes reach {string.Join(", ", link.Select(r => r.End.Host).Distinct())} "
                    + $"over {link.Key.Link}"
            );
        }

        foreach (var (end, _) in results.Where(r => r.Largest == 0))
        {
            yield return CheckResult.Warning(
                $"{end.Host} ({end.Address}) does not respond to ping, so the path MTU of {end.Mtu} cannot be verified",
                "If that host is up, allow ICMP echo between the hosts to test the path."
            );
        }
    }

    /// <summary>Rounds down to a common MTU, because links often pass a few more bytes for VLAN tags.</summary>
    private static async Task<int> MeasureMtu(PathProbeTarget target)
    {
        var largest = await Pinger.MeasureMtu(target.Address, target.Link, target.Mtu);
        return largest == target.Mtu ? largest : CommonMtus.FirstOrDefault(mtu => mtu <= largest);
    }

    private static PathProbeTarget? CreateTarget(string host, Ip address, ObservedLink? link) =>
        link is { IsLoopback: false, Up: true } ? new(host, address, link.Name, link.Mtu) : null;

    /// <summary>The link whose subnet the address is in.</summary>
    private static ObservedLink? FindConnectedLink(Ip address, ObservedKernel kernel) =>
        kernel.Addresses.FirstOrDefault(a => a.Address.Prefix.Contains(address) && a.Address.Address != address)
            is { } local
            ? kernel.Link(local.LinkIndex)
            : null;
}
