using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>Container names, for networks with <c>dns=on</c>, and the lookups of networks with a policy.</summary>
internal sealed class DnsFeature : Feature
{
    public override void StartContainerJobs(DaemonContext daemon, JobRunner jobs) =>
        jobs.Start(
            new DnsService(daemon.Node.Context.ReadModels, daemon.Settings.Dns, daemon.Node.System.Log)
            {
                Events = daemon.Node.System.EventStream,
                Podman = daemon.Podman,
            }.Job
        );
}
