using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Policy;

/// <summary>Decides and applies changes to the cluster's policy rules.</summary>
internal static class PolicyRules
{
    public static Decision<RegistryEvent> Decide(ChangePolicy command, RegistryState state)
    {
        var current = state.Policy;
        var next = (command.Prunes ? RuleSet.Empty.Rules : current.Rules.Except(command.Remove)).Union(command.Add);
        if (next.SetEquals(current.Rules))
            return Outcome.Accept<RegistryEvent>();
        var length = next.Sum(rule => rule.Length);
        if ((next.Count > RuleSet.MaxRules || length > RuleSet.MaxLength) && !next.IsSubsetOf(current.Rules))
        {
            return Outcome.Refuse<RegistryEvent>(
                RefusalCodes.RuleInvalid,
                $"the policy would have {next.Count} rules with {length} characters, but the limits are "
                    + $"{RuleSet.MaxRules} and {RuleSet.MaxLength}. Combine rules with labels, prefixes or port ranges."
            );
        }

        return Outcome.Accept<RegistryEvent>(Describe(command.Stamp, current, Revise(state, next)));
    }

    /// <summary>Returns the revision that follows the registry's current one.</summary>
    public static RuleSet Revise(RegistryState state, ImmutableSortedSet<string> rules) =>
        new(Math.Max(state.Term, state.Policy.Term), state.Policy.Revision + 1, rules);

    public static PolicyChanged Describe(Stamp stamp, RuleSet from, RuleSet to) =>
        new(stamp, to.Term, to.Revision, [.. to.Rules.Except(from.Rules)], [.. from.Rules.Except(to.Rules)]);

    public static RuleSet Apply(RuleSet rules, PolicyChanged e) =>
        new(e.Term, e.Revision, rules.Rules.Except(e.Removed).Union(e.Added));
}
