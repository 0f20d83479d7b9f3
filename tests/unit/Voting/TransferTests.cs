using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Raft;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Journal.Retention;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using Wire = IpvlanActors.Raft.Wire;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>Tests sending the registry's streams in parts, with real events, during failures and compaction.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class TransferTests
{
    /// <summary>The number of networks whose events fill one part.</summary>
    private const int CyclesPerPart = StreamTransfer.MaxPartEvents / 5;

    [Fact]
    public async Task Old_voter_stays_and_writes_continue_until_its_replacement_has_caught_up()
    {
        await using var rig = await Start(voters: 2, cycles: 3 * CyclesPerPart);
        var (outgoing, parts) = (rig.B.Seat, 0);
        var (paused, resume) = (new TaskCompletionSource(), new TaskCompletionSource());
        rig.Delay = request =>
            request is { Transfer.Part: not null } && ++parts == 2 && paused.TrySetResult()
                ? resume.Task
                : Task.CompletedTask;
        rig.Busy = rig.C;

        var replacing = rig.A.Replica.Add(rig.C.Id, default, outgoing);
        await paused.Task;
        await Write(rig.A, first: 3 * CyclesPerPart, cycles: 1);
        Assert.Equal<Seat>([rig.A.Seat, outgoing], rig.A.Replica.State.Voters);
        await Compact(rig.A);
        resume.SetResult();
        await replacing;

        Assert.Equal<Seat>([rig.A.Seat, rig.C.Seat], rig.A.Replica.State.Voters);
        await WaitForSameState(rig.A, rig.C);
        await Compact(rig.C);
        await WaitForSameState(rig.A, rig.C);
    }

    [Fact]
    public async Task Interrupted_transfer_changes_no_voter_and_resumes_after_a_restart()
    {
        await using var rig = await Start(voters: 1, cycles: 3 * CyclesPerPart);
        var parts = 0;
        rig.Delivers = (_, _, request) => request is not { Transfer.Part: not null } || ++parts <= 2;
        await Assert.ThrowsAsync<IOException>(() => rig.A.Replica.Add(rig.B.Id, default));
        Assert.Single(rig.A.Replica.State.Voters);
        await rig.B.Stop();
        await rig.B.Start();
        var sent = 0;
        rig.Delivers = (_, _, request) =>
            Interlocked.Add(ref sent, (request?.Transfer?.Part?.Events ?? request?.Copy?.Events)?.Count ?? 0) >= 0;

        await rig.A.Replica.Add(rig.B.Id, rig.B.Seat.Id);

        Assert.Equal(StreamTransfer.MaxPartEvents, sent);
        await WaitForSameState(rig.A, rig.B);
    }

    [Fact]
    public async Task New_voter_deletes_another_history_and_has_a_snapshot_before_it_votes()
    {
        await using var rig = await Start(voters: 1, cycles: 21 * CyclesPerPart);
        await Write(rig.B, first: 100_000, cycles: 6 * CyclesPerPart);
        await rig.B.Replica.Snapshots.Update();
        await Compact(rig.B);

        await rig.A.Replica.Add(rig.B.Id, default);

        var snapshot = await rig.B.Replica.Snapshots.Load(PersistenceIds.Registry);
        Assert.InRange(snapshot!.Row.SequenceNr, 40 * CyclesPerPart, long.MaxValue);
        Assert.Equal(Describe(rig.A), Describe(rig.B));
        using var database = SqliteDatabase.Open(rig.B.Path);
        Assert.False(await RegistryStreams.IsCompacted(database));

        static IEnumerable<string> Describe(RaftRig.Voter voter) =>
            SqliteJournalFile
                .Read(voter.Path)
                .Where(r => RegistryStreams.Contains(r.PersistenceId))
                .Select(r => $"{r.PersistenceId} {r.SequenceNr}");
    }

    [Fact]
    public async Task Follower_that_is_behind_a_compacted_leader_does_not_hold_up_writes_and_catches_up()
    {
        await using var rig = await Start(voters: 3, cycles: 5);
        await WaitForSameState(rig.A, rig.C);
        await rig.C.Stop();
        await Write(rig.A, first: 5, cycles: 2 * CyclesPerPart, eventsPerEntry: 1);

        // Committed entries reach the journal later, and compaction must include events that the follower lacks.
        await rig.A.Replica.PrepareReplay(isFirst: false);
        await Compact(rig.A);
        var (paused, resume) = (new TaskCompletionSource(), new TaskCompletionSource());
        rig.Delay = request =>
            request is { Copy: not null } && (paused.TrySetResult() || true) ? resume.Task : Task.CompletedTask;

        await rig.C.Start();
        await paused.Task;
        for (var n = 0; n < 20; n++)
            await Write(rig.A, first: 10_000 + n, cycles: 1);
        resume.SetResult();

        await WaitForSameState(rig.A, rig.C);
        using var database = SqliteDatabase.Open(rig.C.Path);
        Assert.True(await RegistryStreams.IsCompacted(database));
    }

    /// <summary>The journal is then ahead of the log, and the next leader sends the same events as entries.</summary>
    [Fact]
    public async Task Follower_keeps_its_seat_if_entries_repeat_the_events_of_an_unfinished_transfer()
    {
        await using var rig = await Start(voters: 3, cycles: 1);
        await WaitForSameState(rig.A, rig.C);
        await rig.C.Stop();
        await Write(rig.A, first: 1, cycles: 2);
        await rig.A.Replica.PrepareReplay(isFirst: false);
        using (var database = SqliteDatabase.Open(rig.C.Path))
        {
            var store = new LogStore(database);
            var (state, entries) = (await store.Load())!.Value;
            using var log = new RaftLog(store, state, entries, _ => { });
            var events = SqliteJournalFile.Read(rig.A.Path).SkipLast(1).Select(row => row.ToProto());
            await log.Extend(new() { Applied = rig.A.Replica.State.End.Index, Events = { events } });
        }

        await rig.C.Start();

        await WaitForSameState(rig.A, rig.C);
        Assert.Empty(rig.C.Reports);
    }

    private static async Task<RaftRig> Start(int voters, int cycles)
    {
        var rig = new RaftRig();
        await Task.WhenAll(rig.All.Select(v => v.Start()));
        await Write(rig.A, first: 0, cycles);
        await rig.A.Replica.Found(new(Guid.NewGuid(), 2, Guid.NewGuid()));
        foreach (var voter in rig.All[1..voters])
            await rig.A.Replica.Add(voter.Id, default);
        return rig;
    }

    /// <summary>Writes the events of networks that are created and removed.</summary>
    private static async Task Write(RaftRig.Voter leader, int first, int cycles, int eventsPerEntry = 1000)
    {
        await leader.Replica.PrepareReplay(isFirst: true);
        using var database = SqliteDatabase.Open(leader.Path);
        var last = new Dictionary<string, long>
        {
            [PersistenceIds.Registry] = await database.LastSequenceNr(PersistenceIds.Registry),
        };
        var rows = RegistryHistoryTests
            .CreateCycles(first, cycles)
            .Select(e =>
                new Wire.Event
                {
                    PersistenceId = e.Id,
                    SequenceNr = last[e.Id] = last.GetValueOrDefault(e.Id) + 1,
                    SerializerId = JournalSerializer.Id,
                    Manifest = JournalEvents.Manifest(e.Event),
                    Payload = Google.Protobuf.ByteString.CopyFrom(JournalEvents.Write(e.Event)),
                }.ToRow()
            );
        await Task.WhenAll(
            rows.Chunk(eventsPerEntry)
                .Select(chunk =>
                    leader.Replica.Write([.. chunk], () =>
                        database.File.Write(new(null, 1, 0, c => c.Insert([.. chunk]), default))
                    )
                )
        );
    }

    private static async Task Compact(RaftRig.Voter voter)
    {
        using var database = SqliteDatabase.Open(voter.Path);
        var compactor = new JournalCompactor(database) { IncludesRegistry = true };
        Assert.NotEqual(0, (await compactor.Run(TimeSpan.Zero, DateTimeOffset.UtcNow, "test", default)).DeletedEvents);
    }

    private static async Task WaitForSameState(RaftRig.Voter leader, RaftRig.Voter follower)
    {
        await leader.Replica.PrepareReplay(isFirst: false);
        await Eventually.True(() => GetEnds(leader).SequenceEqual(GetEnds(follower)), "the streams end alike");
        Assert.Equal(GetState(leader), GetState(follower));
        Compaction.AssertSound(follower.Path);

        static string GetState(RaftRig.Voter voter) =>
            BaselineTests.Describe(
                IpvlanActors.Journal.Inspection.JournalReplay.Run(voter.Path, PersistenceIds.Registry).State
            );

        static IEnumerable<(string, long)> GetEnds(RaftRig.Voter voter) =>
            from stream in SqliteJournalFile.PersistenceIds(voter.Path)
            where RegistryStreams.Contains(stream.PersistenceId)
            select (stream.PersistenceId, stream.LastSequenceNr);
    }
}
