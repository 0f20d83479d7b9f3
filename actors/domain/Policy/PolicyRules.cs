using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Policy;

/// <summary>Decides and applies changes to the cluster's policy rules.</summary>
public static class PolicyRules
{
    public static Decision<RegistryEvent> Decide(ChangePolicy command, RegistryState state)
    {
        var current = state.Policy;
        var next = (command.Prunes ? RuleSet.Empty.Rules : current.Rules.Except(command.Remove)).Union(command.Add);
        var claims = KeepExisting(current.Claims.Except(command.Release).Union(command.Claim), next);
        if (next.SetEquals(current.Rules) && claims.SetEquals(current.Claims))
            return Outcome.Accept<RegistryEvent>();
        var length = next.Concat(claims).Sum(text => text.Length);
        var grows = !next.IsSubsetOf(current.Rules) || !claims.IsSubsetOf(current.Claims);
        if ((next.Count > RuleSet.MaxRules || length > RuleSet.MaxLength) && grows)
        {
            return Outcome.Refuse<RegistryEvent>(
                RefusalCodes.RuleInvalid,
                $"the policy would have {next.Count} rules with {length} characters, but the limits are "
                    + $"{RuleSet.MaxRules} and {RuleSet.MaxLength}. Combine rules with labels, prefixes or port ranges."
            );
        }

        return Outcome.Accept<RegistryEvent>(
            Describe(command.Stamp, current, Revise(state, next) with { Claims = claims })
        );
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

    private static ImmutableSortedSet<string> KeepExisting(
        ImmutableSortedSet<string> claims,
        ImmutableSortedSet<string> rules
    ) => claims.Except(claims.Where(claim => !rules.Contains(RuleClaim.Parse(claim).Rule)));
}
