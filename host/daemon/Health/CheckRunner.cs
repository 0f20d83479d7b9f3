namespace IpvlanActors.Daemon.Health;

/// <summary>Runs health checks, names their findings, and records those of groups as conditions.</summary>
internal static class CheckRunner
{
    /// <summary>Runs the checks concurrently. A check that throws an exception has failed.</summary>
    /// <returns>The findings that the given form of <c>doctor</c> lists, in the order of the checks.</returns>
    public static async Task<IEnumerable<HealthCondition>> Run(
        IReadOnlyList<HealthCheck> checks,
        CheckContext context,
        Runs listed = Runs.None
    )
    {
        // Probes start first, so that they wait for their replies while the synchronous checks run.
        var results = new Dictionary<HealthCheck, Task<HealthCondition[]>>();
        foreach (var check in checks.OrderBy(c => c.After is not null).ThenBy(c => c.IsSynchronous))
        {
            var predecessors = results.Where(r => r.Key.Name == check.After).Select(r => r.Value);
            results[check] = RunOne(check, context, Task.WhenAll(predecessors));
        }

        var groups = checks.Where(c => c.Group is not null && !context.IsOffline).GroupBy(c => c.Group!);
        await Task.WhenAll([.. results.Values, .. groups.Select(Record)]);
        return await Collect(checks.Where(c => (c.Runs & listed) != Runs.None));

        async Task Record(IGrouping<string, HealthCheck> group) =>
            context.Models.Reported.Set(
                group.Key,
                [.. (await Collect(group)).Where(c => c.Severity != HealthSeverity.Ok)]
            );

        async Task<IEnumerable<HealthCondition>> Collect(IEnumerable<HealthCheck> some) =>
            (await Task.WhenAll(some.Select(c => results[c]))).SelectMany(findings => findings);
    }

    private static async Task<HealthCondition[]> RunOne(HealthCheck check, CheckContext context, Task predecessors)
    {
        await predecessors;
        try
        {
            var findings = await check.Run(context);
            return [.. findings.Select(f => f.Check.Length > 0 ? f : f with { Check = check.Name, Code = check.Name })];
        }
        catch (Exception e)
        {
            const string Advice = "Fix the cause, then run 'ipvlanctl doctor' to repeat the check.";
            var text = $"the {check.Name} check cannot run: {e.Message}";
            return [HealthCondition.Error(HealthCodes.CheckFailed, text, Advice)];
        }
    }
}
