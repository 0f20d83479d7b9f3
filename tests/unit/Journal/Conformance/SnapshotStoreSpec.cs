using Akka.Persistence;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Conformance;

/// <summary>The contract that Akka.Persistence requires of every snapshot store.</summary>
public abstract class SnapshotStoreSpec(Plugin plugin) : PluginSpec(plugin)
{
    private static readonly DateTime Noon = new(2030, 1, 2, 12, 0, 0, DateTimeKind.Utc);

    [Fact]
    public async Task An_unknown_id_has_no_snapshot()
    {
        await SaveFiveSnapshots(Id);

        Assert.Null(await LoadState(Id + "-of-nobody", SnapshotSelectionCriteria.Latest));
    }

    [Fact]
    public async Task Latest_snapshot_has_the_highest_sequence_number()
    {
        await SaveFiveSnapshots(Id);

        var found = await LoadState(Id, SnapshotSelectionCriteria.Latest);

        Assert.Equal(State(50), found?.Snapshot);
        Assert.Equal(50, found?.Metadata.SequenceNr);
        Assert.Equal(Noon.AddMinutes(50), found?.Metadata.Timestamp);
    }

    [Theory]
    [InlineData(50, 50)]
    [InlineData(49, 40)]
    [InlineData(30, 30)]
    [InlineData(10, 10)]
    [InlineData(9, null)]
    public async Task Load_respects_the_maximum_sequence_number(long max, int? expected)
    {
        await SaveFiveSnapshots(Id);

        Assert.Equal(expected, SequenceNumber(await LoadState(Id, new(max))));
        Assert.Equal(expected, SequenceNumber(await LoadState(Id, SnapshotSelectionCriteria.Latest, to: max)));
    }

    [Theory]
    [InlineData(60, 50)]
    [InlineData(50, 50)]
    [InlineData(49, 40)]
    [InlineData(9, null)]
    public async Task Load_respects_the_maximum_timestamp(int minutes, int? expected)
    {
        await SaveFiveSnapshots(Id);

        Assert.Equal(expected, SequenceNumber(await LoadState(Id, new(long.MaxValue, Noon.AddMinutes(minutes)))));
    }

    [Fact]
    public async Task Load_applies_both_the_sequence_number_and_timestamp_limits()
    {
        await SaveFiveSnapshots(Id);

        Assert.Equal(20, SequenceNumber(await LoadState(Id, new(29, Noon.AddMinutes(45)))));
        Assert.Equal(20, SequenceNumber(await LoadState(Id, new(45, Noon.AddMinutes(29)))));
    }

    [Fact]
    public async Task Snapshot_with_the_same_sequence_number_replaces_the_older_one()
    {
        await SaveState(Id, 10, Noon, State(1));
        await SaveState(Id, 10, Noon.AddHours(1), State(2));

        var found = await LoadState(Id, SnapshotSelectionCriteria.Latest);

        Assert.Equal(State(2), found?.Snapshot);
        Assert.Equal(Noon.AddHours(1), found?.Metadata.Timestamp);
        await DeleteOne(Id, new(Id, 10, DateTime.MinValue));
        Assert.Null(await LoadState(Id, SnapshotSelectionCriteria.Latest));
    }

    [Fact]
    public async Task Single_snapshot_is_deleted_by_sequence_number()
    {
        await SaveFiveSnapshots(Id);
        await SaveFiveSnapshots(Id + "-other");

        await DeleteOne(Id, new(Id, 50, DateTime.MinValue));
        await DeleteOne(Id, new(Id, 30, Noon.AddMinutes(30)));
        await DeleteOne(Id, new(Id, 99, DateTime.MinValue));

        Assert.Equal([10, 20, 40], await ListSnapshots(Id));
        Assert.Equal([10, 20, 30, 40, 50], await ListSnapshots(Id + "-other"));
    }

