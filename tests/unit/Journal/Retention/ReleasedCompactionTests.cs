using System.Diagnostics;
using System.IO.Compression;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Sqlite;
using IpvlanActors.Sqlite.Storage;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.Data.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Retention;

/// <summary>Compacts the journals that the releases wrote.</summary>
public sealed class ReleasedCompactionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-compact'-").FullName;

    private string Journal => Path.Combine(_folder, "journal.db");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("463c514")]
    [InlineData("6b6c329")]
    [InlineData("89b80de")]
    [InlineData("83c0ccb")]
    [InlineData("d3dc6df")]
    [InlineData("849d3a2")]
    public async Task File_shrinks_and_keeps_its_identity_and_state(string release)
    {
        Extract(release);
        var (state, identity, registry) = (
            Compaction.DescribeState(Journal),
            JournalIdentity.Read(Journal),
            ReadRegistry()
        );

        // Only journals that were created in formats 1 and 2 need a rebuild to return their space.
        var needsRebuild = Query("PRAGMA auto_vacuum") is 0L;
        var limited = await Compaction.Run(Journal, maxRebuildBytes: 0);
        Assert.Equal(needsRebuild, limited.ReusableBytes > limited.BytesBefore / 2);
        var report = await Compaction.Run(Journal);

        Assert.Equal(report.BytesAfter, new FileInfo(Journal).Length);
        Assert.InRange(report.BytesAfter, 1, limited.BytesBefore / 5);
        Assert.Equal(2L, Query("PRAGMA auto_vacuum"));
        Assert.Equal(identity, JournalIdentity.Read(Journal));
        Assert.Equal(registry, ReadRegistry());
        Assert.Equal(state, Compaction.DescribeState(Journal));
        Compaction.AssertSound(Journal);

        Query("DELETE FROM snapshot");
        Assert.Equal(state, Compaction.DescribeState(Journal));
    }

    [Theory]
    [InlineData("463c514")]
    [InlineData("6b6c329")]
    [InlineData("89b80de")]
    [InlineData("83c0ccb")]
    [InlineData("d3dc6df")]
    [InlineData("849d3a2")]
    public async Task Compacted_registry_keeps_its_state_and_can_be_restored(string release)
    {
        Extract(release);
        var (state, events) = (Compaction.DescribeRegistry(Journal), ReadRegistry().Count);

        await Compaction.Run(Journal, rowsPerStep: 1000, includesRegistry: true);

        Assert.InRange(ReadRegistry().Count, 1, Math.Min(state.Count + 1, events - 1));
        Assert.Equal((0, ""), RunCommand(_folder, "backup", Path.Combine(_folder, "copy")));
        Assert.Equal((0, ""), RunCommand(_folder, "restore", Path.Combine(_folder, "copy")));
        Assert.Equal(state, Compaction.DescribeRegistry(Journal));
    }

    [Theory]
    [InlineData("backup", "restore")]
    [InlineData("export", "import")]
    public async Task Compacted_journal_can_be_copied_and_compacted_again(string save, string load)
    {
        Extract("6b6c329");
        var state = Compaction.DescribeState(Journal);
        var expiry = SqliteJournalFile.Read(Journal).ElementAt(^60).Timestamp;
        await Compaction.Run(Journal, now: new(expiry, TimeSpan.Zero));
        var (file, other) = (Path.Combine(_folder, "copy"), Path.Combine(_folder, "other"));
        var copy = Path.Combine(other, "journal.db");

        Assert.Equal((0, ""), RunCommand(_folder, save, file));
        Assert.Equal((0, ""), RunCommand(_folder, load, file));
        Assert.Equal((0, ""), RunCommand(other, load, file));
        await Task.WhenAll(SqliteDatabase.WhenClosed(Journal), SqliteDatabase.WhenClosed(copy));
        Compaction.AssertSound(copy);
        Assert.Equal(state, Compaction.DescribeState(copy));

        Assert.NotEqual(0, (await Compaction.Run(copy, rowsPerStep: 7)).DeletedEvents);
        Compaction.AssertSound(copy);
        Assert.Equal(state, Compaction.DescribeState(copy));
    }

    [Fact]
    [Trait("run", "ci")]
    public async Task Compaction_killed_inside_a_transaction_leaves_a_valid_journal_and_resumes()
    {
        Extract("6b6c329");
        Query("PRAGMA journal_mode = WAL");
        Query("UPDATE event_journal SET timestamp = 1; DELETE FROM snapshot");
        var state = Compaction.DescribeState(Journal);

        // Hang a step after it has deleted events and before it stores their baseline. The filler exceeds the page
        // cache, so uncommitted pages reach the log, whose size then shows that the step is hanging.
        Query(
            """
            CREATE TABLE filler (bytes);
            CREATE TRIGGER hang BEFORE UPDATE ON event_journal WHEN OLD.ordering > 3000 BEGIN
                INSERT INTO filler VALUES (zeroblob(16000000));
                SELECT COUNT(*) FROM event_journal a, event_journal b, event_journal c;
            END
            """
        );
        var program = Path.Combine(AppContext.BaseDirectory, "ipvland.dll");
        using (
            var process = Process.Start("dotnet", [program, "journal", "compact", "--keep", "1d", "--data", _folder])
        )
        {
            try
            {
                await Eventually.True(
                    () => new FileInfo(Journal + "-wal") is { Exists: true, Length: > 10_000_000 },
                    "the compaction hangs"
                );
                Assert.Contains(
                    "is in use",
                    RunCommand(_folder, "compact", "--keep", "1d").Error,
                    StringComparison.Ordinal
                );
            }
            finally
            {
                process.Kill();
                await process.WaitForExitAsync();
            }
        }

        Assert.Equal(3000L, Query("SELECT ordering FROM journal_cut"));
        Compaction.AssertSound(Journal);
        Assert.Equal(state, Compaction.DescribeState(Journal));

        Query("DROP TRIGGER hang");
        Assert.Equal((0, ""), RunCommand(_folder, "compact", "--keep", "1d"));
        Assert.Equal(0L, Query("SELECT COUNT(*) FROM event_journal WHERE manifest = 'EndpointRemoved'"));
        Compaction.AssertSound(Journal);
        Assert.Equal(state, Compaction.DescribeState(Journal));
    }

    private static (int Code, string Error) RunCommand(string data, params string[] args)
    {
        using var error = new StringWriter();
        return (JournalCommand.Run([.. args, "--data", data], TextWriter.Null, error), error.ToString());
    }

    private List<string> ReadRegistry() =>
        [
            .. JournalReader
                .Read(Journal)
                .Where(e => ExportedEvent.IsRegistryStream(e.Row.PersistenceId))
                .Select(e => $"{e.Row.Ordering} {JournalText.FormatLine(e)}"),
        ];

    private object? Query(string sql)
    {
        using var connection = Connection.Open(Journal, SqliteOpenMode.ReadWrite, TimeSpan.FromSeconds(5));
        return connection.Scalar(sql);
    }

    private void Extract(string release)
    {
        var fixture = Path.Combine(Repository.Root, "tests", "unit", "Journal", "Released", $"{release}-h1.db.gz");
        using var source = new GZipStream(File.OpenRead(fixture), CompressionMode.Decompress);
        using var target = File.Create(Journal);
        source.CopyTo(target);
    }
}
