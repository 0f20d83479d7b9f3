using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal;

/// <summary>The progress of a long-running journal operation.</summary>
/// <param name="What">The current step, such as "checking the file".</param>
/// <param name="Total">The total number of events, or 0 if unknown.</param>
public readonly record struct JournalProgress(string What, long Done = 0, long Total = 0)
{
    private const int Every = 1024;

    public override string ToString() =>
        Total == 0
            ? What
            : FormattableString.Invariant($"{What}: {Done:N0} of {Total:N0} events ({100 * Done / Total} %)");

    /// <summary>Passes through the rows of a whole file and reports progress periodically.</summary>
    internal static IEnumerable<JournalRow> Tell(
        IEnumerable<JournalRow> rows,
        string path,
        string what,
        IProgress<JournalProgress>? to
    ) => Tell(rows, row => row.Ordering, to is null ? 0 : SqliteJournalFile.MaxOrdering(path), what, to);

    /// <param name="place">Returns a row's position out of <paramref name="total"/>.</param>
    internal static IEnumerable<JournalRow> Tell(
        IEnumerable<JournalRow> rows,
        Func<JournalRow, long> place,
        long total,
        string what,
        IProgress<JournalProgress>? to
    )
    {
        if (to is null)
            return rows;
        to.Report(new(what, 0, total));
        return rows.Select(
            (row, n) =>
            {
                if (n % Every == Every - 1)
                    to.Report(new(what, Math.Min(place(row), total), total)); // the journal may grow during the read
                return row;
            }
        );
    }
}
