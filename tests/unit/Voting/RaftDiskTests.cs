using IpvlanActors.Raft;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>Tests voters whose disks are slow or hang.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class RaftDiskTests
{
    /// <summary>Exceeds the election and request timeouts, but does not count as hung.</summary>
    private static readonly TimeSpan SlowWrite = TimeSpan.FromSeconds(3);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task One_slow_write_causes_no_election(int slowVoters)
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await rig.A.Write("first");
        var tenure = rig.A.Replica.Tenure;
        var stalls = rig.All[..slowVoters].Select(v => v.Stall()).ToList();

        var write = rig.A.Append("registry", 3, "slow");
        await Task.Delay(SlowWrite);
        stalls.ForEach(s => s.Dispose());

        await write;
        await rig.A.Replica.Confirm();
        Assert.Same(tenure, rig.A.Replica.Tenure);
    }

    [Fact]
    public async Task Leader_whose_disk_hangs_steps_down_although_its_kernel_responds()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await rig.A.Write("first");
        rig.Slow = (rig.A, Task.CompletedTask);
        using var stall = rig.A.Stall();

        await Assert.ThrowsAsync<NotLeadingException>(() => rig.A.Append("registry", 3, "unknown"));
        await RaftRig.Write("after", rig.B, rig.C);

        Assert.Contains("disk", rig.A.Replica.State.Failure, StringComparison.Ordinal);
        stall.Dispose();
        await RaftRig.WaitForEvents("before first unknown after", rig.All);
    }

    [Fact]
    public async Task Healthy_voters_elect_a_leader_while_the_third_hangs()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        using var stall = rig.B.Stall();
        await rig.A.Write("first");

        await rig.A.Stop();
        await rig.A.Start();

        var leader = await RaftRig.Write("after", rig.A, rig.C);
        await Eventually.True(() => leader.Replica.State.Stalled.Contains(rig.B.Id), "the hung voter is listed");
    }

    [Fact]
    public async Task Candidate_waits_for_a_vote_that_takes_longer_than_the_election_timeout()
    {
        await using var rig = await RaftRig.Start(voters: 2);
        var election = rig.A.Replica.Tenure!.Election;
        var stall = new TaskCompletionSource<IDisposable>(TaskCreationOptions.RunContinuationsAsynchronously);
        rig.Delivers = (from, _, request) =>
            from == rig.A && (request?.Vote is null || stall.Task.IsCompleted || stall.TrySetResult(rig.B.Stall()));
        await rig.A.Stop();
        await rig.A.Start();

        using (await stall.Task.WaitAsync(TimeSpan.FromSeconds(30)))
            await Task.Delay(SlowWrite);

        await RaftRig.Write("after", rig.A);
        Assert.Equal(election + 1, rig.A.Replica.Tenure!.Election);
    }

    [Fact]
    public async Task Working_follower_is_not_removed_while_the_other_one_hangs()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        using var stall = rig.B.Stall();

        await Assert.ThrowsAsync<IOException>(() => rig.A.Replica.Remove(rig.C.Seat));

        Assert.Equal(3, rig.A.Replica.State.Voters.Count);
        await rig.A.Write("after");
    }

    [Fact]
    public async Task Leader_keeps_its_tenure_if_the_successor_hangs()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        var tenure = rig.A.Replica.Tenure;
        using var stall = rig.B.Stall();

        await Assert.ThrowsAsync<IOException>(() => rig.A.Replica.HandOver(rig.B.Seat));

        Assert.Same(tenure, rig.A.Replica.Tenure);
    }
}
