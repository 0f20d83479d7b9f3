using System.Diagnostics.CodeAnalysis;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Services.Retention;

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

    /// <summary>Applies <c>ipvland.journal.keep</c> periodically. Returns immediately if it is not set.</summary>
    public static async Task Run(DaemonContext daemon, CancellationToken stoppingToken)
    {
        while (daemon.Settings.JournalKeep is { } keep && !stoppingToken.IsCancellationRequested)
        {
            try
            {
                var report = await daemon.Retention.Compact(keep, Stamp.Node, stoppingToken);
                daemon.Report(HealthCodes.JournalRetention, []);
                if (report.DeletedEvents > 0 && report.ReusableBytes >= report.BytesAfter / 4)
                {
                    daemon.Node.System.Log.Info(
                        "{Bytes} bytes of the journal are unused. To release them, stop ipvland and run "
                            + "'ipvlanctl journal compact' with --data and --keep",
                        report.ReusableBytes
                    );
                }
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                var failure = HealthCondition.Warning(
                    HealthCodes.JournalRetention,
                    $"journal compaction failed ({e.Message})",
                    "Fix the cause. Compaction is retried every hour."
                );
                daemon.Report(HealthCodes.JournalRetention, [failure]);
            }

            await Task.Delay(Interval, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async Task<CompactionReport> Compact(TimeSpan keep, string principal, CancellationToken cancellationToken)
    {
        await _running.WaitAsync(cancellationToken);
        try
        {
            using var database = SqliteDatabase.Open(path);
            var compactor = new JournalCompactor(database) { MaxRebuildBytes = MaxRebuildBytes };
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
}
