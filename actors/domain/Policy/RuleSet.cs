namespace IpvlanActors.Domain.Policy;

/// <summary>The cluster's policy rules, in the form of <see cref="AllowRule.Text"/>.</summary>
/// <param name="Term">The term of the registry that made the last change.</param>
/// <param name="Revision">The number of changes so far.</param>
public sealed record RuleSet(long Term, long Revision, ImmutableSortedSet<string> Rules)
{
    public const int MaxRules = 5_000;

    /// <summary>
    /// The maximum combined length of the rules and claims. An HTTP request of 1 MiB must hold all rules as JSON, and a
    /// cluster message of 2 MiB must hold two such sets.
    /// </summary>
    public const int MaxLength = 750_000;

    private static readonly ImmutableSortedSet<string> None = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public static RuleSet Empty { get; } = new(0, 0, None);

    /// <summary>The projects that list each rule, in the form of <see cref="RuleClaim.Text"/>.</summary>
    public ImmutableSortedSet<string> Claims { get; init; } = None;

    public static RuleSet Create(
        long term,
        long revision,
        IEnumerable<string> rules,
        IEnumerable<string>? claims = null
    ) => new(term, revision, None.Union(rules)) { Claims = None.Union(claims ?? []) };

    public IEnumerable<AllowRule> Parse() => Rules.Select(AllowRule.Parse).OfType<AllowRule>();

    public bool IsNewerThan(RuleSet other) => (Term, Revision).CompareTo((other.Term, other.Revision)) > 0;

    public bool Equals(RuleSet? other) =>
        other is not null
        && (Term, Revision) == (other.Term, other.Revision)
        && (ReferenceEquals(Rules, other.Rules) || Rules.SequenceEqual(other.Rules))
        && (ReferenceEquals(Claims, other.Claims) || Claims.SequenceEqual(other.Claims));

    public override int GetHashCode() => Revision.GetHashCode();
}
