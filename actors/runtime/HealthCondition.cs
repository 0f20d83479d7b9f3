namespace IpvlanActors.Runtime;

public enum HealthSeverity
{
    /// <summary>Needs attention, but the node is still ready.</summary>
    Warning,

    /// <summary>Something does not work, or a safety check cannot run. The node is not ready.</summary>
    Error,
}

/// <summary>
/// A problem that an operator should know about. <see cref="Runtime.Health.NodeHealth"/> lists the current ones.
/// </summary>
/// <param name="Code">A stable identifier for scripts and alerts: see <see cref="Runtime.Health.HealthCodes"/>.</param>
/// <param name="Text">What is wrong.</param>
/// <param name="Advice">How to fix it, or empty if the text already includes the fix.</param>
public sealed record HealthCondition(string Code, HealthSeverity Severity, string Text, string Advice)
{
    /// <summary>The check under which <c>doctor</c> lists the condition.</summary>
    public string Check { get; init; } = "node";

    public bool IsError => Severity == HealthSeverity.Error;

    /// <summary>The severity as it appears in JSON and metrics.</summary>
    public string Level => IsError ? "error" : "warning";

    /// <summary>The text and the advice on one line.</summary>
    public string Message =>
        Advice.Length == 0 ? Text : $"{Text.TrimEnd('.')}{(char.IsUpper(Advice[0]) ? '.' : ';')} {Advice}";

    public static HealthCondition Error(string code, string text, string advice = "") =>
        new(code, HealthSeverity.Error, text, advice);

    public static HealthCondition Warning(string code, string text, string advice = "") =>
        new(code, HealthSeverity.Warning, text, advice);
}

/// <summary>Holds conditions that cannot be derived from other read models, such as a full disk. Thread-safe.</summary>
public sealed class ReportedConditions
{
    private readonly Latest<ImmutableSortedDictionary<string, ImmutableArray<HealthCondition>>> _bySource = new(
        ImmutableSortedDictionary.Create<string, ImmutableArray<HealthCondition>>(StringComparer.Ordinal)
    );

    public IEnumerable<HealthCondition> All => _bySource.Current.Values.SelectMany(c => c);

    public ImmutableArray<HealthCondition> Get(string source) => _bySource.Current.GetValueOrDefault(source, []);

    /// <summary>Replaces the conditions of one source. An empty list clears them.</summary>
    public void Set(string source, ImmutableArray<HealthCondition> conditions) =>
        _bySource.Update(all => conditions.IsEmpty ? all.Remove(source) : all.SetItem(source, conditions));
}
