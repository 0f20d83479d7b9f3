using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal;

/// <summary>The progress of a long-running journal operation.</summary>
/// <param name="Step">The current step, such as "checking the file".</param>
/// <param name="Total">The total number of events, or 0 if unknown.</param>
public readonly record struct JournalProgress(string Step, long Done = 0, long Total = 0)
{
    private const int RowsPerReport = 1024;

    public override string ToString() =>
        Total == 0
            ? Step
            : FormattableString.Invariant($"{Step}: {Done:N0} of {Total:N0} events ({100 * Done / Total} %)");

    /// <summary>Passes through the rows of a whole file and reports progress periodically.</summary>
    internal static IEnumerable<JournalRow> Track(
        IEnumerable<JournalRow> rows,
        string path,
        string step,
        IProgress<JournalProgress>? progress
    ) => Track(rows, row => row.Ordering, progress is null ? 0 : SqliteJournalFile.MaxOrdering(path), step, progress);

    /// <param name="position">Returns a row's position out of <paramref name="total"/>.</param>
    internal static IEnumerable<JournalRow> Track(
        IEnumerable<JournalRow> rows,
        Func<JournalRow, long> position,
        long total,
        string step,
        IProgress<JournalProgress>? progress
    )
    {
        if (progress is null)
            return rows;
        progress.Report(new(step, 0, total));
        return rows.Select(
            (row, n) =>
            {
                if (n % RowsPerReport == RowsPerReport - 1)
                    // The journal may grow during the read.
                    progress.Report(new(step, Math.Min(position(row), total), total));
                return row;
            }
        );
    }
}
