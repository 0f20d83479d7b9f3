using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Nat;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>Masquerading and published ports, for networks with the option <c>nat</c>.</summary>
internal sealed class NatFeature : Feature
{
    public override IEnumerable<HealthCheck> Checks =>
        [
            new("nat", Runs.InDoctor, CheckOptions, HealthChecks.Machine),
            new("nat", Runs.InDoctor, c => NatChecks.CheckHostAddresses(c.View, c.Kernel)),
            new("nat", Runs.InDoctor, c => NatChecks.CheckConflicts(c.View)),
            new("nat", Runs.InDoctor, CheckListeners),
            new("nat", Runs.InDoctor, c => NatChecks.CheckIpv6Clients(c.View, c.Kernel)),
            new("isolation", Runs.InDoctor, c => NatChecks.DescribeIsolation(c.View)),
            new("nat-traffic", Runs.InDoctor, CheckTraffic) { After = FirewallChecks.Check },
        ];

    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Step = c => new NatStep(c.Node, c.Netlink), ReviewNetwork = id => Review(id, node.View.Current) };

    private static IEnumerable<HealthCondition> CheckOptions(CheckContext c) =>
        NatOptionChecks.Check(c.View, c.Models, () => c.Kernel);

    private static IEnumerable<HealthCondition> CheckListeners(CheckContext c) =>
        NatChecks.CheckListeners(c.View, c.Models.DockerContainers.Current, ProcSockets.ReadOtherListeners);

    private static async Task<IEnumerable<HealthCondition>> CheckTraffic(CheckContext c) =>
        await new NatTrafficChecks(c.View, c.Kernel, c.Files).Run();

    private static async Task<IEnumerable<HealthCondition>> Review(NetworkId id, HostView view)
    {
        if (view.Networks.GetValueOrDefault(id) is not { Spec.HasNat: true } network)
            return [];
        view = HostView.Empty with { Networks = HostView.Empty.Networks.SetItem(id, network) };
        return await FirewallChecks.Monitor(view, hasPeers: false, includesFirewalld: true);
    }
}
