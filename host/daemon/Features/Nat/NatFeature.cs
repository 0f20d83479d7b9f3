using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Nat;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>Masquerading and published ports, for networks with <c>nat=on</c> or <c>nat=full</c>.</summary>
internal sealed class NatFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Step = c => new NatStep(c.Node, c.Netlink) };

    public override IEnumerable<HealthCondition> CheckMachine(MachineFiles files, HostView view) =>
        NatChecks.CheckForwarding(files, view);

    public override IEnumerable<HealthCondition> Diagnose(IRouteModels models, ObservedKernel kernel) =>
        [
            .. NatChecks.CheckHostAddresses(models.View.Current, kernel),
            .. NatChecks.CheckConflicts(models.View.Current),
        ];
}
