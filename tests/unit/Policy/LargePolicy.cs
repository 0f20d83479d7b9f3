using IpvlanActors.Domain.Policy;
using IpvlanActors.Tests.Policy.Model;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>A policy at both limits: the number of rules and their combined length.</summary>
internal static class LargePolicy
{
    public static IReadOnlyList<TypedRule> Rules { get; } = [.. Enumerable.Range(0, RuleSet.MaxRules).Select(Create)];

    private static TypedRule Create(int number)
    {
        var rule = new TypedRule(
            $"payments-production/app.kubernetes.io/name=checkout-api-{number}",
            "databases-production/app.kubernetes.io/name=postgres-primary",
            "5432/tcp"
        );
        return rule with { To = rule.To + new string('x', (RuleSet.MaxLength / RuleSet.MaxRules) - $"{rule}".Length) };
    }
}
