using Google.Protobuf;
using IpvlanActors.Raft;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using Wire = IpvlanActors.Raft.Wire;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>Tests each guard without which the Raft library loses writes or stalls.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class RaftGuardTests
{
    [Fact]
    public async Task Write_is_acknowledged_only_once_the_leader_and_a_follower_have_stored_it()
    {
        await using var rig = await RaftRig.Start(voters: 2);
        foreach (var slow in rig.All[..2])
        {
            using var disk = SqliteDatabase.Open(slow.Path);
            using var resume = new ManualResetEventSlim();
            var (text, other) = ($"held-{slow.Id}", slow == rig.A ? rig.B : rig.A);
            await rig.A.Replica.PrepareReplay(isFirst: true);
            _ = disk.File.Write(new(null, 1, 0, _ => resume.Wait(), default));

            var write = rig.A.Append(text, 1, text);
            await Eventually.True(() => other.HasLogged(text), "the other voter has stored the entry");
            await Task.Delay(200);
            var wasAcknowledged = write.IsCompletedSuccessfully;
            resume.Set();

            Assert.False(wasAcknowledged);
            await write;
            Assert.True(slow.HasLogged(text));
        }
    }

    /// <summary>The library raises a deposed leader's term before it stops accepting that leader's writes.</summary>
    [Fact]
    public async Task Entry_of_a_deposed_leader_is_refused_instead_of_getting_its_successors_term()
    {
        await using var rig = await RaftRig.Start(voters: 1);
        await rig.A.Stop();
        using var database = SqliteDatabase.Open(rig.A.Path);
        var store = new LogStore(database);
        var (state, entries) = (await store.Load())!.Value;
        using var log = new RaftLog(store, state, entries, _ => { });
        var (term, end) = (log.Term, log.LastIndex);

        await log.SaveVote(term + 1, "");

        Assert.Throws<NotLeadingException>(() => log.Append(new Wire.Entry { Term = term }, default));
        Assert.Equal(end, log.LastIndex);
    }

    [Fact]
    public async Task Deposed_leader_acknowledges_and_confirms_nothing_and_its_entry_is_replaced()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await rig.A.Write("shared");
        rig.Isolate(rig.A);
        var (write, read) = (rig.A.Append("registry", 3, "lost"), rig.A.Replica.Confirm());

        await RaftRig.Write("kept", rig.B, rig.C);

        await Assert.ThrowsAsync<NotLeadingException>(() => write);
        await Assert.ThrowsAnyAsync<Exception>(() => read);
        rig.Heal();
        await RaftRig.WaitForEvents("before shared kept", rig.All);
    }

    [Fact]
    public async Task Slow_leader_keeps_its_term_and_is_replaced_once_it_stops()
    {
        await using var rig = await RaftRig.Start(3);
        var (leader, resumed) = (await RaftRig.Write("first", rig.All), new TaskCompletionSource());
        await RaftRig.WaitForEvents("before first", rig.All); // Both followers now know their seats.
        var tenure = leader.Replica.Tenure;
        rig.Slow = (leader, resumed.Task);
        await Eventually.True(() => rig.Waiting.Count == 2, "both followers have timed out");
        await Task.Delay(2 * Packets.SlowCheckInterval); // Exceeds the time that a dead leader gets to respond.
        resumed.SetResult();

        await RaftRig.Write("second", rig.All);
        Assert.Same(tenure, leader.Replica.Tenure);

        await leader.Stop();
        await RaftRig.Write("third", rig.All);
    }

    [Fact]
    public async Task Registry_of_an_earlier_tenure_cannot_write_when_its_host_leads_again()
    {
        await using var rig = await RaftRig.Start(voters: 2);
        await rig.A.Replica.HandOver(rig.B.Seat);
        Assert.Same(rig.B, await RaftRig.Write("other", rig.A, rig.B));
        await rig.B.Replica.HandOver(rig.A.Seat);
        await Eventually.True(() => rig.A.Leads, "the first host leads again");

        await Assert.ThrowsAsync<NotLeadingException>(() => rig.A.Append("network-1", 1, "stale"));
    }

    [Fact]
    public async Task Leader_that_restarts_before_the_second_voter_knows_of_its_seat_is_elected_again()
    {
        await using var rig = await RaftRig.Start(voters: 1);
        rig.Delivers = (_, _, request) => request?.Append is null;
        await rig.A.Replica.Add(rig.B.Id, default);
        await rig.A.Stop();
        Assert.Single(rig.B.Replica.State.Voters);

        rig.Heal();
        await rig.A.Start();

        await RaftRig.Write("after", rig.A, rig.B);
    }

    [Fact]
    public async Task Survivors_elect_a_leader_if_it_dies_before_the_third_voter_knows_of_its_seat()
    {
        await using var rig = await RaftRig.Start(voters: 2);
        rig.Delivers = (_, to, request) => to != rig.C || request?.Append is null;
        await rig.A.Replica.Add(rig.C.Id, default);
        await rig.A.Stop();
        Assert.Equal(2, rig.C.Replica.State.Voters.Count);

        rig.Heal();

        await RaftRig.Write("after", rig.B, rig.C);
        await RaftRig.WaitForEvents("before after", rig.B, rig.C);
    }

    /// <summary>
    /// Without the check, the reverted voter and the lagging one would elect a leader that lacks a write.
    /// </summary>
    [Fact]
    public async Task Reverted_voter_gives_up_its_seat_instead_of_voting()
    {
        await using var rig = await RaftRig.Start(voters: 3);
        await rig.B.Stop();
        var snapshot = await File.ReadAllBytesAsync(rig.B.Path);
        await rig.B.Start();
        await RaftRig.Write("seen", rig.All);
        await RaftRig.WaitForEvents("before seen", rig.All);
        await RaftRig.Write("witnessed", rig.All);
        await RaftRig.WaitForEvents("before seen witnessed", rig.All);
        await rig.C.Stop();
        await RaftRig.Write("at-risk", rig.A, rig.B);
        await Task.WhenAll(rig.A.Stop(), rig.B.Stop());

        await File.WriteAllBytesAsync(rig.B.Path, snapshot);
        await Task.WhenAll(rig.B.Start(), rig.C.Start());

        await Eventually.True(() => rig.B.Replica.State.Failure.Length > 0, "the revert is detected");
        await rig.B.Replica.Refresh();
        Assert.False(rig.B.Replica.State.HasSeat);
        Assert.False(rig.C.Leads);
        await rig.A.Start();
        await RaftRig.Write("after", rig.A, rig.C);
        await RaftRig.WaitForEvents("before seen witnessed at-risk after", rig.A, rig.C);
    }

    [Fact]
    public async Task Copied_journal_has_no_seat_but_keeps_the_entries_that_it_had_not_applied()
    {
        await using var rig = await RaftRig.Start(voters: 2);
        await rig.A.Write("acknowledged");
        await Task.WhenAll(rig.A.Stop(), rig.B.Stop());

        rig.B.Journal = "copy";
        await rig.B.Start();

        Assert.False(rig.B.Replica.State.HasSeat);
        Assert.Contains("copied or restored", Assert.Single(rig.B.Reports), StringComparison.Ordinal);
        Assert.Equal("before acknowledged", rig.B.Events);
    }

    [Theory]
    [InlineData(Packets.Version, true)]
    [InlineData(Packets.Version + 1, false)]
    public async Task Voter_answers_only_its_own_protocol_version(uint version, bool isAnswered)
    {
        await using var rig = await RaftRig.Start(voters: 1);
        var state = rig.A.Replica.State;
        var request = new Wire.Request
        {
            Group = state.Group.ToProto(),
            Seat = state.Seat.ToBytes(),
            Sender = new(),
        };
        var packet = new Wire.Packet { Version = version, Data = request.ToByteString() };

        Assert.Equal(isAnswered, (await rig.A.Replica.Receive(packet.ToByteArray())).Length > 0);
    }
}
