using IpvlanActors.Raft;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>Tests copying the journal, disk failures, and crashes while the voters change.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class ReplicaTests
{
    [Fact]
    public async Task New_voter_gets_a_large_journal_in_place_of_its_own_and_reuses_no_position()
    {
        await using var rig = await RaftRig.Start(voters: 1);
        await rig.A.Write("large", bytes: 3_000_000);
        await rig.B.Write("standalone");
        await rig.B.Append("host", 1, "own");
        await rig.B.Append("network-1", 1, "removed");
        var last = SqliteJournalFile.MaxOrdering(rig.B.Path);

        await rig.A.Replica.Add(rig.B.Id, default);

        var rows = SqliteJournalFile.Read(rig.B.Path).ToList();
        Assert.Equal(["own", "before", "large"], rows.Select(r => r.Manifest));
        Assert.True(rows[1].Ordering > last);
    }

    [Fact]
    public async Task Follower_that_is_behind_the_trimmed_log_catches_up_from_a_copy()
    {
        const int Count = 3 * RaftLog.RetainedEntries;
        await using var rig = await RaftRig.Start(voters: 3);
        await rig.C.Stop();
        var before = SqliteJournalFile.Read(rig.C.Path).Single();
        await Task.WhenAll(Enumerable.Range(1, Count).Select(n => rig.A.Append("network-1", n, $"claim-{n}-")));
        await RaftRig.Write("trimmed", rig.A, rig.B);
        Assert.False(rig.A.HasLogged("claim-1-"));

        await rig.A.Stop();
        await rig.C.Start();
        await RaftRig.Write("after", rig.B, rig.C);

        await RaftRig.WaitForEvents("before trimmed after", rig.B, rig.C);
        Assert.Equal(Count, SqliteJournalFile.ReadStream(rig.C.Path, "network-1").Count());
        Assert.Equal(before.Ordering, SqliteJournalFile.Read(rig.C.Path).First().Ordering);
    }

    [Fact]
    public async Task Leader_with_a_full_disk_is_replaced_and_votes_again_when_there_is_space()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        var seat = rig.A.Seat;
        await LimitPages(1);

        await Assert.ThrowsAnyAsync<Exception>(() => rig.A.Write("unknown", bytes: 100_000));
        await RaftRig.Write("after", rig.B, rig.C);
        await Assert.ThrowsAnyAsync<Exception>(rig.A.Replica.Refresh);
        Assert.Contains("full", rig.A.Replica.State.Failure, StringComparison.Ordinal);

        await LimitPages(100_000);
        await rig.A.Replica.Refresh();
        Assert.Equal(seat, rig.A.Seat);
        await Eventually.True(() => rig.A.Events.EndsWith("after", StringComparison.Ordinal), "it has caught up");

        async Task LimitPages(int pages)
        {
            using var database = SqliteDatabase.Open(rig.A.Path);
            await database.File.Write(new(null, 1, 0, c => c.Scalar($"PRAGMA max_page_count = {pages}"), default));
        }
    }

    [Fact]
    public async Task Wait_for_a_commit_ends_when_the_disk_fails_even_if_the_leadership_does_not()
    {
        await using var rig = await RaftRig.Start(voters: 1);
        await rig.A.Stop();
        using var database = SqliteDatabase.Open(rig.A.Path);
        var store = new LogStore(database);
        var (state, entries) = (await store.Load())!.Value;
        using var log = new RaftLog(store, state, entries, _ => { });
        await database.File.Write(new(null, 1, 0, c => c.Scalar("PRAGMA max_page_count = 1"), default));
        var waiting = log.WaitForCommit(log.LastIndex + 1, default);

        await Assert.ThrowsAnyAsync<Exception>(() => log.SaveVote(log.Term + 1, new string('x', 1_000_000)));

        await Assert.ThrowsAsync<NotLeadingException>(() => waiting.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    /// <summary>
    /// Growing to three voters and shrinking again takes about 22 requests. All hosts stop when a given one is sent.
    /// </summary>
    [Fact]
    public Task Voter_changes_survive_a_crash_at_every_request() =>
        Parallel.ForEachAsync(
            Enumerable.Range(1, 26),
            new ParallelOptions { MaxDegreeOfParallelism = 8 },
            async (request, _) => await CrashAt(request)
        );

    private static async Task CrashAt(int request)
    {
        await using var rig = await RaftRig.Start(voters: 1);
        var (crashed, sent, leader) = (new TaskCompletionSource(), 0, rig.A.Replica);
        rig.Delivers = (_, _, _) => Interlocked.Increment(ref sent) < request || (crashed.TrySetResult() && false);
        await Task.WhenAny(crashed.Task, GrowAndShrink());
        await Task.WhenAll(rig.All.Select(v => v.Stop())).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var acknowledged = rig.A.Events;

        rig.Heal();
        await Task.WhenAll(rig.All.Select(v => v.Start()));
        var successor = await RaftRig.Write("after", rig.All);

        await successor.Replica.PrepareReplay(isFirst: false);
        Assert.StartsWith(acknowledged, successor.Events, StringComparison.Ordinal);
        var voters = rig.All.Where(v => successor.Replica.State.Voters.Contains(v.Seat));
        await RaftRig.WaitForEvents(successor.Events, [.. voters]);

        async Task GrowAndShrink()
        {
            await leader.Add(rig.B.Id, default);
            await leader.Add(rig.C.Id, default);
            await rig.A.Write("three");
            await leader.Remove(rig.B.Seat);
            await leader.Remove(rig.C.Seat);
        }
    }
}
