namespace IpvlanActors.Domain.Policy;

/// <summary>Records that a project's file lists a rule, so that pruning it spares the rules of other files.</summary>
public readonly record struct RuleClaim(string Project, string Rule)
{
    /// <summary>The stored form, such as <c>shop shop/web shop/db 5432/tcp</c>. It must never change.</summary>
    public string Text => $"{Project} {Rule}";

    public static RuleClaim Parse(string text) =>
        text.Split(' ', 2) is [var project, var rule] ? new(project, rule) : new("", "");

    internal static ReadOnlySpan<char> GetRule(string text) =>
        text.AsSpan(text.IndexOf(' ', StringComparison.Ordinal) + 1);
}
