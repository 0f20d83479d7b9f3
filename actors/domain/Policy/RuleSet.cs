namespace IpvlanActors.Domain.Policy;

/// <summary>The cluster's policy rules, in the form of <see cref="AllowRule.Text"/>.</summary>
/// <param name="Term">The term of the registry that made the last change.</param>
/// <param name="Revision">The number of changes so far.</param>
public sealed record RuleSet(long Term, long Revision, TextSet Rules)
{
    public const int MaxRules = 5_000;

    /// <summary>
    /// The maximum combined length of the rules and claims. An HTTP request of 1 MiB must hold all rules as JSON, and a
    /// cluster message of 2 MiB must hold two such sets.
    /// </summary>
    public const int MaxLength = 750_000;

    public static RuleSet Empty { get; } = new(0, 0, TextSet.Empty);

    /// <summary>The projects that list each rule, in the form of <see cref="RuleClaim.Text"/>.</summary>
    public TextSet Claims { get; init; } = TextSet.Empty;

    public static RuleSet Create(
        long term,
        long revision,
        IEnumerable<string> rules,
        IEnumerable<string>? claims = null
    ) => new(term, revision, TextSet.Empty.Union(rules)) { Claims = TextSet.Empty.Union(claims ?? []) };

    public IEnumerable<AllowRule> Parse() => Rules.Select(AllowRule.Parse).OfType<AllowRule>();

    public bool IsNewerThan(RuleSet other) => (Term, Revision).CompareTo((other.Term, other.Revision)) > 0;

    public bool Equals(RuleSet? other) =>
        other is not null
        && (Term, Revision) == (other.Term, other.Revision)
        && Rules.SetEquals(other.Rules)
        && Claims.SetEquals(other.Claims);

    public override int GetHashCode() => Revision.GetHashCode();
}
