using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Features.Policy;

/// <summary>
/// Publishes the NetworkPolicies and the objects that they select. Pods and namespaces are read only once a policy
/// exists, so that a cluster without any pays for one idle watch per node.
/// </summary>
internal sealed class WorkloadWatcher
{
    /// <summary>Pods on the host's network and finished pods have no endpoints, so no policy concerns them.</summary>
    private const string Pods =
        "api/v1/pods?fieldSelector=spec.hostNetwork%3Dfalse,status.phase!%3DSucceeded,status.phase!%3DFailed";

    /// <summary>Most lists take less than this, and need no separate one of the node's own pods.</summary>
    private static readonly TimeSpan SlowListTime = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _hasPolicies = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly KubernetesApi _api;
    private readonly Action<Workloads> _publish;
    private readonly ObjectMirror<PodPolicy> _policies;
    private readonly ObjectMirror<PodInfo> _pods;
    private readonly ObjectMirror<ImmutableDictionary<string, string>> _namespaces;

    /// <summary>The policies as a list. It is replaced only with them, because that recompiles all filters.</summary>
    private (object? Source, ImmutableArray<PodPolicy> List) _listed;

    /// <summary>The pods of this node, which stand in for all pods during a slow start.</summary>
    private ObjectMirror<PodInfo>? _ownPods;
    private volatile bool _isLoading = true;

    public WorkloadWatcher(KubernetesApi api, Action<Workloads> publish)
    {
        (_api, _publish) = (api, publish);
        _policies = new(api, "apis/networking.k8s.io/v1/networkpolicies", WorkloadReader.ReadPolicy, Publish)
        {
            ListVersion = "", // An outdated cache could lack a policy that was in force before the restart.
        };
        _pods = new(api, Pods, WorkloadReader.ReadPod, Publish);
        _namespaces = new(api, "api/v1/namespaces", WorkloadReader.ReadLabels, Publish);
    }

    /// <summary>The state until the API server has responded.</summary>
    public static Workloads Loading { get; } = new(PodNetwork.Name) { IsLoading = true };

    public IEnumerable<Job> Jobs =>
        [
            Follow("NetworkPolicies", _policies),
            Follow("pods", _pods) with
            {
                WaitUntilNeeded = _hasPolicies.Task.WaitAsync,
            },
            Follow("namespaces", _namespaces) with
            {
                WaitUntilNeeded = _hasPolicies.Task.WaitAsync,
            },
            new("the watch of this node's pods", FollowOwnPods)
            {
                WaitUntilNeeded = _hasPolicies.Task.WaitAsync,
                ToleratedFailures = int.MaxValue, // The watch of all pods reports them.
            },
        ];

    /// <summary>Returns a pod's UID from a consistent read, or null if the pod does not exist.</summary>
    /// <exception cref="KubernetesException">The API server did not reply.</exception>
    public async Task<string?> FindPodUid(EndpointNames names)
    {
        // The service account may list pods, but not get them.
        var path =
            $"api/v1/namespaces/{Uri.EscapeDataString(names.Namespace)}/pods"
            + $"?fieldSelector={Uri.EscapeDataString($"metadata.name={names.Pod}")}";
        var items = (await _api.Get(path, CancellationToken.None))["items"] as JsonArray ?? [];
        return items
            .OfType<JsonNode>()
            .Where(pod => WorkloadReader.GetKey(pod) == names.QualifiedPod)
            .Select(pod => WorkloadReader.ReadPod(pod).Uid)
            .FirstOrDefault(uid => uid.Length > 0);
    }

    private static Job Follow<T>(string kind, ObjectMirror<T> mirror) =>
        new($"the watch of {kind}", mirror.Update)
        {
            Interval = TimeSpan.FromMilliseconds(200),
            RetryDelay = TimeSpan.FromMilliseconds(500),
            MaxRetryDelay = TimeSpan.FromSeconds(5),
            DescribeFailure = e =>
                HealthCondition.Warning(
                    HealthCodes.PolicyOutdated,
                    mirror.Items is null
                        ? $"NetworkPolicies cannot be evaluated, because their objects are unknown: {e.Message}"
                        : $"NetworkPolicies are enforced with the last known objects: {e.Message}"
                ),
        };

    private async Task FollowOwnPods(CancellationToken stop)
    {
        await Task.Delay(SlowListTime, _api.Clock, stop);
        var path = $"{Pods},spec.nodeName%3D{Uri.EscapeDataString(_api.Credentials.ReadIdentity().Name)}";
        _ownPods ??= new(_api, path, WorkloadReader.ReadPod, Publish);
        while (_isLoading)
            await _ownPods.Update(stop);
    }

    /// <summary>At the start, partial objects are published too, so that fewer new pods are isolated.</summary>
    private void Publish()
    {
        lock (_lock)
        {
            if (_policies.Items is not { } policies)
                return;
            if (policies.IsEmpty)
            {
                _isLoading = false;
                _publish(Loading with { IsLoading = false });
                return;
            }

            _hasPolicies.TrySetResult();
            var (pods, namespaces) = (_pods.Items, _namespaces.Items);
            if (pods is not null && namespaces is not null)
                _isLoading = false;
            else if (!_isLoading)
                return;
            if (_listed.Source != policies)
                _listed = (policies, [.. policies.Values]);
            _publish(
                new(PodNetwork.Name)
                {
                    IsLoading = _isLoading,
                    Policies = _listed.List,
                    Pods = pods ?? _ownPods?.Items ?? Loading.Pods,
                    Namespaces = namespaces ?? Loading.Namespaces,
                }
            );
        }
    }
}
