using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime.HostGuard;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.HostGuard;

/// <summary>Keeps the containers of L3 and L3S networks without <c>host_access</c> from their host.</summary>
internal sealed class HostGuardFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Step = c => new HostGuardStep(c.Node, c.Netlink) };
}
