using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Policy;

/// <summary>Reports configurations in which the policy cannot be enforced completely.</summary>
internal static class PolicyConditions
{
    public static IEnumerable<HealthCondition> Evaluate(ReadModels models)
    {
        if (!models.Policy.IsActive)
            yield break;
        var workloads = models.Policy.Workloads.Current;
        if (
            workloads.Policies.Any(p => p.Egress is not null)
            && models.FindNetworksByName(workloads.Network) is [var id, ..]
            && models.GetSpec(id) is { LinkType.UsesHostHooks: true } spec
        )
        {
            yield return HealthCondition.Error(
                HealthCodes.PolicyUnenforced,
                $"network {spec.Name} is in L3S mode, where the egress rules of NetworkPolicies do not apply between "
                    + "pods on the same node",
                "Re-create the network with nat=on and ipvlan_flag=vepa."
            );
        }
    }
}
