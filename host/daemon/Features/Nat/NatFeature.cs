using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Nat;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>Masquerading and published ports, for networks with the option <c>nat</c>.</summary>
internal sealed class NatFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Step = c => new NatStep(c.Node, c.Netlink), ReviewNetwork = id => Review(id, node.View.Current) };

    public override IEnumerable<HealthCondition> CheckMachine(MachineFiles files, HostView view) =>
        NatChecks.CheckForwarding(files, view);

    public override IEnumerable<HealthCondition> Diagnose(IContainerModels models, ObservedKernel kernel) =>
        [
            .. NatChecks.CheckHostAddresses(models.View.Current, kernel),
            .. NatChecks.CheckConflicts(models.View.Current),
            .. NatChecks.CheckListeners(
                models.View.Current,
                models.DockerContainers.Current,
                ProcSockets.ReadListeners
            ),
            .. NatChecks.CheckLoopbackPorts(models.View.Current),
            .. NatChecks.CheckIpv6Clients(models.View.Current, kernel),
        ];

    private static async Task<IEnumerable<HealthCondition>> Review(NetworkId id, HostView view)
    {
        if (view.Networks.GetValueOrDefault(id) is not { Spec.HasNat: true } network)
            return [];
        var machine = new MachineFiles("/");
        view = HostView.Empty with { Networks = HostView.Empty.Networks.SetItem(id, network) };
        return
        [
            .. NatChecks.CheckForwarding(machine, view),
            .. await FirewallChecks.RunForForwardedNat(view, FirewallChecks.ListRuleset, machine),
        ];
    }
}
