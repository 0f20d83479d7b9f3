using System.Globalization;
using IpvlanActors.Domain.Deciding;
using Xunit;

namespace IpvlanActors.Tests.Unit.Deciding;

public class TimeArgumentTests
{
    private static readonly DateTimeOffset Now = new(2026, 3, 10, 12, 0, 0, TimeSpan.Zero);
    private static readonly TimeZoneInfo Zone = TimeZoneInfo.CreateCustomTimeZone("+2", TimeSpan.FromHours(2), "", "");

    [Theory]
    [InlineData("2026-03-01T14:30:05Z", "2026-03-01T14:30:05Z")]
    [InlineData("2026-03-01T14:30:05.123456789-05:30", "2026-03-01T20:00:05.1234567Z")]
    [InlineData("2026-03-01 14:30:05.500Z", "2026-03-01T14:30:05.5Z")]
    [InlineData("2026-03-01T14:30", "2026-03-01T12:30:00Z")]
    [InlineData("2026-03-01T14", "2026-03-01T12:00:00Z")]
    [InlineData("2026-03-01", "2026-02-28T22:00:00Z")]
    [InlineData("2026-03-01Z", "2026-03-01T00:00:00Z")]
    [InlineData("2026-03-01+01:00", "2026-02-28T23:00:00Z")]
    [InlineData("0", "1970-01-01T00:00:00Z")]
    [InlineData("1800000000.25", "2027-01-15T08:00:00.25Z")]
    [InlineData("1h30m", "2026-03-10T10:30:00Z")]
    [InlineData("1.5s250ms", "2026-03-10T11:59:58.25Z")]
    [InlineData("7d", "2026-03-03T12:00:00Z")]
    [InlineData("-10m", "2026-03-10T12:10:00Z")]
    [InlineData("20260301", "2026-02-28T22:00:00Z")]
    [InlineData("202603011430", "2026-03-01T12:30:00Z")]
    [InlineData("20260301T143005Z", "2026-03-01T14:30:05Z")]
    [InlineData("2026-3-1 9:05 +0100", "2026-03-01T08:05:00Z")]
    [InlineData("2026-03-01 14:30:05 UTC", "2026-03-01T14:30:05Z")]
    [InlineData("9:30", "2026-03-10T07:30:00Z")]
    [InlineData("yesterday 23:00", "2026-03-09T21:00:00Z")]
    [InlineData("2 hours ago", "2026-03-10T10:00:00Z")]
    [InlineData("30min", "2026-03-10T11:30:00Z")]
    [InlineData("1w ago", "2026-03-03T12:00:00Z")]
    [InlineData("now", "2026-03-10T12:00:00Z")]
    public void Timestamps_dates_and_durations_are_converted_to_UTC(string text, string expected)
    {
        var time = TimeArgument.Parse(text, Now, Zone);
        Assert.Equal(DateTimeOffset.Parse(expected, CultureInfo.InvariantCulture), time);
        Assert.Equal(expected, TimeArgument.Format(time!.Value));
    }

    [Theory]
    [InlineData("1", "1970-01-01T00:00:01Z")]
    [InlineData("86400.5", "1970-01-02T00:00:00.5Z")]
    [InlineData("20260301Z", "2026-03-01T00:00:00Z")]
    public void Start_of_a_range_may_be_any_Unix_time(string text, string expected) =>
        Assert.Equal(expected, TimeArgument.Format(TimeArgument.ParseStart(text, Now, Zone)!.Value));

    [Theory]
    [InlineData("")]
    [InlineData("yesterday")]
    [InlineData("10 m")]
    [InlineData("30")]
    [InlineData("2026")]
    [InlineData("0930")]
    [InlineData("01032026")]
    [InlineData("20261301")]
    [InlineData("1h30")]
    [InlineData("5m\n")]
    [InlineData("2026-02-30")]
    [InlineData("2026-03-01T25:00")]
    [InlineData("2026-03-01T10:00+15:00")]
    [InlineData("0001-01-01")]
    [InlineData("999999999999")]
    [InlineData("999999999999d")]
    public void Malformed_and_out_of_range_times_are_rejected(string text) =>
        Assert.Null(TimeArgument.Parse(text, Now, Zone));
}
