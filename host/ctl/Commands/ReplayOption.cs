namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>--at</c> option of a listing, which shows the whole cluster at a past time.</summary>
internal sealed class ReplayOption(string items)
{
    public Option<string?> Option { get; } = TimeFlags.Create("--at", $"List the {items} of all hosts at a past time");

    public static void WriteGap(Session session, WhoisReportGap gap) =>
        session.WriteNote($"the result may be incomplete: {gap.Text}");

    public bool IsSet(Session session) => session.Get(Option) is not null;

    /// <returns>The API path of the replay, or null if the option was omitted.</returns>
    public string? GetPath(Session session) =>
        TimeFlags.Parse(session.Get(Option)) is { } at ? $"v1/history/state?at={TimeArgument.Format(at)}" : null;

    /// <summary>Names the replay's exact time, and what it lacks.</summary>
    public static void WriteNotes(Session session, byte[] body)
    {
        var listing = Session.Read(body, c => c.PastListing);
        session.WriteNote($"this is the state at {TimeFlags.Describe(listing.At)}");
        foreach (var gap in listing.Gaps)
            WriteGap(session, gap);
    }
}
