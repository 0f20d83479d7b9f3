using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>Finds where the host's firewall treats a NAT network differently from a bridge.</summary>
internal static class PublishedPortChecks
{
    /// <summary>The links of container runtimes and of ipvland, whose users are not the ports' clients.</summary>
    private static readonly string[] ContainerLinks = ["docker", "br-", "podman", "cni", "ipv"];

    /// <summary>In L3S mode, connections from the parent pass INPUT, but Docker calls its chain in FORWARD.</summary>
    public static IEnumerable<HealthCondition> CheckBans(
        HostNetworkState network,
        HostView view,
        FirewallRuleset ruleset
    ) =>
        from subnet in network.Spec!.Subnets
        where !network.Spec!.HasHairpin && GetPorts(network, view).Any()
        let family = subnet.Prefix.Family == IpFamily.V4 ? "ip" : "ip6"
        where ruleset.MayDrop(new(family, "filter", FirewallAdvice.DockerUserChain))
        where !ruleset.JumpsTo(new(family, "filter", "INPUT"), FirewallAdvice.DockerUserChain, subnet.Prefix)
        select CheckResult.Warning(
            $"the rules in {FirewallAdvice.DockerUserChain}, such as bans, do not apply to the published ports of "
                + $"network {network.Spec!.Name}, because it uses L3S mode",
            $"Run '{family}tables -I INPUT -d {subnet.Prefix} {FirewallAdvice.PublishedMatch}-j "
                + $"{FirewallAdvice.DockerUserChain}' and add that rule to the firewall's configuration, or use "
                + "nat=only."
        );

    /// <summary>Warns of bans that name a bridge, whose translated packets arrive on another link.</summary>
    public static IEnumerable<HealthCondition> CheckBridgeBans(
        HostNetworkState network,
        FirewallRuleset ruleset,
        MachineFiles machine
    ) =>
        from bypass in network
            .Spec!.Subnets.Select(s => NatChecks.FindBypass(machine, network.Parent!.Name, s.Prefix.Family))
            .OfType<LinkName>()
            .Distinct()
        from chain in ruleset.FindForwardBans(network.Parent!.Name).Except(ruleset.FindForwardBans(bypass))
        select CheckResult.Warning(
            $"the rules for {network.Parent!.Name} in {chain} do not apply to the published ports of network "
                + $"{network.Spec!.Name}. With br_netfilter, their packets arrive on {bypass}",
            $"Repeat those rules with the input interface {bypass}."
        );

    /// <summary>In every mode, packets from containers pass OUTPUT instead of FORWARD.</summary>
    public static IEnumerable<HealthCondition> CheckOutboundBans(HostNetworkState network, FirewallRuleset ruleset) =>
        from subnet in network.Spec!.Subnets
        where network.Spec!.HasNat
        let family = subnet.Prefix.Family == IpFamily.V4 ? "ip" : "ip6"
        where ruleset.MayDropOutbound(new(family, "filter", FirewallAdvice.DockerUserChain), subnet.Prefix)
        where !ruleset.JumpsTo(new(family, "filter", "OUTPUT"), FirewallAdvice.DockerUserChain, subnet.Prefix)
        select CheckResult.Warning(
            $"the rules in {FirewallAdvice.DockerUserChain} restrict destinations, but do not apply to connections "
                + $"from the containers of network {network.Spec!.Name}",
            $"If they should, run '{family}tables -I OUTPUT -s {subnet.Prefix} -j {FirewallAdvice.DockerUserChain}' "
                + "and add that rule to the firewall's configuration."
        );

    /// <summary>Checks the links other than the parent and the default route's, such as a VPN.</summary>
    public static IEnumerable<HealthCondition> CheckOtherLinks(
        HostNetworkState network,
        HostView view,
        FirewallRuleset ruleset,
        ObservedKernel kernel,
        MachineFiles machine
    ) =>
        from subnet in network.Spec!.Subnets
        let uplink = FirewallChecks.GetUplink(machine, subnet)
        from link in kernel.Links
        where link is { Up: true, IsLoopback: false, Kind: not ("ipvlan" or "dummy") }
        where link.Name != network.Parent!.Name && link.Name != uplink
        where !ContainerLinks.Any(prefix => link.Name.Value.StartsWith(prefix, StringComparison.Ordinal))
        where
            kernel
                .Addresses.Where(a => a.LinkIndex == link.Index)
                .Select(a => a.Address.Address)
                .Any(a =>
                    a.Family == subnet.Prefix.Family && !a.IsLinkLocal && GetPorts(network, view).Any(p => p.Covers(a))
                )
        from obstacle in FindObstacles(subnet.Prefix, link.Name, ruleset, machine)
        select CheckResult.Warning(
            $"{subnet.Prefix.Family.Name()} clients on {link.Name} cannot reach the published ports of network "
                + $"{network.Spec!.Name}: {obstacle.Cause}",
            $"If they should, {obstacle.Fix}."
        );

    private static IEnumerable<(string Cause, string Fix)> FindObstacles(
        Prefix subnet,
        LinkName link,
        FirewallRuleset ruleset,
        MachineFiles machine
    )
    {
        var setting =
            subnet.Family == IpFamily.V4 ? $"net/ipv4/conf/{link}/forwarding" : "net/ipv6/conf/all/forwarding";
        if (machine.ReadNumber($"/proc/sys/{setting}") == 0)
            yield return ("forwarding is off", $"run 'sysctl -w {setting}=1' and add that to a file in /etc/sysctl.d");
        foreach (var drop in ruleset.FindDroppingChains(subnet, link, isForwarded: true, Traffic.Published))
            yield return ($"{drop.Chain} drops them", FirewallAdvice.Format(ruleset, drop, subnet, Traffic.Published));
    }

    private static IEnumerable<PublishedPort> GetPorts(HostNetworkState network, HostView view) =>
        view.GetEndpoints(network.Network).Where(e => e.IsJoined).SelectMany(e => e.Spec.Published?.All ?? []);
}
