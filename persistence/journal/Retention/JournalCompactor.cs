using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Retention;

/// <summary>The result of a compaction.</summary>
/// <param name="Cut">The event number after which the history is complete.</param>
/// <param name="ReusableBytes">Free space that remains inside the file.</param>
public sealed record CompactionReport(
    long DeletedEvents,
    long Cut,
    long BytesBefore,
    long BytesAfter,
    long ReusableBytes
);

/// <summary>
/// Deletes old history without changing any current state. Each step is one short transaction that leaves a valid
/// journal, so other writes can run between steps and an interruption needs no recovery. Run only one compaction of a
/// file at a time.
/// </summary>
public sealed class JournalCompactor(SqliteDatabase database)
{
    private const int RowsPerScan = 1000;

    /// <summary>The registry's steps are longer, because each rewrites its whole state.</summary>
    private const int RegistryStepFactor = 10;

    /// <summary>Whether to compact the registry's streams too.</summary>
    public bool IncludesRegistry { get; init; }

    /// <summary>The most data that may be copied while writes wait. See <see cref="SqliteSpace.Reclaim"/>.</summary>
    public long MaxRebuildBytes { get; init; } = long.MaxValue;

    public IProgress<JournalProgress>? Progress { get; init; }

    internal int RowsPerStep { get; init; } = 500;

    /// <param name="principal">The caller to record in the journal.</param>
    /// <exception cref="InvalidDataException">The journal is damaged. History from that point on is kept.</exception>
    /// <exception cref="UnreadableEventException">A baseline or a host event cannot be read.</exception>
    public async Task<CompactionReport> Run(
        TimeSpan keep,
        DateTimeOffset now,
        string principal,
        CancellationToken cancellationToken
    )
    {
        var before = await SqliteSpace.Measure(database);
        var cut = (await database.ReadCut())?.Ordering ?? 0;
        var target = await FindTarget(cut, now - keep, now, cancellationToken);
        var deleted = 0L;
        if (cut < target)
        {
            var (host, bootPosition) = await ReadHost();
            var planner = new CompactionPlanner(database, bootPosition);
            var marker = await CreateMarker(new(new(now, host) { Asker = principal }, now - keep));
            while (cut < target)
            {
                var rows = await database.ReadAfter(cut, RowsPerStep);
                var step = await planner.Plan(rows.FindAll(r => r.Ordering <= target));
                deleted += await database.Compact(step with { Marker = marker }, cancellationToken);
                (cut, marker) = (step.Cut, null);
                Progress?.Report(new("compacting", cut, target));
            }
        }

        if (IncludesRegistry)
        {
            deleted += await new RegistryCompactor(database, RegistryStepFactor * RowsPerStep).Run(
                cut,
                ticks => ticks > (now - keep).UtcTicks && ticks <= now.UtcTicks,
                Progress,
                cancellationToken
            );
        }

        Progress?.Report(new("releasing disk space"));
        var after = await SqliteSpace.Reclaim(database, MaxRebuildBytes, cancellationToken);
        return new(deleted, cut, before.Bytes, after.Bytes, after.FreeBytes);
    }

    /// <summary>
    /// Finds the last expired, compactable row before the first recent one. A row dated in the future expires with the
    /// rows after it, so that a clock that was once wrong does not block retention.
    /// </summary>
    private async Task<long> FindTarget(
        long cut,
        DateTimeOffset expiry,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        var (target, position, end) = (cut, cut, await database.MaxOrdering());
        while (position < end && await database.ReadAfter(position, RowsPerScan) is [_, ..] rows)
        {
            cancellationToken.ThrowIfCancellationRequested();
            foreach (var row in rows.Where(r => r.Timestamp <= now.UtcTicks))
            {
                if (row.Timestamp > expiry.UtcTicks)
                    return target;
                if (
                    CompactionPlanner.IsCompactable(row)
                    || (IncludesRegistry && RegistryStreams.Contains(row.PersistenceId))
                )
                {
                    target = row.Ordering;
                }
            }

            position = rows[^1].Ordering;
            Progress?.Report(new("reading", position, end));
        }

        return target;
    }

    private async Task<(HostId Host, long BootPosition)> ReadHost()
    {
        var (host, bootId, position) = (default(HostId), "", 0L);
        foreach (var row in await database.ReadStream(PersistenceIds.Host, 0, int.MaxValue))
        {
            if (JournalReader.Decode(row) is HostStarted started && started.BootId != bootId)
                (host, bootId, position) = (started.Stamp.Host, started.BootId, row.Ordering);
        }

        return (host, position);
    }

    private async Task<JournalRow> CreateMarker(JournalCompacted @event) =>
        new(
            Ordering: 0,
            PersistenceIds.Compactions,
            await database.LastSequenceNr(PersistenceIds.Compactions) + 1,
            @event.Stamp.At.UtcTicks,
            JournalEvents.Manifest(@event),
            JournalSerializer.Id,
            JournalEvents.Write(@event)
        );
}
