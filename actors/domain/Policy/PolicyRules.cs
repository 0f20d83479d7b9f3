using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Policy;

/// <summary>Decides and applies changes to the cluster's policy rules.</summary>
public static class PolicyRules
{
    public static Decision<RegistryEvent> Decide(ChangePolicy command, RegistryState state)
    {
        var current = state.Policy;
        var (next, claims) = GetResult(command, current);
        if (next.SetEquals(current.Rules) && claims.SetEquals(current.Claims))
            return Outcome.Accept<RegistryEvent>();
        if (CheckSize(next, claims, current) is { } tooLarge)
            return Outcome.Refuse<RegistryEvent>(tooLarge.Code, tooLarge.Text);
        return Outcome.Accept<RegistryEvent>(
            Describe(command.Stamp, current, Revise(state, next) with { Claims = claims })
        );
    }

    /// <summary>Returns an error if the change would grow the policy beyond its limits, or null.</summary>
    public static Refusal? CheckSize(ChangePolicy change, RuleSet current)
    {
        var (rules, claims) = GetResult(change, current);
        return CheckSize(rules, claims, current);
    }

    /// <summary>Returns the revision that follows the registry's current one.</summary>
    public static RuleSet Revise(RegistryState state, ImmutableSortedSet<string> rules) =>
        new(Math.Max(state.Term, state.Policy.Term), state.Policy.Revision + 1, rules) { Claims = state.Policy.Claims };

    public static PolicyChanged Describe(Stamp stamp, RuleSet from, RuleSet to) =>
        new(stamp, to.Term, to.Revision, [.. to.Rules.Except(from.Rules)], [.. from.Rules.Except(to.Rules)])
        {
            Claimed = [.. to.Claims.Except(from.Claims)],
            Released = [.. KeepExisting(from.Claims.Except(to.Claims), to.Rules)],
        };

    public static RuleSet Apply(RuleSet current, PolicyChanged e)
    {
        var rules = current.Rules.Except(e.Removed).Union(e.Added);
        var claims = current.Claims.Except(e.Released).Union(e.Claimed);
        return new(e.Term, e.Revision, rules) { Claims = e.Removed.IsEmpty ? claims : KeepExisting(claims, rules) };
    }

    /// <summary>Returns the change that makes a project's rules those of its file.</summary>
    /// <param name="change">A change that adds the file's rules.</param>
    /// <param name="prunes">Whether to remove the project's other rules, unless another project lists them too.</param>
    public static ChangePolicy ForProject(ChangePolicy change, RuleSet current, string project, bool prunes)
    {
        var listed = change.Add.ToHashSet();
        var claims = current.Claims.Select(RuleClaim.Parse).ToLookup(claim => claim.Project == project);
        var dropped = claims[true].Where(claim => prunes && !listed.Contains(claim.Rule)).ToList();
        return change with
        {
            Remove = [.. change.Remove.Union(dropped.Select(c => c.Rule).Except(claims[false].Select(c => c.Rule)))],
            Claim = [.. change.Add.Select(rule => new RuleClaim(project, rule).Text).Except(current.Claims)],
            Release = [.. dropped.Select(claim => claim.Text)],
        };
    }

    private static (ImmutableSortedSet<string> Rules, ImmutableSortedSet<string> Claims) GetResult(
        ChangePolicy change,
        RuleSet current
    )
    {
        var rules = (change.Prunes ? RuleSet.Empty.Rules : current.Rules.Except(change.Remove)).Union(change.Add);
        return (rules, KeepExisting(current.Claims.Except(change.Release).Union(change.Claim), rules));
    }

    private static Refusal? CheckSize(
        ImmutableSortedSet<string> rules,
        ImmutableSortedSet<string> claims,
        RuleSet current
    )
    {
        var length = rules.Concat(claims).Sum(text => text.Length);
        var grows = !rules.IsSubsetOf(current.Rules) || !claims.IsSubsetOf(current.Claims);
        return (rules.Count > RuleSet.MaxRules || length > RuleSet.MaxLength) && grows
            ? new(
                RefusalCodes.RuleInvalid,
                $"the policy would have {rules.Count} rules with {length} characters, but the limits are "
                    + $"{RuleSet.MaxRules} and {RuleSet.MaxLength}. If a file replaces existing rules, first run "
                    + "'ipvlanctl policy apply -f FILE --prune', which adds and removes in one step. Otherwise, "
                    + "combine rules with labels, prefixes or port ranges."
            )
            : null;
    }

    private static ImmutableSortedSet<string> KeepExisting(
        ImmutableSortedSet<string> claims,
        ImmutableSortedSet<string> rules
    ) => claims.Except(claims.Where(claim => !rules.Contains(RuleClaim.Parse(claim).Rule)));
}
