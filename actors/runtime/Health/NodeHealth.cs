namespace IpvlanActors.Runtime.Health;

/// <summary>The health conditions reported by status, doctor, metrics, /readyz and the web UI.</summary>
public static class NodeHealth
{
    /// <summary>Returns the current conditions, errors first and likely root causes before their effects.</summary>
    public static IEnumerable<HealthCondition> Evaluate(ReadModels models) =>
        CheckFence(models)
            .Concat(CheckKernel(models.Features.Current, models.View.Current))
            .Concat(models.Reported.All.DistinctBy(c => (c.Severity, c.Text, c.Advice)))
            .Concat(SafetyConditions.Evaluate(models))
            .Concat(DuplicateConditions.Evaluate(models))
            .Concat(ClusterConditions.Evaluate(models))
            .Concat(DiskConditions.Evaluate(models))
            .Concat(RolloutConditions.Evaluate(models))
            .Concat(NetworkConditions.Evaluate(models))
            .Concat(NamesakeConditions.Evaluate(models))
            .Concat(LanConditions.Evaluate(models))
            .Concat(models.FeatureConditions)
            .Concat(BandwidthConditions.Evaluate(models))
            .Concat(ProfileConditions.Evaluate(models.Catalogue.Current, TimeProvider.System.GetUtcNow()))
            .Concat(RouteConditions.Evaluate(models))
            .Select(c => WithDockerNames(c, models))
            .OrderByDescending(c => c.Severity)
            .ThenByDescending(c => c.Code is HealthCodes.Fenced or HealthCodes.Cluster);

    /// <summary>Returns the kernel features that this host's networks lack.</summary>
    public static IEnumerable<HealthCondition> CheckKernel(KernelFeatures features, HostView view) =>
        features
            .GetProblems(view.Networks.Values.Select(n => (n.Spec!, n.Parent)))
            .Select(problem => HealthCondition.Error(HealthCodes.Kernel, problem, "") with { Check = "kernel" });

    /// <summary>Returns <c>fenced</c> (address allocation is suspended), <c>degraded</c> or <c>ready</c>.</summary>
    public static string GetState(IReadOnlyCollection<HealthCondition> conditions) =>
        conditions.Any(c => c.Code == HealthCodes.Fenced) ? "fenced"
        : conditions.Any(c => c.IsError) ? "degraded"
        : "ready";

    /// <inheritdoc cref="NetworkNames.ReplaceGenerated"/>
    public static HealthCondition WithDockerNames(HealthCondition condition, IClusterModels models) =>
        condition with
        {
            Text = NetworkNames.ReplaceGenerated(condition.Text, models),
            Advice = NetworkNames.ReplaceGenerated(condition.Advice, models),
        };

    private static IEnumerable<HealthCondition> CheckFence(ReadModels models)
    {
        if (models.AllocationRefusal is { } fence)
            yield return HealthCondition.Error(HealthCodes.Fenced, fence.Text);
    }
}
