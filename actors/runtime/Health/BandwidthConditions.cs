using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.Health;

/// <summary>Reports the pods that the CNI plugin has connected without a requested bandwidth limit.</summary>
internal static class BandwidthConditions
{
    private const int MaxListed = 10;
    private const string Prefix = CniConventions.UnenforcedBandwidthLabel + "=";

    public static IEnumerable<HealthCondition> Evaluate(INetworkModels models)
    {
        var pods = new List<string>();
        foreach (var endpoint in models.View.Current.Endpoints.Values)
        {
            foreach (var label in endpoint.Names.Labels)
            {
                if (label.StartsWith(Prefix, StringComparison.Ordinal))
                    pods.Add($"{endpoint.Names.GetDisplayName(endpoint.Name)} ({label[Prefix.Length..]})");
            }
        }

        if (pods.Count == 0)
            yield break;
        pods.Sort(StringComparer.Ordinal);
        var more = pods.Count > MaxListed ? $" and {pods.Count - MaxListed} more" : "";
        yield return HealthCondition.Warning(
            HealthCodes.BandwidthUnenforced,
            $"pods run without a requested bandwidth limit: {string.Join(", ", pods.Take(MaxListed))}{more}",
            $"A rate must be between {BitCount.Format(RateLimit.MinRate)} and {BitCount.Format(RateLimit.MaxRate)}. "
                + "An egress limit needs the kernel module sch_tbf. An ingress limit needs sch_ingress, cls_matchall, "
                + "act_police and a mode other than l3s. Correct the cause, and re-create the pods."
        );
    }
}
