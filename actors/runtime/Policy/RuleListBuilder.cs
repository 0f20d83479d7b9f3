using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Runtime.Policy;

/// <summary>Converts stored rules to the rows of their listing.</summary>
public static class RuleListBuilder
{
    /// <param name="notes">Finds the notes, or null to omit them.</param>
    public static IEnumerable<RuleDetail> Describe(IEnumerable<string> rules, RuleNotes? notes) =>
        from text in rules
        let rule = AllowRule.Parse(text)
        where rule is not null
        let found = notes?.Find(rule) ?? []
        select new RuleDetail(
            rule.From.Text,
            rule.Ports is null ? "" : rule.To.Text,
            rule.Ports?.ToString() ?? "",
            rule.Ports is null ? rule.To.Text : ""
        )
        {
            Rule = rule.Arguments,
            Note = string.Join("; ", found),
            Notes = found,
        };
}
