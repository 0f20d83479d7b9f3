using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Sqlite;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class DiskCheckTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly ReadModels _models = new(new HostViewStore(HostView.Empty));
    private readonly DiskMonitor _disk;
    private int _probes;

    public DiskCheckTests() => _disk = new(_clock, () =>
        {
            _probes++;
            Commit(1);
            return Task.CompletedTask;
        });

    /// <param name="commits">The duration of each commit in milliseconds.</param>
    [Theory]
    [InlineData("3000", "")]
    [InlineData("1 3000 1 3000 1", "")]
    [InlineData("600 600 600", HealthCodes.DiskSlow)]
    [InlineData("300 300 300", "")]
    [InlineData("600 600 600 300 300 300", HealthCodes.DiskSlow)]
    [InlineData("600 600 600 1 1 1", "")]
    public void Disk_is_slow_while_most_commits_are(string commits, string code)
    {
        foreach (var milliseconds in commits.Split(' ').Select(int.Parse))
        {
            Commit(milliseconds);
            Refresh();
        }

        Assert.Equal(code, Refresh());
    }

    [Theory]
    [InlineData(1, 5)]
    [InlineData(2_000, 10)]
    [InlineData(60_000, 30)]
    public void Disk_counts_as_hung_after_a_time_that_grows_with_its_latency(int latency, int seconds)
    {
        for (var count = 0; count < DiskMonitor.SampleCount; count++)
            Commit(latency);
        _disk.Begin();

        _clock.Advance(TimeSpan.FromSeconds(seconds - 0.1));
        Assert.NotEqual(HealthCodes.DiskHung, Refresh());
        _clock.Advance(TimeSpan.FromSeconds(0.1));
        Assert.Equal(HealthCodes.DiskHung, Refresh());
    }

    [Fact]
    public void Disk_counts_as_measured_once_its_commits_could_show_that_it_is_slow()
    {
        for (var count = 0; count < DiskMonitor.SampleCount; count++)
        {
            Assert.Equal(Refresh() == HealthCodes.DiskSlow, _models.IsDiskMeasured);
            Commit(1_000);
        }

        Assert.True(_models.IsDiskMeasured);
    }

    [Fact]
    public void Idle_host_writes_once_in_five_minutes()
    {
        Idle(TimeSpan.FromMinutes(61));

        Assert.Equal(12, _probes);
    }

    [Fact]
    public void Slow_disk_of_an_idle_host_is_no_longer_reported_once_it_has_recovered()
    {
        for (var count = 0; count < DiskMonitor.SampleCount; count++)
            Commit(1_000);

        Idle(TimeSpan.FromSeconds(32));

        Assert.Equal("", Refresh());
    }

    [Fact]
    public async Task Test_write_reaches_the_disk_and_keeps_the_identity_of_the_file()
    {
        var folder = Directory.CreateTempSubdirectory("ipvland-disk-");
        var path = Path.Combine(folder.FullName, "journal.db");
        using (var database = SqliteDatabase.Open(path))
        {
            await database.File.Write(new(null, 1, 0, c => c.Scalar("PRAGMA user_version = -7"), default));
            var before = await CountFrames();

            await database.Disk.WriteProbe();

            Assert.Equal(before + 1, await CountFrames());
            Assert.Equal(-7, SqliteJournalFile.GetBackupId(path));

            // The header of the write-ahead log's index has the number of frames at offset 16.
            async Task<int> CountFrames()
            {
                await database.WhenReady();
                return BitConverter.ToInt32(await File.ReadAllBytesAsync(path + "-shm"), 16);
            }
        }

        await SqliteDatabase.WhenClosed(path);
        folder.Delete(recursive: true);
    }

    [Fact]
    public void Last_journal_position_is_returned_while_a_read_hangs()
    {
        using var readable = new ManualResetEventSlim(true);
        var stored = 1L;
        var position = new JournalPosition(() => readable.Wait(Timeout.Infinite) ? Volatile.Read(ref stored) : 0);
        SpinWait.SpinUntil(() => position.Get() == 1);
        readable.Reset();
        Volatile.Write(ref stored, 2);

        Assert.Equal(1, position.Get());

        readable.Set();
        Assert.True(SpinWait.SpinUntil(() => position.Get() == 2, TimeSpan.FromSeconds(30)));
    }

    private void Commit(int milliseconds)
    {
        _disk.Begin();
        _clock.Advance(TimeSpan.FromMilliseconds(milliseconds));
        _disk.End(hasCommitted: true);
    }

    private void Idle(TimeSpan duration)
    {
        for (var count = 0; count < duration / DiskChecks.Interval; count++)
        {
            _clock.Advance(DiskChecks.Interval);
            Refresh();
        }
    }

    /// <returns>The code of the reported condition, or an empty string.</returns>
    private string Refresh()
    {
        DiskChecks.Refresh(_models, _disk, "journal.db");
        return _models.Reported.All.SingleOrDefault()?.Code ?? "";
    }
}
