namespace IpvlanActors.Daemon.Health;

/// <summary>The forms of <c>doctor</c> that list a check's findings.</summary>
[Flags]
internal enum Runs : byte
{
    None = 0,

    /// <summary><c>ipvlanctl doctor</c>, which queries the daemon.</summary>
    InDoctor = 1,

    /// <summary><c>ipvland doctor</c>. Such a check cannot use <see cref="CheckContext.Daemon"/>.</summary>
    Offline = 2,

    Both = InDoctor | Offline,
}

/// <summary>A row of <see cref="HealthChecks.All"/>.</summary>
/// <param name="Name">The name and code of its findings. Several rows can have the same name.</param>
/// <param name="Group">
/// The group in which the monitor runs it, or null if only <c>doctor</c> does. A group's warnings and errors are health
/// conditions until it runs again. <c>status</c> lists them in the order of the groups' names.
/// </param>
internal sealed record HealthCheck(
    string Name,
    Runs Runs,
    Func<CheckContext, Task<IEnumerable<HealthCondition>>> Run,
    string? Group = null
)
{
    public HealthCheck(
        string name,
        Runs runs,
        Func<CheckContext, IEnumerable<HealthCondition>> run,
        string? group = null
    )
        : this(name, runs, context => Task.FromResult(run(context)), group) => IsSynchronous = true;

    public bool IsSynchronous { get; }

    /// <summary>The name of the checks that must end before this one starts, or null.</summary>
    public string? After { get; init; }
}

/// <summary>Creates findings. One without a name gets that of the <see cref="HealthCheck"/> that returns it.</summary>
internal static class CheckResult
{
    public static HealthCondition Passed(string text) => Passed("", text);

    public static HealthCondition Warning(string text, string advice) => Warning("", text, advice);

    public static HealthCondition Error(string text, string advice) => Error("", text, advice);

    public static HealthCondition Passed(string check, string text) => Create(HealthSeverity.Ok, check, text, "");

    public static HealthCondition Warning(string check, string text, string advice) =>
        Create(HealthSeverity.Warning, check, text, advice);

    public static HealthCondition Error(string check, string text, string advice) =>
        Create(HealthSeverity.Error, check, text, advice);

    /// <summary>The advice identifies the problem, because the text often includes a measurement.</summary>
    private static HealthCondition Create(HealthSeverity severity, string check, string text, string advice) =>
        new(check, severity, text, advice) { Check = check, Identity = advice.Length > 0 ? advice : text };
}
