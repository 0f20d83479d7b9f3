using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>
/// Evaluates the host's firewall for NAT networks. Their traffic passes the forward chains with the gateway link as one
/// side, and the input chains if it is for the host.
/// </summary>
internal sealed class NatFirewallChecks(HostView view, FirewallRuleset ruleset, MachineFiles machine)
{
    /// <summary>The links of container runtimes and of ipvland, whose users are not the ports' clients.</summary>
    private static readonly string[] ContainerLinks = ["docker", "br-", "podman", "cni", "ipv"];

    private readonly ILookup<IpFamily, string> _uplinks = new[] { IpFamily.V4, IpFamily.V6 }
        .SelectMany(family => GetDefaultLinks(machine, family).Take(1), (family, link) => (family, link))
        .ToLookup(uplink => uplink.family, uplink => uplink.link);

    private IEnumerable<Side> Sides =>
        from network in view.Networks.Values
        where network.Spec is { HasNat: true }
        from subnet in network.Spec!.Subnets
        select new Side(network, subnet.Prefix, PrivateLink.GetGatewayName(network.Network).Value);

    /// <summary>Returns one warning for each chain, because the same rules open it for all networks.</summary>
    /// <param name="includesFirewalld">False until the daemon has had time to give the gateway links a zone.</param>
    public IEnumerable<HealthCondition> CheckForwarding(bool hasPeers, bool includesFirewalld) =>
        from found in FindDrops(side => GetForwardedFlows(side, hasPeers))
        where includesFirewalld || found.Key.Table != FirewallAdvice.Firewalld
        let kinds = found.Select(f => f.Flow.Traffic).Distinct().Order().Select(Describe)
        select CheckResult.Warning(
            $"the host's firewall ({found.Key}) drops forwarded traffic of NAT {FormatNames(found)} by default: "
                + string.Join(", ", kinds),
            $"To allow it, {FirewallAdvice.AcceptGateways(ruleset, [.. found.Select(f => f.Drop)])}."
        );

    /// <summary>Checks published ports on the links other than the default route's, such as a VPN.</summary>
    public IEnumerable<HealthCondition> CheckOtherLinks(ObservedKernel kernel) =>
        from link in kernel.Links
        where link is { Up: true, IsLoopback: false, Kind: not ("ipvlan" or "dummy") }
        where !ContainerLinks.Any(prefix => link.Name.Value.StartsWith(prefix, StringComparison.Ordinal))
        let addresses = kernel.Addresses.Where(a => a.LinkIndex == link.Index).Select(a => a.Address.Address).ToList()
        where addresses.Count > 0
        from found in FindDrops(side => GetPublishedFlows(side, link.Name.Value, addresses))
        select CheckResult.Warning(
            $"the host's firewall ({found.Key}) drops connections from {link.Name} to the published ports of NAT "
                + FormatNames(found),
            $"To allow them, {FirewallAdvice.AcceptGateways(ruleset, [.. found.Select(f => f.Drop)])}."
        );

    /// <summary>Names the chains that keep containers from the host. That is no fault, as on Docker's bridge.</summary>
    public IEnumerable<HealthCondition> DescribeInput() =>
        from found in FindDrops(side => [new(side.Subnet, Traffic.ToHost, side.Gateway)])
        let first = found.First()
        select CheckResult.Passed(
            $"chain {found.Key} keeps the containers of NAT {FormatNames(found)} from this host's own services. To "
                + $"open a TCP port, {FirewallAdvice.AcceptHostPort(ruleset, first.Drop, first.Flow.Subnet)}"
        );

    private static string Describe(Traffic traffic) =>
        traffic switch
        {
            Traffic.Outbound => "outbound connections",
            Traffic.Replies => "replies to outbound connections",
            Traffic.Published => "connections to published ports",
            _ => "connections between hosts",
        };

    private static string FormatNames(IEnumerable<Found> drops) =>
        NatChecks.FormatNetworks(drops.Select(d => d.Network));

    /// <summary>Returns the links of the default routes, which the kernel lists in order of preference.</summary>
    private static IEnumerable<string> GetDefaultLinks(MachineFiles machine, IpFamily family) =>
        machine
            .ReadLines(family == IpFamily.V4 ? "/proc/net/route" : "/proc/net/ipv6_route")
            .Select(line =>
                line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) switch
                {
                    [var link, "00000000", _, _, _, _, _, "00000000", ..] => link,
                    [{ Length: 32 }, "00", _, _, _, _, _, _, _, var link] => link,
                    _ => null,
                }
            )
            .OfType<string>()
            .Where(link => link is not ("lo" or "*")); // unreachable routes

    private IEnumerable<IGrouping<FirewallChain, Found>> FindDrops(Func<Side, IEnumerable<FirewallFlow>> getFlows) =>
        from side in Sides
        orderby side.Network.Spec!.Name, side.Subnet.Family
        from flow in getFlows(side)
        from drop in ruleset.FindDroppingChains(flow)
        group new Found(side.Network.Spec!.Name, flow, drop) by drop.Chain;

    private IEnumerable<FirewallFlow> GetForwardedFlows(Side side, bool hasPeers)
    {
        var (network, subnet, gateway) = side;
        if (!network.Spec!.Internal && GetUplink(side) is { } uplink)
        {
            yield return new(subnet, Traffic.Outbound, gateway, uplink);
            yield return new(subnet, Traffic.Replies, uplink, gateway);
            if (GetPorts(network).Any())
                yield return new(subnet, Traffic.Published, uplink, gateway);
        }

        if (hasPeers && network.Parent is { Name.Value: var parent })
        {
            yield return new(subnet, Traffic.BetweenHosts, gateway, parent);
            yield return new(subnet, Traffic.BetweenHosts, parent, gateway);
        }
    }

    private IEnumerable<FirewallFlow> GetPublishedFlows(Side side, string link, List<Ip> addresses) =>
        link != GetUplink(side)
        && addresses.Exists(a =>
            a.Family == side.Subnet.Family && !a.IsLinkLocal && GetPorts(side.Network).Any(p => p.Covers(a))
        )
            ? [new(side.Subnet, Traffic.Published, link, side.Gateway)]
            : [];

    private string? GetUplink(Side side) =>
        _uplinks[side.Subnet.Family].FirstOrDefault() ?? side.Network.Parent?.Name.Value;

    private IEnumerable<PublishedPort> GetPorts(HostNetworkState network) =>
        view.GetEndpoints(network.Network).Where(e => e.IsJoined).SelectMany(e => e.Spec.Published?.All ?? []);

    /// <summary>A subnet of a NAT network, and the name of its gateway link.</summary>
    private sealed record Side(HostNetworkState Network, Prefix Subnet, string Gateway);

    private sealed record Found(string Network, FirewallFlow Flow, FirewallDrop Drop);
}
