namespace IpvlanActors.Journal.Inspection;

/// <summary>Records the periods that this host's clock has shown twice, in a file next to the journal.</summary>
public static class RepeatedTimes
{
    public static void Add(string journal, TimeRange period) =>
        File.AppendAllLines(GetPath(journal), [TimeArgument.Format(period)]);

    internal static bool Overlap(string journal, TimeRange range) =>
        File.Exists(GetPath(journal))
        && File.ReadLines(GetPath(journal))
            .Select(line => TimeArgument.ParsePeriod(line, default, TimeZoneInfo.Utc))
            .Any(line => line is { } period && !(period.Until < range.Since) && !(period.Since > range.Until));

    private static string GetPath(string journal) => $"{journal}.repeated-times";
}
