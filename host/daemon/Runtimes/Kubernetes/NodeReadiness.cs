using System.Net;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Web;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>
/// Tells Kubernetes whether this node can connect pods. A problem sets the <see cref="NetworkCondition"/>. The
/// CNI configuration stays, because the runtime needs it to stop pods and to report the cause.
/// </summary>
internal sealed class NodeReadiness(EnrolmentService enrolment, KubernetesApi api, PodNetwork network, CniFiles files)
{
    /// <summary>Delays publishing a problem, so that a restart or a failover taints nothing.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(10);

    private readonly AbsentNodes _absentNodes = new(api, enrolment.Node.Clock, enrolment.Log);
    private long? _failingSince;
    private (string Node, string? Problem)? _published;

    public Job Job =>
        new(HealthCodes.KubernetesReadiness, Run)
        {
            Interval = TimeSpan.FromSeconds(2),
            RetryDelay = TimeSpan.FromSeconds(2),
            ToleratedFailures = 1,
            DescribeFailure = e => HealthCondition.Warning(HealthCodes.KubernetesReadiness, e.Message),
        };

    /// <summary>Taints the Nodes whose daemon is gone, and so cannot set the condition.</summary>
    public Job TaintJob =>
        new($"the taint {NodeTaint.Key}", stop => _absentNodes.Update(ObserveDaemons(), stop))
        {
            Interval = TimeSpan.FromSeconds(2),
            RetryDelay = TimeSpan.FromSeconds(2),
            MaxRetryDelay = AbsentNodes.CheckInterval,
            ToleratedFailures = 1,
            DescribeFailure = e =>
                HealthCondition.Warning(
                    HealthCodes.KubernetesReadiness,
                    $"failed to update the taint {NodeTaint.Key}: {e.Message}",
                    e is KubernetesException { Status: HttpStatusCode.Forbidden }
                        ? "Apply the chart or manifest of this version, which grants the permission."
                        : ""
                ),
        };

    /// <summary>Why the default pod network is unusable on this node, or null.</summary>
    public string? NetworkProblem { get; private set; } = "ipvland is checking the pod network.";

    private async Task Run(CancellationToken stop)
    {
        var (isDefault, clock) = (network.IsUsed, enrolment.Node.Clock);
        var hostProblem = HealthProbes.CheckReadiness(enrolment.Models);
        NetworkProblem =
            isDefault == true ? await network.FindProblem().WaitAsync(stop)
            : files.HasCustom ? network.FindEncryptionProblem()
            : null;
        if (isDefault != true && !files.HasCustom)
        {
            // Another plugin provides the pod network, and owns the condition.
            if (isDefault == false)
                files.RemoveDefault();
            return;
        }

        // A wrong parent leaves the pod ready, because it would otherwise block a rolling update.
        if ((hostProblem ?? NetworkProblem ?? network.ParentProblem?.Message) is not { } problem)
        {
            _failingSince = null;
            files.Install();
            await Publish(null, stop);
        }
        else if (clock.GetElapsedTime(_failingSince ??= clock.GetTimestamp()) >= GracePeriod)
        {
            await Publish(problem, stop);
            files.Install();
        }
    }

    private DaemonPresence ObserveDaemons()
    {
        var (models, cluster) = (enrolment.Models, enrolment.Models.Cluster.Current);
        var presence = new DaemonPresence(enrolment.Node.HostName)
        {
            IsReady = NetworkProblem is null && HealthProbes.CheckReadiness(models) is null,
        };
        if (enrolment.Settings.Kubernetes!.HasPodNetwork == false || (network.IsUsed != true && !files.HasCustom))
            return presence; // Pods do not depend on ipvland.

        // A replaced host is listed in addition to its successor, under the same name.
        var catalogue = models.Catalogue.Current;
        var names = catalogue.Hosts.ToLookup(host => models.IsHostStale(host.Key), host => host.Value.Name);
        return presence with
        {
            IsResponsible = cluster.IsRegistryHere || cluster.Registry is null,
            Unreachable = [.. names[true].Except(names[false]).Where(name => name != presence.Self)],
        };
    }

    private async Task Publish(string? problem, CancellationToken stop)
    {
        var pod = api.Credentials.ReadIdentity();
        if (_published == (pod.Node, problem) || enrolment.Settings.Kubernetes!.HasPodNetwork == false)
            return;
        var isTransition = _published is not { } previous || (previous.Problem is null) != (problem is null);
        await NetworkCondition.Write(api, problem, isTransition, enrolment.Now, stop);
        _published = (pod.Node, problem);
    }
}
