namespace IpvlanActors.Journal.Inspection;

/// <summary>The events caused by callers whose name contains a search text, in journal order.</summary>
/// <param name="By">The text searched for in caller names.</param>
public sealed record JournalChanges(string By, IReadOnlyList<JournalChanges.Change> Events)
{
    /// <param name="Facts">A human-readable description of the event.</param>
    public sealed record Change(
        string PersistenceId,
        long SequenceNr,
        DateTimeOffset At,
        string Name,
        string Facts,
        string AskedBy
    );

    /// <param name="by">A name, or a part of it: <c>ops</c> finds <c>token ops</c>.</param>
    public static JournalChanges Load(string path, string by) =>
        new(
            by,
            [
                .. JournalReader
                    .Read(path)
                    .Where(e => e.Principal.Contains(by, StringComparison.OrdinalIgnoreCase))
                    .Select(e => new Change(
                        e.Row.PersistenceId,
                        e.Row.SequenceNr,
                        e.At,
                        e.Row.Manifest,
                        JournalText.Describe(e),
                        e.Principal
                    )),
            ]
        );
}
