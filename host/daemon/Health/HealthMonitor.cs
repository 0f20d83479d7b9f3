using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Health;

/// <summary>Periodically runs the health checks of the disk, the journal, the database and the machine.</summary>
internal static class HealthMonitor
{
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromSeconds(5);

    /// <summary>While nothing is wrong and nothing changes, the more expensive checks run once a minute.</summary>
    private const int IntervalsPerFullCheck = 12;

    public static async Task Run(DaemonContext facts, CancellationToken stoppingToken, TimeSpan? interval = null)
    {
        var models = facts.Node.Context.ReadModels;
        using var journal = SqliteDatabase.Open(facts.Settings.JournalPath);
        journal.Written += OnWritten;
        object[] previous = [];
        for (var tick = 0L; !stoppingToken.IsCancellationRequested; tick++)
        {
            var isFull = tick % IntervalsPerFullCheck == 0;
            object[] inputs = [facts.Settings, models.Kernel.Current, models.View.Current.Networks];
            HealthChecks.RefreshDisk(facts);
            if (isFull || !inputs.SequenceEqual(previous, ReferenceEqualityComparer.Instance))
                HealthChecks.RefreshMachine(facts);
            previous = inputs;
            await journal
                .ProbeAfterFailure()
                .WaitAsync(stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            ReportJournal(models, journal);
            if (isFull || IsDatabaseSuspect(models))
                await CheckDatabase(facts, stoppingToken);
            await Task.Delay(interval ?? DefaultInterval, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        journal.Written -= OnWritten;

        void OnWritten()
        {
            if (journal.WriteFailure is not null)
                ReportJournal(models, journal);
        }
    }

    private static bool IsDatabaseSuspect(ReadModels models) =>
        models.Registration.Current is { IsPending: true } or { IsRegistryAvailable: false }
        || !models.Reported.Get(HealthCodes.Database).IsEmpty;

    private static async Task CheckDatabase(DaemonContext facts, CancellationToken stoppingToken)
    {
        try
        {
            await HealthChecks.RefreshDatabase(facts).WaitAsync(stoppingToken);
        }
        catch (Exception e)
        {
            if (!stoppingToken.IsCancellationRequested)
                facts.Report(HealthCodes.Database, [HealthChecks.CreateFailureCondition(HealthCodes.Database, e)]);
        }
    }

    private static void ReportJournal(ReadModels models, SqliteDatabase journal) =>
        models.Reported.Set(
            HealthCodes.JournalUnwritable,
            journal.WriteFailure is { } cause ? [CreateUnwritableCondition(journal.Path, cause)] : []
        );

    private static HealthCondition CreateUnwritableCondition(string path, string cause) =>
        HealthCondition.Error(
            HealthCodes.JournalUnwritable,
            $"the journal {path} cannot be written ({cause}), so changes on this host are refused",
            "Free space on its file system or repair the disk. No restart is needed."
        );
}
