using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Finds closed ipvlan L2 networks on a bridge with br_netfilter. Their containers fail to track connections with the
/// LAN, and so drop the replies that a rule allows.
/// </summary>
internal static class BridgeFilterChecks
{
    public static IEnumerable<HealthCondition> Check(MachineFiles machine, HostView view) =>
        from network in view.Networks.Values
        where network is { Spec.LinkType.SharedMode.Mode: IpvlanMode.L2, Parent.Made: not ParentKind.Container }
        where PolicyOption.GetValue(network.Spec) == PolicyOption.Closed
        where machine.ReadNumber($"/sys/class/net/{network.Parent!.Name}/bridge/nf_call_iptables") is not null
        from family in network.Spec!.Subnets.Select(s => s.Prefix.Family).DefaultIfEmpty(IpFamily.V4).Distinct()
        let setting = family == IpFamily.V4 ? "bridge-nf-call-iptables" : "bridge-nf-call-ip6tables"
        where machine.ReadNumber($"/proc/sys/net/bridge/{setting}") == 1
        select CheckResult.Warning(
            $"closed network {network.Spec!.Name} drops allowed connections with other machines, because its parent "
                + $"{network.Parent!.Name} is a bridge and net.bridge.{setting} is 1",
            $"Run 'sysctl -w net.bridge.{setting}=0', unless kube-proxy or a firewall must filter bridged traffic. "
                + "Otherwise use another parent."
        );
}
