using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime.HostGuard;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.HostGuard;

/// <summary>Keeps L3 containers from their host, and masqueraded clients from other hosts' tunnels.</summary>
internal sealed class HostGuardFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Step = c => new HostGuardStep(c.Node, c.Netlink) };
}
