using IpvlanActors.Daemon.Health.Probes;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Netlink.Tunnels;

namespace IpvlanActors.Daemon.Health;

/// <summary>A host whose containers are reached through a tunnel.</summary>
internal sealed record TunnelPeer(string Name, Ip Address);

/// <summary>
/// Checks that containers' packets enter the tunnels, and that the tunnels carry full-size TCP packets. VXLAN offload
/// on some network cards corrupts those while pings still work.
/// </summary>
internal static class TunnelChecks
{
    /// <summary>The maximum number of peers to test. A local fault shows with any peer.</summary>
    private const int MaxPeers = 32;

    public static async Task<IReadOnlyList<HealthCondition>> Run(Fabric fabric, IRouteModels models)
    {
        var peers = GetPeers(models);
        if (fabric.LocalVtep is not { } self || peers.Length == 0)
            return [];

        // A peer accepts tunnelled packets only from hosts that it has a route to.
        if (!models.Routes.Current.Own.Any(ad => RouteOrigin.CreatesTunnel(ad, models.View.Current)))
            return [CheckResult.Passed("no tunnel was tested, because this host has no L3 or L3S endpoint")];
        if (!TunnelInnerAddress.IsAssigned(self))
        {
            var text = $"no tunnel was tested: {Ownership.TunnelBridge} has no IPv6 address here";
            return [CheckResult.Warning(text, "Enable IPv6 on that link to test the tunnels.")];
        }

        Random.Shared.Shuffle(peers);
        var (tested, kernel) = (peers.Take(MaxPeers).ToList(), models.Kernel.Current.Observed);
        var parentChecks = CheckParents(self, tested, models.Hops.Current, kernel);
        var results = await Task.WhenAll(
            tested.Select(async p => (Peer: p, Result: await TunnelProbe.Run(self with { Address = p.Address })))
        );
        var (findings, blocked) = await parentChecks;
        var others = results.Where(r => !blocked.Contains(r.Peer.Address)).ToList();
        return [.. findings, .. Evaluate(others, peers.Length - blocked.Count, self, FindUnderlayLink(self, kernel))];
    }

    /// <summary>Tests whether each parent link passes packets for the peers to the tunnel.</summary>
    /// <returns>The findings, and the peers that the containers on some parent cannot reach.</returns>
    private static async Task<(List<HealthCondition> Findings, HashSet<Ip> Blocked)> CheckParents(
        TunnelEndpoint self,
        List<TunnelPeer> peers,
        IEnumerable<Hop> hops,
        ObservedKernel kernel
    )
    {
        if (kernel.Link(Ownership.TunnelBridge) is not { Up: true } bridge)
            return ([CreateUntestedWarning($"{Ownership.TunnelBridge} is not up yet")], []);
        var names = peers.DistinctBy(p => p.Address).ToDictionary(p => p.Address, p => p.Name);
        var paths = hops.Where(h => h.IsTunnelled && names.ContainsKey(h.Address))
            .Join(kernel.Links.Where(l => l.Up), h => h.Link, l => l.Name, (hop, link) => (link, hop.Address));
        try
        {
            var results = await Task.WhenAll(
                ParentPathProbe.FindBlocked(self, bridge, [.. paths]),
                ParentIpv4Probe.FindBlocked(kernel, names.Keys)
            );
            var blocked = results.SelectMany(r => r).Distinct().ToList();
            var findings = blocked
                .GroupBy(b => b.Parent.Name, b => names[b.Host])
                .Select(g => CreateBlockedError(g.Key, string.Join(", ", g.Order(StringComparer.Ordinal))));
            return ([.. findings], [.. blocked.Select(b => b.Host)]);
        }
        catch (IOException e)
        {
            return ([CreateUntestedWarning(e.Message)], []);
        }
    }

    private static HealthCondition CreateBlockedError(LinkName parent, string peers) =>
        CheckResult.Error(
            $"packets from containers on {parent} do not enter the tunnel to {peers}",
            $"Run 'tc filter show dev {parent} egress'. A filter before pref 216 must not pass, drop or redirect "
                + "frames for 4a:76:*. Give it a pref above 216, or end it with 'action continue'. If ipvland's "
                + "filters are missing, 'ipvlanctl status' shows why."
        );

    private static HealthCondition CreateUntestedWarning(string cause) =>
        CheckResult.Warning(
            $"the path from containers into the tunnels was not tested: {cause}",
            "Run 'ipvlanctl trace' between containers in different racks to test it."
        );

    /// <param name="peerCount">The total number of peers, including untested ones.</param>
    /// <param name="link">The link through which this host reaches its peers.</param>
    public static IEnumerable<HealthCondition> Evaluate(
        IReadOnlyCollection<(TunnelPeer Peer, TunnelProbeResult Carries)> results,
        int peerCount,
        TunnelEndpoint self,
        string link
    )
    {
        var offload = $"ethtool -K {link} tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off";
        foreach (var (peer, result) in results)
        {
            var name = $"{peer.Name} ({peer.Address})";
            if (result == TunnelProbeResult.SmallPackets)
            {
                yield return CheckResult.Error(
                    $"the tunnel to {name} drops or corrupts full-size TCP packets, although small packets and pings "
                        + "pass",
                    $"The likely cause is NIC offloading. Run '{offload}' on both hosts. If that does not help, the "
                        + "path drops large packets: see the path-mtu check on the other host."
                );
            }
            else if (result == TunnelProbeResult.PingsOnly)
            {
                yield return CheckResult.Error(
                    $"pings pass through the tunnel to {name}, but TCP connections fail",
                    $"Allow incoming TCP port {self.Port} on {Ownership.TunnelBridge} in the firewall of {peer.Name} "
                        + "(needed only for this check). If containers cannot connect either, the NIC is corrupting "
                        + $"checksums: run '{offload}' on both hosts."
                );
            }
            else if (result == TunnelProbeResult.Nothing)
            {
                yield return CheckResult.Error(
                    $"no response through the tunnel to {name}",
                    $"Allow UDP port {self.Port} in both directions between {self.Address} and {peer.Address}, on both "
                        + "hosts and on the routers between them."
                );
            }
        }

        var healthy = results.Where(t => t.Carries == TunnelProbeResult.Everything).Select(t => t.Peer.Name).ToList();
        if (healthy.Count == 0)
            yield break;
        var names = string.Join(", ", healthy.Order(StringComparer.Ordinal));
        var suffix = peerCount > results.Count ? $"; {results.Count} of {peerCount} tunnels were tested" : "";
        yield return CheckResult.Passed($"TCP packets of full size pass through the tunnel to {names}{suffix}");
    }

    /// <summary>Returns the reachable tunnel peers. The cluster checks report unreachable ones.</summary>
    private static TunnelPeer[] GetPeers(IRouteModels models)
    {
        var hosts = models.Hops.Current.Where(h => h.IsTunnelled).Select(h => h.Address).ToHashSet();
        return
        [
            .. models
                .Cluster.Current.Members.Where(m =>
                    m is { IsSelf: false, Reachable: true, Ip: { } ip } && hosts.Contains(ip)
                )
                .Select(m => new TunnelPeer(NodeProblems.GetMemberName(m, models), m.Ip!.Value)),
        ];
    }

    private static string FindUnderlayLink(TunnelEndpoint self, ObservedKernel kernel) =>
        kernel.Addresses.FirstOrDefault(a => a.Address.Address == self.Address) is { } local
        && kernel.Link(local.LinkIndex) is { } link
            ? link.Name.Value
            : "LINK";
}
