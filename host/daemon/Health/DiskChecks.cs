using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Health;

/// <summary>Reports a full disk, and a slow or hung one from the timing of the journal's commits.</summary>
internal static class DiskChecks
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private const string Source = "disk-latency";

    /// <summary>A disk is reported as slow from this latency on, until it has fallen below half of it.</summary>
    private static readonly TimeSpan SlowLatency = TimeSpan.FromMilliseconds(500);

    /// <summary>Updates the conditions, and starts a test write if the journal has been idle for long.</summary>
    public static void Refresh(ReadModels models, DiskMonitor disk, string path)
    {
        var wasSlow = models.Reported.Get(Source).Any(c => c.Code == HealthCodes.DiskSlow);
        var isMeasured = disk.IsMeasured; // Read first, so that the latency is at least as recent.
        var condition = Evaluate(path, disk.IsHung, disk.Latency, wasSlow);
        models.Reported.Set(Source, condition is null ? [] : [condition]);
        models.IsDiskMeasured = isMeasured;
        var host = models.View.Current.Host;
        var isVoter = host.Voters.Any(v => v == host.Id);
        if (disk.Idle >= (isVoter && !isMeasured ? Interval : GetProbeInterval(condition is not null, isVoter)))
            _ = Probe(disk);
    }

    /// <summary>Tests the disk now. Waits only briefly, so that <c>doctor</c> responds while the disk hangs.</summary>
    /// <returns>Nothing, because it reports the conditions itself.</returns>
    public static async Task<IEnumerable<HealthCondition>> Test(DaemonContext daemon)
    {
        using var journal = SqliteDatabase.Open(daemon.Settings.JournalPath);
        var disk = journal.Disk;
        if (!disk.IsHung)
        {
            await Probe(disk)
                .WaitAsync(DiskMonitor.MinHangTime + SlowLatency)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Refresh(daemon.Node.Context.ReadModels, disk, journal.Path);
        return [];
    }

    public static IEnumerable<HealthCondition> CheckSpace(string data)
    {
        var drive = new DriveInfo(data);
        return MachineChecks
            .CheckDisk(data, drive.AvailableFreeSpace, Inodes.CountFree(data))
            .Concat(CheckFull(data, drive.AvailableFreeSpace, drive.TotalFreeSpace));
    }

    /// <summary>On a full disk, SQLite may report only an I/O error or a file that it cannot open.</summary>
    /// <returns>Sentences to add to such an error, or null if the disk has space.</returns>
    public static string? DescribeFullDisk(string? data) =>
        Directory.Exists(data) && CheckSpace(data).FirstOrDefault(c => c.IsError) is { } full
            ? $"{full.Text}. {full.Advice}"
            : null;

    /// <summary>Returns the disk's condition, or null if it is normal.</summary>
    internal static HealthCondition? Evaluate(string path, bool isHung, TimeSpan latency, bool wasSlow) =>
        isHung
            ? CheckResult.Error(
                HealthCodes.DiskHung,
                $"a write to the journal {path} does not complete, so this host cannot connect containers or vote",
                "Check the disk with 'dmesg', and whether its file system is frozen. No restart is needed."
            )
        : latency >= (wasSlow ? SlowLatency / 2 : SlowLatency)
            ? CheckResult.Warning(
                HealthCodes.DiskSlow,
                $"a write to the journal {path} takes {(long)latency.TotalMilliseconds} ms, which delays every change",
                "Reduce the load on that disk, or move the data directory to a faster one."
            )
        : null;

    /// <summary>
    /// Reports a disk on which the journal cannot grow. Writes that reuse its files still succeed for a while, so a
    /// test write does not show this.
    /// </summary>
    /// <param name="total">The free bytes including those for root. ext4 keeps up to 16 MiB of them to itself.</param>
    public static IEnumerable<HealthCondition> CheckFull(string data, long available, long total) =>
        available < 1 << 20 && total < 20 << 20
            ?
            [
                CheckResult.Error(
                    HealthCodes.DiskFull,
                    $"the disk of {data} is full, so the cluster does not count on this host as a voter",
                    "Free some space. No restart is needed."
                ),
            ]
            : [];

    /// <summary>Returns how long the journal may be idle. The cluster relies on the disks of its voters.</summary>
    internal static TimeSpan GetProbeInterval(bool isSlow, bool isVoter) =>
        TimeSpan.FromSeconds(
            isSlow ? 30
            : isVoter ? 60
            : 300
        );

    /// <summary>Repeats a test write that contradicts the median latency, until the median reflects it.</summary>
    private static async Task Probe(DiskMonitor disk)
    {
        for (var count = 0; count <= DiskMonitor.SampleCount / 2; count++)
        {
            var write = disk.WriteProbe();
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // A failure has its own condition.
            if (!write.IsCompletedSuccessfully || IsFast(disk.LastLatency) == IsFast(disk.Latency))
                return;
        }

        static bool IsFast(TimeSpan latency) => latency < SlowLatency / 2;
    }
}
