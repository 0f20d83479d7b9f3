namespace IpvlanActors.Journal.Inspection;

/// <summary>The events of one persistence ID, for the JSON output of <c>journal show</c>.</summary>
public sealed record JournalHistory(string PersistenceId, IReadOnlyList<JournalHistory.Entry> Events)
{
    /// <param name="Facts">A human-readable description of the event.</param>
    /// <param name="Event">The event, or null if this version cannot read it.</param>
    public sealed record Entry(
        long SequenceNr,
        DateTimeOffset At,
        string Name,
        string Facts,
        object? Event,
        string AskedBy
    );

    public static JournalHistory Create(string persistenceId, IEnumerable<JournalEntry> entries) =>
        new(
            persistenceId,
            [
                .. entries.Select(e => new Entry(
                    e.Row.SequenceNr,
                    e.At,
                    e.Row.Manifest,
                    JournalText.Describe(e),
                    e.Event,
                    e.Principal
                )),
            ]
        );
}
