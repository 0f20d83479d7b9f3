using IpvlanActors.Daemon.Journal;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Recovery;
using Xunit;
using static IpvlanActors.Tests.Unit.Journal.SampleJournal;
using NetworkKey = IpvlanActors.Domain.Addressing.NetworkId;

namespace IpvlanActors.Tests.Unit.Journal.Retention;

/// <summary>Tests the snapshots and the compaction of the registry's streams.</summary>
public sealed class RegistryHistoryTests
{
    private const string Registry = PersistenceIds.Registry;

    private static readonly DateTimeOffset Now = new(1_000_000, TimeSpan.Zero);

    [Theory]
    [InlineData(1)]
    [InlineData(500)]
    public async Task Compaction_keeps_the_state_the_recent_events_and_one_row_for_each_stream(int rowsPerStep)
    {
        using var file = CreateFile(cycles: 20);
        var (state, rows) = (Compaction.DescribeRegistry(file.Path), SqliteJournalFile.Read(file.Path).ToList());

        foreach (var expired in (int[])[30, 31, 99])
        {
            await Compaction.Run(file.Path, new(Now.Ticks - expired), Now, rowsPerStep, includesRegistry: true);

            var remaining = ReadRegistryRows(file).ToLookup(r => r.Ordering > expired);
            Assert.Equal(rows.Skip(expired).Select(r => r.Manifest), remaining[true].Select(r => r.Manifest));
            Assert.Distinct(remaining[false].Select(r => r.PersistenceId));
            Assert.Equal(state, Compaction.DescribeRegistry(file.Path));
            Assert.Equal<NetworkKey>([Network], JournaledNetworks.Find(file.Path, _ => false));
            Compaction.AssertSound(file.Path);
        }

        Assert.Throws<HistoryCompactedException>(() => JournalReplay.Run(file.Path, Registry, to: 3));
    }

