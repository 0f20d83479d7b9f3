using System.Diagnostics.CodeAnalysis;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Runs the requested and scheduled compactions of a running node, one at a time.</summary>
[SuppressMessage(
    "Design",
    "CA1001:Types that own disposable fields should be disposable",
    Justification = "The semaphore's wait handle is never created"
)]
internal sealed class JournalRetention(Node node, string path)
{
    /// <summary>A rebuild writes the data three times and blocks other writes, which time out after 30 s.</summary>
    private const long MaxRebuildBytes = 128 * 1024 * 1024;

    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private readonly SemaphoreSlim _running = new(1);

    /// <summary>
    /// Whether the registry uses PostgreSQL. Its earlier events in this file then stay as they are, so that an export
    /// from the database can extend them.
    /// </summary>
    public bool IsRegistryShared { get; init; }

    /// <summary>Returns the job that applies <c>ipvland.journal.keep</c> periodically.</summary>
    public Job CreateJob(TimeSpan keep) =>
        new(HealthCodes.JournalRetention, stop => Apply(keep, stop))
        {
            Interval = Interval,
            RetryDelay = Interval,
            DescribeFailure = e =>
                HealthCondition.Warning(
                    HealthCodes.JournalRetention,
                    $"journal compaction failed ({e.Message})",
                    "Fix the cause. Compaction is retried every hour."
                ),
        };

    public async Task<CompactionReport> Compact(TimeSpan keep, string principal, CancellationToken cancellationToken)
    {
        await _running.WaitAsync(cancellationToken);
        try
        {
            using var database = SqliteDatabase.Open(path);
            var compactor = new JournalCompactor(database)
            {
                MaxRebuildBytes = MaxRebuildBytes,
                IncludesRegistry = !IsRegistryShared,
            };
            var report = await compactor.Run(keep, node.Context.Clock.GetUtcNow(), principal, cancellationToken);
            if (report.DeletedEvents > 0)
            {
                node.System.Log.Info(
                    "compacted the journal up to event {Cut}: {Events} events deleted, {Bytes} bytes remain",
                    report.Cut,
                    report.DeletedEvents,
                    report.BytesAfter
                );
            }

            return report;
        }
        finally
        {
            _running.Release();
        }
    }

    private async Task Apply(TimeSpan keep, CancellationToken stop)
    {
        var report = await Compact(keep, Stamp.Node, stop);
        if (report.DeletedEvents > 0 && report.ReusableBytes >= report.BytesAfter / 4)
        {
            node.System.Log.Info(
                "{Bytes} bytes of the journal are unused. To release them, stop ipvland and run "
                    + "'ipvlanctl journal compact' with --data and --keep",
                report.ReusableBytes
            );
        }
    }
}
