using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Retention;

/// <summary>
/// Replaces the expired events of the registry and its networks with baselines. Each voter compacts its own file.
/// Sequence numbers do not change, so the voters need not agree on how far.
/// </summary>
internal sealed class RegistryCompactor(SqliteDatabase database, int rowsPerStep)
{
    private readonly SqliteStreams _streams = new(database, RegistryStreams.All);

    /// <param name="cut">The position up to which the host's followers expect missing events.</param>
    /// <param name="isRecent">Returns whether a row's timestamp is within the retention period.</param>
    /// <returns>The number of deleted events.</returns>
    public async Task<long> Run(
        long cut,
        Func<long, bool> isRecent,
        IProgress<JournalProgress>? progress,
        CancellationToken cancellationToken
    )
    {
        // The newest event is kept, because it is the cursor of every subscriber that is up to date.
        var end = Math.Min(cut, await _streams.Read(view => view.ReadLast()?.Ordering - 1) ?? 0);
        var deleted = 0L;
        while (await _streams.Read(Plan) is (> 0 and var position, var baselines))
        {
            deleted += await _streams.Compact(position, baselines);
            progress?.Report(new("compacting the registry", position, end));
        }

        return deleted;

        (long, List<JournalRow>) Plan(StreamView view)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var rows = view.Scan(view.ReadMarks().Compacted)
                .TakeWhile(row => row.Ordering <= end && !isRecent(row.Timestamp))
                .Take(rowsPerStep)
                .ToList();
            var baselines = rows.GroupBy(row => row.PersistenceId, (_, stream) => stream.Last())
                .Where(last => last.SequenceNr > 1)
                .Select(last =>
                    RegistryStreams.IsRemoval(last.Manifest)
                        ? view.Find(last.PersistenceId, last.SequenceNr)!
                        : RegistryStreams.Fold(view, last, snapshot: null, cancellationToken)
                );
            return (rows.LastOrDefault().Ordering, [.. baselines]);
        }
    }
}
