using System.Net.Sockets;
using System.Text;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Ctl.Bgp;

/// <summary>Generates an FRR configuration for this host or the router.</summary>
internal static class FrrConfigGenerator
{
    private const uint BlockMetric = Ownership.BlockUnreachableMetric;

    public static string ForHost(BgpPlan plan)
    {
        var text = new StringBuilder(
            $"""
            ! {plan.CommandText}
            ! Announces this host's address blocks in all current and future L3 networks. Imports no routes.
            ! Set bgpd=yes and bfdd=yes in /etc/frr/daemons, add this to /etc/frr/frr.conf, then run:
            ! systemctl restart frr && ipvlanctl bgp status
            !
            router bgp {plan.As}
             bgp router-id {plan.RouterId}
             bgp graceful-restart
             no bgp default ipv4-unicast
             no bgp ebgp-requires-policy
             neighbor IPVLAND peer-group
             neighbor IPVLAND remote-as {plan.RouterAs}
             neighbor IPVLAND bfd
             neighbor IPVLAND timers connect 5

            """
        );
        foreach (var session in plan.Sessions)
            text.AppendLine($" neighbor {session.Router} peer-group IPVLAND");
        foreach (var sessions in plan.Sessions.GroupBy(s => s.Family))
        {
            var v = BgpPlan.GetIpVersion(sessions.Key);
            text.AppendLine($" address-family ipv{v} unicast")
                .AppendLine("  redistribute kernel route-map IPVLAND-BLOCKS");
            foreach (var router in sessions.Select(s => s.Router))
            {
                text.AppendLine($"  neighbor {router} activate")
                    .AppendLine($"  neighbor {router} route-map IPVLAND-NOTHING in")
                    .AppendLine($"  neighbor {router} route-map IPVLAND-OUT{v} out");
            }

            text.AppendLine(" exit-address-family");
        }

        text.Append(
            $"""
            exit
            ! ipvland marks this host's blocks with this metric
            route-map IPVLAND-BLOCKS permit 10
             match metric {BlockMetric}
             set metric 0
             set tag {BlockMetric}
            exit
            route-map IPVLAND-NOTHING deny 10
            exit

            """
        );
        foreach (var session in plan.Sessions.DistinctBy(s => s.Family))
            AppendOutboundRouteMap(text, plan, session);
        return text.ToString();
    }

    public static string ForRouter(BgpPlan plan)
    {
        var text = new StringBuilder(
            $"""
            ! {plan.CommandText}
            ! FRR router configuration. Accepts address blocks from all current and future hosts in these networks.
            ! Only the subnets listed here are accepted, so regenerate this file after creating an L3 network.
            !
            router bgp {plan.RouterAs}
             bgp graceful-restart
             no bgp default ipv4-unicast

            """
        );
        var sessions = plan.Sessions.DistinctBy(s => s.Network).ToList();
        foreach (var v in sessions.Select(s => BgpPlan.GetIpVersion(s.Family)).Distinct())
        {
            text.AppendLine($" neighbor IPVLAND{v} peer-group")
                .AppendLine($" neighbor IPVLAND{v} remote-as {plan.As}")
                .AppendLine($" neighbor IPVLAND{v} bfd");
        }

        foreach (var session in sessions)
        {
            text.AppendLine(
                $" bgp listen range {session.Network} peer-group IPVLAND{BgpPlan.GetIpVersion(session.Family)}"
            );
        }
        foreach (var v in sessions.Select(s => BgpPlan.GetIpVersion(s.Family)).Distinct())
        {
            text.AppendLine($" address-family ipv{v} unicast")
                .AppendLine($"  neighbor IPVLAND{v} activate")
                .AppendLine($"  neighbor IPVLAND{v} route-map IPVLAND-IN{v} in")
                .AppendLine($"  neighbor IPVLAND{v} route-map IPVLAND-NOTHING out")
                .AppendLine(" exit-address-family");
        }

        text.AppendLine("exit").AppendLine("route-map IPVLAND-NOTHING deny 10").AppendLine("exit");
        foreach (var family in sessions.Select(s => s.Family).Distinct())
        {
            AppendPrefixList(text, $"IPVLAND-SUBNETS{BgpPlan.GetIpVersion(family)}", plan.Subnets(family), family);
            text.AppendLine($"route-map IPVLAND-IN{BgpPlan.GetIpVersion(family)} permit 10")
                .AppendLine(
                    $" match {GetIpKeyword(family)} address prefix-list IPVLAND-SUBNETS{BgpPlan.GetIpVersion(family)}"
                )
                .AppendLine("exit");
        }

        return text.ToString();
    }

    /// <summary>Writes the outbound route map, which selects the advertised prefixes and their next hops.</summary>
    private static void AppendOutboundRouteMap(StringBuilder text, BgpPlan plan, BgpSession session)
    {
        var (family, v, number) = (session.Family, BgpPlan.GetIpVersion(session.Family), 0);
        foreach (var network in plan.GetUnreachableNetworks(family))
        {
            text.Append(BgpPlan.FormatUnreachableComment(network, family, '!'));
            AppendPrefixList(text, $"IPVLAND{v}-{++number}", BgpPlan.Subnets(network, family), family);
            text.AppendLine($"route-map IPVLAND-OUT{v} deny {number}")
                .AppendLine($" match {GetIpKeyword(family)} address prefix-list IPVLAND{v}-{number}")
                .AppendLine("exit");
        }

        foreach (var (subnets, hop) in plan.GetNextHopOverrides(session))
        {
            AppendPrefixList(text, $"IPVLAND{v}-{++number}", subnets, family);
            text.AppendLine("! The next hop is this host's address on the network's parent interface")
                .AppendLine($"route-map IPVLAND-OUT{v} permit {number}")
                .AppendLine($" match {GetIpKeyword(family)} address prefix-list IPVLAND{v}-{number}")
                .AppendLine($" match tag {BlockMetric}")
                .AppendLine($" set {GetIpKeyword(family)} next-hop {(v == '6' ? "global " : "")}{hop}")
                .AppendLine("exit");
        }

        text.AppendLine($"route-map IPVLAND-OUT{v} permit 1000")
            .AppendLine($" match tag {BlockMetric}")
            .AppendLine("exit");
    }

    private static void AppendPrefixList(
        StringBuilder text,
        string name,
        IEnumerable<string> subnets,
        AddressFamily family
    )
    {
        var maxPrefixLength = family == AddressFamily.InterNetwork ? 32 : 128;
        foreach (var subnet in subnets)
            text.AppendLine($"{GetIpKeyword(family)} prefix-list {name} permit {subnet} le {maxPrefixLength}");
    }

    private static string GetIpKeyword(AddressFamily family) => family == AddressFamily.InterNetwork ? "ip" : "ipv6";
}
