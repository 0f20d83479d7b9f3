using IpvlanActors.Daemon.Machine;
using IpvlanActors.Netlink.Flows;
using IpvlanActors.Runtime.Flows;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.Flows;

/// <summary>Reads the connections and counters of containers on request.</summary>
internal sealed class FlowsFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts)
    {
        new FlowCollector(node, () => new FlowReader()).Register();
        return new();
    }
}
