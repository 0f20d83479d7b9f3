namespace IpvlanActors.Runtime.Policy;

/// <summary>Finds the UID of a joining pod whose runtime does not pass one.</summary>
internal static class PodIdentity
{
    /// <summary>
    /// Returns the names with the UID, if NetworkPolicies need it. The watched objects cannot supply it, because they
    /// may still describe the pod's predecessor, which can have had the same address.
    /// </summary>
    public static async Task<Result<EndpointNames>> AddUid(EndpointNames names, string network, PolicyState policy)
    {
        var workloads = policy.Workloads.Current;
        if (
            names is not { Pod.Length: > 0, Namespace.Length: > 0, PodUid: null }
            || !workloads.IsActive
            || workloads.Network != network
            || policy.FindPodUid is not { } find
        )
        {
            return names;
        }

        try
        {
            var uid = await find(names);
            return uid is null && workloads.Pods.ContainsKey(names.QualifiedPod)
                ? Refuse("the Kubernetes API has just deleted a pod of that name.")
                : names with
                {
                    PodUid = uid,
                };
        }
        catch (IOException e)
        {
            return Refuse(e.Message);
        }

        Refusal Refuse(string cause) =>
            new(
                RefusalCodes.NotReady,
                $"cannot identify pod {names.QualifiedPod}, whose runtime passed no K8S_POD_UID: {cause} "
                    + "It is safe to retry."
            );
    }
}
