namespace IpvlanActors.Daemon.Http;

/// <summary>Reads query parameters that contain a time.</summary>
internal static class TimeParameter
{
    public static OperationParameter Describe(string name, string description) =>
        new(
            name,
            "query",
            $"{description} Accepts an RFC 3339 timestamp, a date, Unix seconds or a duration before now, such as "
                + "1h30m. The default time zone is UTC."
        );

    /// <returns>The time or an error message. Both are null if the parameter was omitted.</returns>
    public static (DateTimeOffset? Time, string? Error) Parse(string name, string? text, Node node)
    {
        if (text is null)
            return default;
        var (now, utc) = (node.Context.Clock.GetUtcNow(), TimeZoneInfo.Utc);
        var time = name == "since" ? TimeArgument.ParseStart(text, now, utc) : TimeArgument.Parse(text, now, utc);
        return (time, time is null ? $"{name}: {TimeArgument.FormatError(text)}." : null);
    }
}
