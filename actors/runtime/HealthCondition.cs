namespace IpvlanActors.Runtime;

public enum HealthSeverity
{
    /// <summary>A check passed. Only <c>doctor</c> lists such results.</summary>
    Ok,

    /// <summary>Needs attention, but the node is still ready.</summary>
    Warning,

    /// <summary>Something does not work, or a safety check cannot run. The node is not ready.</summary>
    Error,
}

/// <summary>
/// The result of a check, usually a problem that an operator should know about.
/// <see cref="Runtime.Health.NodeHealth"/> lists the current problems.
/// </summary>
/// <param name="Code">A stable identifier for scripts and alerts: see <see cref="Runtime.Health.HealthCodes"/>.</param>
/// <param name="Text">What is wrong.</param>
/// <param name="Advice">How to fix it, or empty if the text already includes the fix.</param>
public sealed record HealthCondition(string Code, HealthSeverity Severity, string Text, string Advice)
{
    /// <summary>The check under which <c>doctor</c> lists the condition.</summary>
    public string Check { get; init; } = "node";

    /// <summary>
    /// Tells a new problem from one that has been logged. Set it if the text includes a measurement, such as the free
    /// disk space.
    /// </summary>
    public string Identity
    {
        get => field ?? Text;
        init;
    }

    public bool IsError => Severity == HealthSeverity.Error;

    /// <summary>The severity as it appears in JSON and metrics.</summary>
    public string Level =>
        Severity switch
        {
            HealthSeverity.Ok => "ok",
            HealthSeverity.Warning => "warning",
            _ => "error",
        };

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
    private readonly Lock _lock = new();
    private readonly Latest<ImmutableSortedDictionary<string, ImmutableArray<HealthCondition>>> _bySource = new(
        ImmutableSortedDictionary.Create<string, ImmutableArray<HealthCondition>>(StringComparer.Ordinal)
    );

    public ILoggingAdapter Log { get; set; } = NoLogger.Instance;

    public IEnumerable<HealthCondition> All => _bySource.Current.Values.SelectMany(c => c);

    public Task NextChange => _bySource.NextChange;

    public ImmutableArray<HealthCondition> Get(string source) => _bySource.Current.GetValueOrDefault(source, []);

    /// <summary>
    /// Replaces the conditions of one source. Logs each new one at its severity, and each one that was resolved.
    /// </summary>
    public void Set(string source, ImmutableArray<HealthCondition> conditions)
    {
        lock (_lock)
        {
            var previous = Get(source);
            if (previous.SequenceEqual(conditions))
                return;
            var all = _bySource.Current;
            _bySource.Current = conditions.IsEmpty ? all.Remove(source) : all.SetItem(source, conditions);
            foreach (var resolved in Subtract(previous, conditions))
                Log.Info("resolved: {Text}", resolved.Text);
            foreach (var added in Subtract(conditions, previous))
                Log.Log(added.IsError ? LogLevel.ErrorLevel : LogLevel.WarningLevel, null, "{Text}", added.Message);
        }
    }

    private static IEnumerable<HealthCondition> Subtract(
        ImmutableArray<HealthCondition> all,
        ImmutableArray<HealthCondition> known
    )
    {
        var identities = known.Select(c => (c.Severity, c.Identity)).ToHashSet();
        return all.Where(c => !identities.Contains((c.Severity, c.Identity)));
    }
}
