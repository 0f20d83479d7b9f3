using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>Lists labelled containers for reverse proxies, for networks with <c>discovery=on</c>.</summary>
internal sealed class DiscoveryFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts)
    {
        new DiscoveryFile(settings.Data).Load(node.ReadModels);
        return new();
    }

    public override void StartJobs(DaemonContext daemon, JobRunner jobs) =>
        jobs.Start(new DiscoveryService(daemon.Node.Context, daemon.Settings).Job);
}