    [Fact]
    public async Task Damaged_registry_is_neither_compacted_nor_snapshotted()
    {
        using var file = CreateFile(cycles: RegistrySnapshots.Interval / 5);
        file.Execute("DELETE FROM event_journal WHERE persistence_id = 'registry' AND sequence_nr = 4");
        var count = ReadRegistryRows(file).Count;

        var error = await Assert.ThrowsAsync<InvalidDataException>(() =>
            Compaction.Run(file.Path, includesRegistry: true)
        );

        Assert.Contains("event 4 of registry is missing", error.Message, StringComparison.Ordinal);
        Assert.Equal(count, ReadRegistryRows(file).Count);
        List<string> reports = [];
        Assert.Null(await UpdateSnapshots(file, reports.Add));
        Assert.Contains(error.Message, Assert.Single(reports), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Subscriber_is_reset_only_if_events_after_its_cursor_were_compacted()
    {
        using var file = CreateFile(cycles: 3);
        var rows = ReadRegistryRows(file);
        await Compaction.Run(file.Path, includesRegistry: true);
        using var history = new SqliteRegistryHistory(file.Path);

        var removal = rows.First(r => r.Manifest == nameof(NetworkRemoved));
        Assert.Contains(ReadRegistryRows(file), r => r.Ordering == removal.Ordering);
        Assert.Null(await history.Find(removal.PersistenceId, removal.SequenceNr));
        await Assert.ThrowsAsync<IOException>(() => history.ReadAfter(removal.Ordering, 10));

        var newest = SqliteRegistryHistory.Convert(rows[^1]);
        Assert.Equal(newest, await history.Find(newest.PersistenceId, newest.SequenceNr));
        Assert.Equal([newest], await history.ReadAfter(0, 10));
    }

    [Fact]
    public async Task Export_of_a_compacted_registry_keeps_its_networks_and_does_not_lower_its_version()
    {
        using var file = CreateFile(cycles: 5);
        file.Add((SampleJournal.NetworkId, new EpochsSkipped(At, 5)), (Registry, new AccessRevoked(At, "ci")));
        var before = StoredJournal.ReadRegistry(file.Path);
        await Compaction.Run(file.Path, includesRegistry: true);
        var (export, copy) = (Path.Combine(file.Directory, "export"), Path.Combine(file.Directory, "copy.db"));

        JournalTransfer.Export(file.Path, export, onlyRegistry: true);
        await JournalTransfer.Import(export, SqlitePersistence.ConfigFor(copy));
        await SqliteDatabase.WhenClosed(copy);

        var after = StoredJournal.ReadRegistry(copy);
        Assert.InRange(after.Version, before.Version, 2 * before.Version);
        Assert.Equal(
            BaselineTests.Describe(before.Journal(Network).State),
            BaselineTests.Describe(after.Journal(Network).State)
        );
        Assert.Equal(
            BaselineTests.Describe(before.State),
            BaselineTests.Describe(after.State with { RetiredEvents = before.State.RetiredEvents })
        );
        Compaction.AssertSound(copy);

        // The way back, as from PostgreSQL, reads through a plugin and extends the compacted streams.
        await JournalTransfer.Export(SqlitePersistence.ConfigFor(copy), export + "2");
        var imported = await JournalTransfer.Import(export + "2", SqlitePersistence.ConfigFor(file.Path));
        Assert.Equal(imported.Events - 1, imported.AlreadyThere);
    }

    [Fact]
    public async Task Snapshot_follows_the_journal_and_is_ignored_once_its_stream_is_replaced()
    {
        const int Cycles = RegistrySnapshots.Interval / 5;
        using var file = CreateFile(Cycles);
        await UpdateSnapshots(file, Assert.Fail);
        file.Add([.. CreateCycles(Cycles, Cycles), (SampleJournal.NetworkId, new NetworkRemoved(At))]);

        var snapshot = await UpdateSnapshots(file, Assert.Fail);

        var replay = JournalReplay.Run(file.Path, Registry);
        Assert.Equal(replay.Last, snapshot!.Row.SequenceNr);
        Assert.Equal(
            BaselineTests.Describe(replay.State),
            BaselineTests.Describe(((RegistryBaseline)snapshot.Event!).State)
        );
        file.Add([.. CreateCycles(2 * Cycles, 1).Take(2)]);
        Assert.Equal<NetworkKey>([GetNetwork(2 * Cycles)], JournaledNetworks.Find(file.Path, _ => false));

        // Version 1.0 replaces a stream without knowing of snapshots.
        file.Execute("UPDATE event_journal SET ordering = ordering + 100000 WHERE persistence_id = 'registry'");
        using var view = SqliteJournalView.Open(file.Path);
        Assert.Null(view.GetStreams(RegistryStreams.All).LoadSnapshot(Registry));
    }

    /// <summary>Returns five events for each network that is created, used and removed.</summary>
    internal static IEnumerable<(string Id, object Event)> CreateCycles(int first, int count)
    {
        var spec = Support.Domains.Spec("10.2.0.0/24", "", name: "short-lived");
        foreach (var network in Enumerable.Range(first, count).Select(GetNetwork))
        {
            var stream = PersistenceIds.Network(network);
            yield return (Registry, new NetworkNameReserved(At, network, spec));
            yield return (stream, new NetworkCreated(At, network, spec));
            yield return (stream, new EpochsSkipped(At, 1));
            yield return (stream, new NetworkRemoved(At));
            yield return (Registry, new NetworkNameFreed(At, network, 3));
        }
    }

    private static NetworkKey GetNetwork(int number) => NetworkKey.From(new(number + 1, 1, 0, new byte[8]));

    private static JournalFile CreateFile(int cycles)
    {
        var file = new JournalFile([.. CreateEvents(1), .. CreateCycles(0, cycles)]);
        file.Execute("UPDATE event_journal SET timestamp = ordering");
        return file;
    }

    private static List<JournalRow> ReadRegistryRows(JournalFile file) =>
        [.. SqliteJournalFile.Read(file.Path).Where(r => RegistryStreams.Contains(r.PersistenceId))];

    /// <returns>The registry's snapshot.</returns>
    private static async Task<JournalEntry?> UpdateSnapshots(JournalFile file, Action<string> report)
    {
        using var database = SqliteDatabase.Open(file.Path);
        using var snapshots = new RegistrySnapshots(database, report);
        await snapshots.Update();
        return await snapshots.Load(Registry);
    }
}
