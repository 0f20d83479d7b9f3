using System.Globalization;

namespace IpvlanActors.Ctl.Line;

/// <summary>Builds options that take a time. As in Docker, they use the caller's clock and time zone.</summary>
internal static class TimeFlags
{
    public static Option<string?> Create(string name, string description, bool isStart = false)
    {
        var option = Flags.One(name, "TIME", $"{description}: a timestamp, a date, or a duration ago such as 1h30m");
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && Parse(t.Value, isStart) is null))
                result.AddError($"{name}: {TimeArgument.FormatError(token.Value)}");
        });
        return option;
    }

    /// <summary>Creates an option for which a date, an hour or a minute means all of it.</summary>
    public static Option<string?> CreatePeriod(string name, string description)
    {
        var option = Flags.One(
            name,
            "TIME",
            $"{description}: a timestamp, a duration ago such as 1h30m, a whole date, hour or minute, or START/END"
        );
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && ParsePeriod(t.Value) is null))
                result.AddError($"{name}: {TimeArgument.FormatPeriodError(token.Value)}");
        });
        return option;
    }

    /// <returns>The period, or null if the option was omitted or is invalid.</returns>
    public static TimeRange? ParsePeriod(string? text) =>
        text is null ? null : TimeArgument.ParsePeriod(text, DateTimeOffset.UtcNow, TimeZoneInfo.Local);

    /// <returns>The time, or null if the option was omitted or is invalid.</returns>
    public static DateTimeOffset? Parse(string? text, bool isStart = false) =>
        text is null ? null
        : isStart ? TimeArgument.ParseStart(text, DateTimeOffset.UtcNow, TimeZoneInfo.Local)
        : TimeArgument.Parse(text, DateTimeOffset.UtcNow, TimeZoneInfo.Local);

    /// <summary>Formats a time in the caller's zone, so that a mistyped one is noticed.</summary>
    public static string Describe(DateTimeOffset time) =>
        time.ToLocalTime().ToString("yyyy-MM-dd HH:mm:ss.FFF zzz", CultureInfo.InvariantCulture);

    /// <summary>Writes a note with the resolved ends of a range, unless it has none.</summary>
    public static void WriteNote(Session session, TimeRange range)
    {
        var (since, until) = (range.Since is { } s ? Describe(s) : null, range.Until is { } u ? Describe(u) : null);
        if (range.IsBounded)
        {
            session.WriteNote(
                since == until
                    ? $"searching at {since}"
                    : $"searching from {since ?? "the start"} until {until ?? "the end"}"
            );
        }
    }

    /// <summary>Formats a query parameter with its leading separator, or returns an empty string for null.</summary>
    public static string ToParameter(string name, DateTimeOffset? time) =>
        time is { } value ? $"&{name}={TimeArgument.Format(value)}" : "";
}
