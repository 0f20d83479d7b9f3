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
    public static RuleSet Revise(RegistryState state, TextSet rules) =>
        new(Math.Max(state.Term, state.Policy.Term), state.Policy.Revision + 1, rules) { Claims = state.Policy.Claims };

    public static PolicyChanged Describe(Stamp stamp, RuleSet from, RuleSet to) =>
        new(stamp, to.Term, to.Revision, [.. to.Rules.AddedSince(from.Rules)], [.. from.Rules.AddedSince(to.Rules)])
        {
            Claimed = [.. to.Claims.AddedSince(from.Claims)],
            Released = [.. KeepExisting(from.Claims.AddedSince(to.Claims), to.Rules)],
        };

    public static RuleSet Apply(RuleSet current, PolicyChanged e)
    {
        var rules = current.Rules.Except(e.Removed).Union(e.Added);
        var claims = current.Claims.Except(e.Released).Union(e.Claimed);
        return new(e.Term, e.Revision, rules) { Claims = DropClaims(claims, rules, current.Rules) };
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
            Claim =
            [
                .. change
                    .Add.Select(rule => new RuleClaim(project, rule).Text)
                    .Distinct()
                    .Where(c => !current.Claims.Contains(c)),
            ],
            Release = [.. dropped.Select(claim => claim.Text)],
        };
    }

    private static (TextSet Rules, TextSet Claims) GetResult(ChangePolicy change, RuleSet current)
    {
        var rules = (change.Prunes ? TextSet.Empty : current.Rules.Except(change.Remove)).Union(change.Add);
        var claims = DropClaims(current.Claims.Except(change.Release), rules, current.Rules);
        return (rules, claims.Union(KeepExisting(change.Claim, rules)));
    }

    private static Refusal? CheckSize(TextSet rules, TextSet claims, RuleSet current)
    {
        var length = rules.TotalLength + claims.TotalLength;
        var grows = rules.AddedSince(current.Rules).Any() || claims.AddedSince(current.Claims).Any();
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

    private static IEnumerable<string> KeepExisting(IEnumerable<string> claims, TextSet rules) =>
        claims.Where(claim => rules.Contains(RuleClaim.Parse(claim).Rule));

    /// <summary>Drops the claims of the rules that have been removed.</summary>
    private static TextSet DropClaims(TextSet claims, TextSet rules, TextSet previous)
    {
        var removed = previous.AddedSince(rules).ToHashSet().GetAlternateLookup<ReadOnlySpan<char>>();
        return removed.Set.Count == 0
            ? claims
            : claims.Except(claims.Where(claim => removed.Contains(RuleClaim.GetRule(claim))));
    }
}
