using IpvlanActors.Daemon.Http;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Health;

/// <summary>Periodically runs the groups of <see cref="HealthChecks"/>, and watches the journal.</summary>
internal sealed class HealthMonitor(DaemonContext daemon, Func<KernelFeatures> probeKernel)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>While nothing is wrong and nothing changes, the more expensive checks run once a minute.</summary>
    private const int IntervalsPerFullCheck = 12;

    private readonly ClockSteps _clockSteps = new(daemon.Node.Context.Clock);
    private readonly Queue<TimeRange> _unrecordedPeriods = [];
    private long _tick;
    private bool _wasSkewed;
    private object[] _previousInputs = [];

    private ReadModels Models => daemon.Node.Context.ReadModels;

    private bool IsDatabaseSuspect =>
        Models.Registration.Current is { IsPending: true } or { IsRegistryAvailable: false }
        || !Models.Reported.Get(HealthCodes.Database).IsEmpty;

    /// <summary>Whether to probe the kernel again, because a missing module may have been installed.</summary>
    private bool IsKernelSuspect =>
        !Models.Reported.Get(HealthCodes.Kernel).IsEmpty || Models.Features.Current != KernelFeatures.Complete;

    public void Start(JobRunner jobs, TimeSpan? interval = null)
    {
        var journal = jobs.Own(SqliteDatabase.Open(daemon.Settings.JournalPath));
        journal.Written += OnWritten;
        jobs.OnShutdown(() => journal.Written -= OnWritten);
        jobs.Start(new("the revocation list check", WatchRevocationList));
        jobs.Start(
            new("the health check", stop => Task.Run(() => Check(journal, stop), stop))
            {
                Interval = interval ?? Interval,
            }
        );

        // This check has its own job, because the other checks may wait for the disk.
        jobs.Start(new("the disk check", CheckDisk) { Interval = interval ?? DiskChecks.Interval });

        Task CheckDisk(CancellationToken stop)
        {
            DiskChecks.Refresh(Models, journal.Disk, journal.Path);
            return Task.CompletedTask;
        }

        void OnWritten()
        {
            if (journal.WriteFailure is not null)
                ReportJournal(journal);
        }
    }

    /// <summary>Reports a condition while the host rejects remote callers for lack of the revocation list.</summary>
    public async Task WatchRevocationList(CancellationToken stop)
    {
        const string Code = HealthCodes.RevocationListMissing;
        if (daemon.Settings is { ApiTcp: null, Tls: null })
            return;
        if (await Models.RevocationList.Wait(RemoteAccess.ListTimeout, stop) || stop.IsCancellationRequested)
            return;
        Models.Reported.Set(Code, [HealthCondition.Error(Code, RemoteAccess.NoRevocationList)]);
        if (await Models.RevocationList.Wait(Timeout.InfiniteTimeSpan, stop))
            Models.Reported.Set(Code, []);
    }

    private async Task Check(SqliteDatabase journal, CancellationToken stop)
    {
        var (isFirst, isFull) = (_tick == 0, _tick++ % IntervalsPerFullCheck == 0);
        if (_clockSteps.Detect())
        {
            isFull = true; // Certificates may have become valid or invalid.
            if (_clockSteps.Repeated is { } period)
                _unrecordedPeriods.Enqueue(period);
        }

        // The registry's clock may have been set instead.
        var isSkewed = ClusterChecks.CheckClockSkew(Models).Any(c => c.Severity != HealthSeverity.Ok);
        (isFull, _wasSkewed) = (isFull || isSkewed != _wasSkewed, isSkewed);
        object[] inputs =
        [
            daemon.Settings,
            Models.Catalogue.Current.Policy.Rules,
            Models.Kernel.Current,
            Models.View.Current.Networks,
        ];
        await HealthChecks.Refresh(new(daemon) { ProbeKernel = probeKernel }, IsDue).WaitAsync(stop);
        _previousInputs = inputs;
        await journal.ProbeAfterFailure().WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ReportJournal(journal);

        // A failed write ends the check, so it comes last. The next check repeats it.
        for (; _unrecordedPeriods.TryPeek(out var unrecorded); _unrecordedPeriods.Dequeue())
            RepeatedTimes.Add(journal.Path, unrecorded);

        bool IsDue(string group) =>
            group switch
            {
                HealthCodes.Disk => true,
                HealthCodes.Kernel => isFirst || (isFull && IsKernelSuspect),
                HealthCodes.Database => isFull || IsDatabaseSuspect,
                FirewallChecks.Check => isFull || !ReferenceEquals(inputs[^1], _previousInputs[^1]),
                _ => isFull || !inputs.SequenceEqual(_previousInputs, ReferenceEqualityComparer.Instance),
            };
    }

    private void ReportJournal(SqliteDatabase journal) =>
        Models.Reported.Set(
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
