using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Slaac;

namespace IpvlanActors.Daemon.Features.Slaac;

/// <summary>Addresses from router advertisements, for networks with <c>addresses6=slaac</c>.</summary>
internal sealed class SlaacFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Conditions = m => SlaacConditions.Evaluate(m.View.Current, TimeProvider.System.GetUtcNow()) };

    public override void StartContainerJobs(DaemonContext daemon, JobRunner jobs) =>
        jobs.Start(new SlaacService(daemon.Node).Job);
}
