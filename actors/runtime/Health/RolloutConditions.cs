namespace IpvlanActors.Runtime.Health;

/// <summary>Reports the hosts on which a change of the rules, revocations or networks may not be in force.</summary>
internal static class RolloutConditions
{
    private const int MaxNames = 10;

    public static IEnumerable<HealthCondition> Evaluate(IClusterModels models)
    {
        var (rollout, desired) = (models.Rollout, models.Rollout.Desired);
        return from part in Enum.GetValues<ConfigurationPart>()
            from pending in rollout.FindPending(part, desired)
            let applied = rollout.GetApplied(pending.Id)
            where !(rollout.IsRecent && (pending.Host.State == PendingHost.Late || applied is null))
            group pending.Host.Host by (
                part,
                Change: Describe(part, desired, applied),
                pending.Host.State,
                pending.Host.Reason
            ) into hosts
            select HealthCondition.Warning(
                HealthCodes.ChangePending,
                $"{hosts.Key.Change} may not be in force on {Join([.. hosts])}: {(hosts.Count() > 1 ? "each" : "it")} "
                    + hosts.Key.Reason,
                hosts.Key.State == PendingHost.Unreachable
                    ? $"Until ipvland is running and connected there, {GetConsequence(hosts.Key.part)}. If a host is "
                        + "permanently gone, run 'ipvlanctl cluster forget HOST'."
                    : "Run 'ipvlanctl doctor' there. ipvland retries automatically."
            );
    }

    private static string Describe(ConfigurationPart part, DesiredConfiguration desired, AppliedConfiguration? applied)
    {
        if (part != ConfigurationPart.Networks)
            return $"the last change of the {(part == ConfigurationPart.Rules ? "policy rules" : "revocations")}";
        var networks = applied?.Includes(part, desired) switch
        {
            true => applied.Failures.Select(f => f.Network).Where(name => name.Length > 0),
            false => desired.Updates.Where(u => u.Value > applied.Version).Select(u => u.Key),
            null => [],
        };
        return networks.Order(StringComparer.Ordinal).ToList() is { Count: > 0 } names
            ? $"the last update of {(names.Count > 1 ? "networks" : "network")} {Join(names)}"
            : "the last network update";
    }

    private static string GetConsequence(ConfigurationPart part) =>
        part switch
        {
            ConfigurationPart.Rules => "containers keep their previous filters",
            ConfigurationPart.Revocations => "the previous revocations apply",
            _ => "containers keep the previous settings",
        };

    private static string Join(List<string> names) =>
        string.Join(", ", names.Take(MaxNames)) + (names.Count > MaxNames ? $" and {names.Count - MaxNames} more" : "");
}