    [Fact]
    public async Task Snapshots_are_deleted_up_to_a_sequence_number_or_timestamp()
    {
        await SaveFiveSnapshots(Id);
        await SaveFiveSnapshots(Id + "-other");

        await DeleteMatching(Id, new(20));
        Assert.Equal([30, 40, 50], await ListSnapshots(Id));

        await DeleteMatching(Id, new(long.MaxValue, Noon.AddMinutes(35)));
        Assert.Equal([40, 50], await ListSnapshots(Id));

        await DeleteMatching(Id, SnapshotSelectionCriteria.Latest);
        Assert.Empty(await ListSnapshots(Id));
        Assert.Equal(5, (await ListSnapshots(Id + "-other")).Count);
    }

    [Fact]
    public async Task A_snapshot_that_cannot_be_serialized_fails_and_the_older_ones_stay()
    {
        await SaveFiveSnapshots(Id);
        var probe = CreateTestProbe();
        Store.Tell(new SaveSnapshot(new(Id, 60, Noon), new Unwritable()), probe);

        var failure = await probe.ExpectMsgAsync<SaveSnapshotFailure>();

        Assert.Contains("simulated serialization failure", failure.Cause.ToString(), StringComparison.Ordinal);
        Assert.Equal(50, SequenceNumber(await LoadState(Id, SnapshotSelectionCriteria.Latest)));
    }

    [Fact]
    public async Task Large_snapshot_round_trips()
    {
        var large = new Noted(new string('x', 5_000_000) + "end");
        await SaveState(Id, 1, Noon, large);

        Assert.Equal(large, (await LoadState(Id, SnapshotSelectionCriteria.Latest))?.Snapshot);
    }

    [Fact]
    public async Task Concurrent_snapshots_are_all_stored()
    {
        var probe = CreateTestProbe();
        for (var i = 0; i < 50; i++)
            Store.Tell(new SaveSnapshot(new($"{Id}-{i}", 3, Noon), State(i)), probe);
        for (var i = 0; i < 50; i++)
            await probe.ExpectMsgAsync<SaveSnapshotSuccess>();

        for (var i = 0; i < 50; i++)
            Assert.Equal(State(i), (await LoadState($"{Id}-{i}", SnapshotSelectionCriteria.Latest))?.Snapshot);
    }

    [Fact]
    public async Task Snapshots_survive_an_actor_system_restart()
    {
        await SaveFiveSnapshots(Id);

        await Plugin.Restart();

        Assert.Equal(State(50), (await LoadState(Id, SnapshotSelectionCriteria.Latest))?.Snapshot);
    }

    private static Noted State(long nr) => new($"state {nr}");

    private static int? SequenceNumber(SelectedSnapshot? found) => (int?)found?.Metadata.SequenceNr;

    private async Task SaveFiveSnapshots(string id)
    {
        for (var nr = 10; nr <= 50; nr += 10)
            await SaveState(id, nr, Noon.AddMinutes(nr), State(nr));
    }

    private async Task<List<int>> ListSnapshots(string id)
    {
        var found = new List<int>();
        for (var max = long.MaxValue; SequenceNumber(await LoadState(id, new(max))) is { } number; max = number - 1)
            found.Insert(0, number);
        return found;
    }

    private async Task DeleteOne(string id, SnapshotMetadata metadata)
    {
        Assert.Equal(id, metadata.PersistenceId);
        var probe = CreateTestProbe();
        Store.Tell(new DeleteSnapshot(metadata), probe);
        await probe.ExpectMsgAsync<DeleteSnapshotSuccess>();
    }

    private async Task DeleteMatching(string id, SnapshotSelectionCriteria criteria)
    {
        var probe = CreateTestProbe();
        Store.Tell(new DeleteSnapshots(id, criteria), probe);
        await probe.ExpectMsgAsync<DeleteSnapshotsSuccess>();
    }
}

public sealed class SqliteSnapshotStoreSpec(SqlitePluginFixture plugin)
    : SnapshotStoreSpec(plugin),
        IClassFixture<SqlitePluginFixture>;

[Trait("run", "full")]
public sealed class AkkaSqlSnapshotStoreSpec(AkkaSqlPluginFixture plugin)
    : SnapshotStoreSpec(plugin),
        IClassFixture<AkkaSqlPluginFixture>;
