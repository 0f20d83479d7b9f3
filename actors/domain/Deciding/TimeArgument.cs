using System.Globalization;
using System.Text.RegularExpressions;

namespace IpvlanActors.Domain.Deciding;

/// <summary>Parses a point in time in the forms of <c>docker events --since</c>, and as people type it.</summary>
public static partial class TimeArgument
{
    private const string Number = @"(?:[0-9]{1,12}(?:\.[0-9]{1,9})?)";

    /// <summary>Returns the error message for text that <see cref="Parse"/> rejects.</summary>
    public static string FormatError(string text) =>
        $"invalid time '{text}'. Use a timestamp (2026-03-01T14:30:00Z), a date (2026-03-01), a time of "
        + "today (14:30), Unix seconds (1772375400), or a duration before now (90s, 1h30m, 7d)";

    /// <summary>Parses an RFC 3339 timestamp or its leading part, Unix seconds, or a duration before now.</summary>
    /// <param name="zone">The time zone of a timestamp that has no offset.</param>
    /// <param name="toEnd">Whether a date, an hour or a minute means its last millisecond.</param>
    /// <returns>The time in UTC, or null if the text is invalid or out of range.</returns>
    public static DateTimeOffset? Parse(string text, DateTimeOffset now, TimeZoneInfo zone, bool toEnd = false)
    {
        try
        {
            text = Normalize(text, TimeZoneInfo.ConvertTime(now, zone).Date);
            if (UnixSeconds().IsMatch(text))
                return DateTimeOffset.UnixEpoch.AddTicks(ToTicks(text, "s"));
            if (Duration().Match(text) is { Success: true } duration)
                return now.ToUniversalTime().AddTicks(text[0] == '-' ? SumTicks(duration) : -SumTicks(duration));
            return Timestamp().Match(text) is { Success: true } timestamp ? ToTime(timestamp, zone, toEnd) : null;
        }
        catch (Exception e) when (e is ArgumentException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>Parses the start of a range. It may also be a small Unix time, which asks for everything.</summary>
    public static DateTimeOffset? ParseStart(string text, DateTimeOffset now, TimeZoneInfo zone) =>
        Parse(text, now, zone)
        ?? (SmallUnixSeconds().IsMatch(text) ? DateTimeOffset.UnixEpoch.AddTicks(ToTicks(text, "s")) : null);

    /// <summary>
    /// Parses a time, or two of them as <c>START/END</c>. A date, an hour or a minute stands for all of it.
    /// </summary>
    /// <returns>The period, or null if the text is invalid or ends before it starts.</returns>
    public static TimeRange? ParsePeriod(string text, DateTimeOffset now, TimeZoneInfo zone) =>
        text.Split('/') is { Length: 1 or 2 } parts
        && Parse(parts[0], now, zone) is { } start
        && Parse(parts[^1], now, zone, toEnd: true) is { } end
        && start <= end
            ? new(start, end)
            : null;

    /// <summary>Returns the error message for text that <see cref="ParsePeriod"/> rejects.</summary>
    public static string FormatPeriodError(string text) =>
        text.Split('/') is { Length: 2 } parts
        && parts.All(part => Parse(part, DateTimeOffset.UnixEpoch, TimeZoneInfo.Utc) is not null)
            ? $"the period '{text}' ends before it starts. Write the earlier time first, as in 2h/90m"
            : $"{FormatError(text)}. Write a period as START/END, such as 2h/90m";

    /// <summary>Formats a period so that <see cref="ParsePeriod"/> reads it back exactly.</summary>
    public static string Format(TimeRange period) =>
        period.Since == period.Until
            ? Format(period.Since!.Value)
            : $"{Format(period.Since!.Value)}/{Format(period.Until!.Value)}";

    /// <summary>Formats a time so that <see cref="Parse"/> reads it back exactly.</summary>
    public static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture);

    /// <summary>Rewrites other spellings as a timestamp or a duration.</summary>
    private static string Normalize(string text, DateTime today)
    {
        if (TimeOfDay().Match(text) is { Success: true } clock)
        {
            var day = today.AddDays(clock.Groups["yesterday"].Success ? -1 : 0);
            return string.Create(CultureInfo.InvariantCulture, $"{day:yyyy-MM-dd}T{clock.Groups["time"]}");
        }

        if (Compact().Match(text) is { Success: true } digits)
            return digits.Result("${y}-${mo}-${d}T${h}:${mi}:${s}").TrimEnd(':', 'T') + digits.Groups["zone"];
        if (Words().Match(text) is { Success: true } words)
            return $"{words.Groups["value"]}{words.Groups["unit"].Value[0]}";
        return text == "now" ? "0s" : text;
    }

    private static long SumTicks(Match duration) =>
        duration
            .Groups["value"]
            .Captures.Zip(duration.Groups["unit"].Captures, (value, unit) => ToTicks(value.Value, unit.Value))
            .Sum();

    private static long ToTicks(string value, string unit) =>
        (long)(
            decimal.Parse(value, CultureInfo.InvariantCulture)
            * unit switch
            {
                "ns" => 0.01m,
                "us" => TimeSpan.TicksPerMicrosecond,
                "ms" => TimeSpan.TicksPerMillisecond,
                "s" => TimeSpan.TicksPerSecond,
                "m" => TimeSpan.TicksPerMinute,
                "h" => TimeSpan.TicksPerHour,
                "w" => 7 * TimeSpan.TicksPerDay,
                _ => TimeSpan.TicksPerDay,
            }
        );

    private static DateTimeOffset ToTime(Match match, TimeZoneInfo zone, bool toEnd)
    {
        var local = new DateTime(Get("y"), Get("mo"), Get("d"), Get("h"), Get("mi"), Get("s")).AddTicks(
            ToTicks("0" + match.Groups["fraction"].Value, "s")
        );
        if (toEnd && !match.Groups["s"].Success)
        {
            var next =
                match.Groups["mi"].Success ? local.AddMinutes(1)
                : match.Groups["h"].Success ? local.AddHours(1)
                : local.AddDays(1);
            local = next.AddMilliseconds(-1);
        }

        var offset = match.Groups["zone"].Value switch
        {
            "" when match.Groups["h"].Success && zone.IsAmbiguousTime(local) => throw new ArgumentException(
                "The time occurs twice."
            ),
            "" => zone.GetUtcOffset(local),
            ['-', ..] => -new TimeSpan(Get("zh"), Get("zm"), 0),
            _ => new TimeSpan(Get("zh"), Get("zm"), 0),
        };
        return new DateTimeOffset(local, offset).ToUniversalTime();

        int Get(string group) =>
            match.Groups[group].Success ? int.Parse(match.Groups[group].ValueSpan, CultureInfo.InvariantCulture) : 0;
    }

    /// <summary>A smaller number is a year, a date or a duration without its unit. Zero is Docker's "ever".</summary>
    [GeneratedRegex(@"^(?:0|[1-9][0-9]{8,11})(?:\.[0-9]{1,9})?\z")]
    private static partial Regex UnixSeconds();

    [GeneratedRegex(@"^[0-9]{1,9}(?:\.[0-9]{1,9})?\z")]
    private static partial Regex SmallUnixSeconds();

    [GeneratedRegex($@"^-?(?:(?<value>{Number})(?<unit>ns|us|ms|s|m|h|d|w))+(?: ago)?\z")]
    private static partial Regex Duration();

    [GeneratedRegex($@"^(?<value>{Number}) ?(?<unit>sec|second|min|minute|hour|day|week)s?(?: ago)?\z")]
    private static partial Regex Words();

    [GeneratedRegex(@"^(?:today |(?<yesterday>yesterday ))?(?<time>[0-9]{1,2}:[0-9]{2}.*)\z")]
    private static partial Regex TimeOfDay();

    [GeneratedRegex(
        "^(?<y>20[0-9]{2})(?<mo>[0-9]{2})(?<d>[0-9]{2})"
            + @"(?:[T-]?(?<h>[0-9]{2})(?<mi>[0-9]{2})(?<s>[0-9]{2})?)?(?<zone>Z)?\z"
    )]
    private static partial Regex Compact();

    [GeneratedRegex(
        "^(?<y>[0-9]{4})-(?<mo>[0-9]{1,2})-(?<d>[0-9]{1,2})"
            + @"(?:[Tt ](?<h>[0-9]{1,2})(?::(?<mi>[0-9]{2})(?::(?<s>[0-9]{2})(?<fraction>\.[0-9]{1,9})?)?)?)?"
            + @"(?: ?(?<zone>[Zz]|UTC|[+-](?<zh>[0-9]{2}):?(?<zm>[0-5][0-9])))?\z"
    )]
    private static partial Regex Timestamp();
}
