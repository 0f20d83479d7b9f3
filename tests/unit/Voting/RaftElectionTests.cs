using IpvlanActors.Raft;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>Tests handing over the leadership, and elections with broken paths.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class RaftElectionTests
{
    /// <summary>The successor has voted only moments before it is handed the leadership in turn.</summary>
    [Fact]
    public async Task Each_leader_of_a_rolling_restart_has_a_successor_before_it_stops()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        var leader = await RaftRig.Write("0", rig.All);
        for (var round = 1; round <= 4; round++)
        {
            var (election, isElected) = (leader.Replica.Tenure!.Election, false);
            rig.Delivers = (_, _, request) =>
            {
                if (request is { Append: not null } && request.Term > election)
                    Volatile.Write(ref isElected, true);
                return true;
            };

            await leader.Replica.Retire();

            Assert.True(Volatile.Read(ref isElected));
            await leader.Stop();
            await leader.Start();
            leader = await RaftRig.Write($"{round}", rig.All);
            Assert.Equal(election + 1, leader.Replica.Tenure!.Election);
        }

        await RaftRig.WaitForEvents("before 0 1 2 3 4", rig.All);
    }

    [Fact]
    public async Task Stopping_leader_passes_over_a_hung_follower_and_loses_no_concurrent_write()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await rig.A.Write("first");
        using var stall = rig.B.Stall();
        var writing = WriteUntilRefused();

        await rig.A.Replica.Retire();

        Assert.Same(rig.C, await RaftRig.Write("after", rig.All));
        Assert.True(SqliteJournalFile.ReadStream(rig.C.Path, "network-1").Count() >= await writing);

        async Task<int> WriteUntilRefused()
        {
            for (var acknowledged = 0; ; acknowledged++)
            {
                var write = rig.A.Append("network-1", acknowledged + 1, "claim");
                await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!write.IsCompletedSuccessfully)
                    return acknowledged;
            }
        }
    }

    [Fact]
    public async Task Leader_stops_although_it_reaches_no_successor()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await RaftRig.Write("shared", rig.A);
        await RaftRig.WaitForEvents("before shared", rig.All);
        rig.Isolate(rig.A);

        await rig.A.Replica.Retire();

        await RaftRig.Write("after", rig.B, rig.C);
    }

    [Fact]
    public async Task New_leader_updates_a_lagging_follower_without_waiting_for_the_dead_one()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await RaftRig.Write("shared", rig.A);
        await RaftRig.WaitForEvents("before shared", rig.All);
        var election = rig.A.Replica.Tenure!.Election;
        rig.Isolate(rig.C);
        await rig.A.Write("missed");
        await rig.A.Stop();
        rig.Heal();

        Assert.Same(rig.B, await RaftRig.Write("after", rig.B, rig.C));

        Assert.Equal(election + 1, rig.B.Replica.Tenure!.Election);
        await RaftRig.WaitForEvents("before shared missed after", rig.B, rig.C);
    }

    /// <summary>Each follower receives the other's pre-vote after it has sent its own.</summary>
    [Fact]
    public async Task Followers_that_time_out_together_do_not_split_the_vote()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await RaftRig.Write("shared", rig.A);
        await RaftRig.WaitForEvents("before shared", rig.All);
        var election = rig.A.Replica.Tenure!.Election;
        var (b, c) = (new TaskCompletionSource(), new TaskCompletionSource());
        rig.Delay = request =>
        {
            if (request?.PreVote is null)
                return Task.CompletedTask;
            (request.Sender.Seat.ToGuid() == rig.B.Seat.Id ? b : c).TrySetResult();
            return Task.WhenAll(b.Task, c.Task);
        };
        await rig.A.Stop();

        var leader = await RaftRig.Write("after", rig.B, rig.C);

        Assert.Equal(election + 1, leader.Replica.Tenure!.Election);
    }

    /// <param name="toFollower">The percentage of the leader's requests to one follower that are lost.</param>
    /// <param name="toLeader">The same for that follower's requests to the leader.</param>
    [Theory]
    [InlineData(100, 100)]
    [InlineData(100, 0)]
    [InlineData(55, 55)]
    public async Task Follower_with_a_broken_path_does_not_depose_the_leader(int toFollower, int toLeader)
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await RaftRig.Write("shared", rig.A);
        await RaftRig.WaitForEvents("before shared", rig.All);
        var (tenure, random, timeouts) = (rig.A.Replica.Tenure, new Random(1), 0);
        rig.Delivers = (from, to, request) =>
        {
            if (from == rig.B && to == rig.A && request is { Group: not null, PreVote: null })
                Interlocked.Increment(ref timeouts);
            var loss = (from == rig.A && to == rig.B ? toFollower : 0) + (from == rig.B && to == rig.A ? toLeader : 0);
            lock (random)
                return random.Next(100) >= loss;
        };

        await Eventually.True(() => Volatile.Read(ref timeouts) >= 2, "the follower has timed out twice");

        await rig.A.Write("after");
        Assert.Same(tenure, rig.A.Replica.Tenure);
    }
}
