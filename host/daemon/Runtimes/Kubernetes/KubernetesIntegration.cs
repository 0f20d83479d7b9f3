using System.Net;
using IpvlanActors.Daemon.Features.Policy;
using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Wires up the jobs of a host that runs in the DaemonSet. Other hosts create none of them.</summary>
internal sealed class KubernetesIntegration
{
    private static readonly TimeSpan UninstallTimeout = TimeSpan.FromSeconds(3);

    private readonly KubernetesApi _api;
    private readonly CniFiles _files;
    private readonly List<Job> _jobs = [];

    /// <summary>Must run before the APIs open, because it may have to suspend address allocation.</summary>
    /// <exception cref="IOException">The pod's credentials are unusable.</exception>
    public KubernetesIntegration(DaemonContext daemon, JobRunner jobs)
    {
        var (enrolment, settings) = (daemon.Enrolment, daemon.Settings.Kubernetes!);
        _api = jobs.Own(KubernetesApi.Create(new(settings.Credentials)));
        _files = new("/networks", "/etc/cni/net.d", enrolment.Log);
        var store = new RecordStore(_api, enrolment.Node.Clock);
        var network = new PodNetwork(enrolment, _api, store, _files);
        (Admission, Readiness) = (new(_api), new(enrolment, _api, network, _files));
        if (daemon.Settings.ManualSetting is null)
        {
            var membership = new NodeMembership(enrolment, _api, store);
            membership.HoldUnlessAccepted();
            _jobs.Add(membership.Job);
            if (settings.BacksUpAuthority)
                _jobs.Add(new AuthoritySecret(enrolment, _api, store).Job);
        }

        _jobs.AddRange(network.Job, network.NodeJob, Readiness.Job, Readiness.TaintJob);
        if (!settings.EnforcesPolicies)
            return;
        var watcher = new WorkloadWatcher(_api, w => enrolment.Node.Writers.Workloads.Current = w);
        enrolment.Models.Policy.FindPodUid = watcher.FindPodUid;
        _jobs.AddRange(watcher.Jobs);
    }

    public NodeAdmission Admission { get; }

    public NodeReadiness Readiness { get; }

    public void Start(JobRunner jobs)
    {
        jobs.OnShutdown(RemoveFilesIfUninstalled);
        _jobs.ForEach(jobs.Start);
    }

    /// <summary>
    /// Leaves the node to the next network plugin. The pod's permissions may be deleted before the DaemonSet is. If
    /// they were lost in another way, the next pod installs the files again.
    /// </summary>
    private async Task RemoveFilesIfUninstalled()
    {
        using var timeout = new CancellationTokenSource(UninstallTimeout);
        try
        {
            var daemonSet = $"apis/apps/v1/namespaces/{_api.Namespace}/daemonsets/ipvland";
            if ((await _api.Get(daemonSet, timeout.Token))["metadata"]?["deletionTimestamp"] is not null)
                _files.RemoveAll();
        }
        catch (KubernetesException e)
            when (e.Status is HttpStatusCode.NotFound or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            _files.RemoveAll();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // An API outage is not evidence of an uninstallation.
        }
    }
}
