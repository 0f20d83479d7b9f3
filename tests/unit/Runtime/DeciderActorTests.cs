using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class DeciderActorTests : ActorTestBase
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private readonly Gate _gate;
    private readonly IActorRef _tally;

    public DeciderActorTests()
        : base(GateJournal.Config)
    {
        _gate = Gate.Of(Sys);
        _tally = Start();
        Watch(_tally);
    }

    [Fact]
    public async Task Events_are_not_visible_until_they_are_persisted()
    {
        _gate.Close();
        var reply = _tally.Ask<TallyReply>(new Take(3), WaitTimeout);
        await WaitForWrites(1);
        Assert.Equal(new TallyReply(null, Stored: 0, CallbackTotal: 0), await QueryState());
        Assert.False(reply.IsCompleted);

        _gate.Open();

        Assert.Equal(new TallyReply(null, Stored: 3, CallbackTotal: 3), await reply);
    }

    [Fact]
    public async Task Commands_received_during_a_write_are_batched_into_the_next_write()
    {
        _gate.Close();
        var replies = new List<Task<TallyReply>> { _tally.Ask<TallyReply>(new Take(1), WaitTimeout) };
        await WaitForWrites(1);
        replies.AddRange(Enumerable.Range(0, 5).Select(_ => _tally.Ask<TallyReply>(new Take(1), WaitTimeout)));
        await QueryState();

        _gate.Open();

        var all = await Task.WhenAll(replies);
        Assert.Equal(2, _gate.Writes.Length);
        Assert.Equal(5, _gate.Writes[1].Length);
        Assert.Equal(1, all[0].Stored);
        Assert.All(all[1..], a => Assert.Equal(new TallyReply(null, Stored: 6, CallbackTotal: 6), a));
    }

    [Fact]
    public async Task Batch_is_persisted_in_one_write_and_becomes_visible_atomically()
    {
        _gate.Close();
        _tally.Tell(new TakeBatch(1, 2, TallyDecider.Limit), TestActor);
        await WaitForWrites(1);
        Assert.Equal(new TallyReply(null, Stored: 0, CallbackTotal: 0), await QueryState());
        await ExpectNoMsgAsync(TimeSpan.FromMilliseconds(50));

        _gate.Open();

        var replies = new[]
        {
            await ExpectMsgAsync<TallyReply>(WaitTimeout),
            await ExpectMsgAsync<TallyReply>(WaitTimeout),
            await ExpectMsgAsync<TallyReply>(WaitTimeout),
        };
        Assert.All(replies, a => Assert.Equal((3, 3), (a.Stored, a.CallbackTotal)));
        Assert.Equal([null, null, TallyDecider.TooMany], replies.Select(a => a.Refusal?.Code));
        Assert.Equal(3, Assert.Single(_gate.Writes).Length);
    }

    [Fact]
    public async Task Decisions_take_pending_events_into_account()
    {
        _gate.Close();
        var first = _tally.Ask<TallyReply>(new Take(TallyDecider.Limit), WaitTimeout);
        await WaitForWrites(1);
        var second = _tally.Ask<TallyReply>(new Take(1), WaitTimeout);
        await QueryState();
        Assert.False(second.IsCompleted, "the refusal was sent before the events it depends on were persisted");

        _gate.Open();

        Assert.Null((await first).Refusal);
        Assert.Equal(TallyDecider.TooMany, (await second).Refusal?.Code);
        Assert.Single(_gate.Writes);
    }

    [Fact]
    public async Task Replies_are_sent_in_request_order()
    {
        _gate.Close();
        foreach (var count in new[] { 1, TallyDecider.Limit, 2, TallyDecider.Limit, 0 })
            _tally.Tell(new Take(count), TestActor);
        await WaitForWrites(1);
        _gate.Open();

        var refused = new List<bool>();
        for (var n = 0; n < 5; n++)
            refused.Add((await ExpectMsgAsync<TallyReply>(WaitTimeout)).Refusal is not null);
        Assert.Equal([false, true, false, true, false], refused);
    }

    [Fact]
    public async Task Command_without_events_gets_a_reply_without_a_write()
    {
        Assert.Null((await _tally.Ask<TallyReply>(new Take(0), WaitTimeout)).Refusal);
        Assert.NotNull((await _tally.Ask<TallyReply>(new Take(TallyDecider.Limit + 1), WaitTimeout)).Refusal);
        Assert.Empty(_gate.Writes);
    }

    [Fact]
    public async Task Journal_failure_fails_all_pending_requests_and_stops_the_actor()
    {
        _gate.Close();
        var replies = new List<Task<TallyReply>> { _tally.Ask<TallyReply>(new Take(1), WaitTimeout) };
        await WaitForWrites(1);
        replies.Add(_tally.Ask<TallyReply>(new Take(1), WaitTimeout));
        replies.Add(_tally.Ask<TallyReply>(new Take(0), WaitTimeout));
        await QueryState();

        _gate.Break(new IOException("No space left on device"));

        Assert.All(await Task.WhenAll(replies), a => Assert.True(RefusalCodes.HasStopped(a.Refusal?.Code)));
        await ExpectTerminatedAsync(_tally, WaitTimeout);
        Assert.Single(_gate.Writes);
    }

    [Fact]
    public async Task Actor_exception_fails_all_pending_requests()
    {
        _gate.Close();
        var replies = new List<Task<TallyReply>> { _tally.Ask<TallyReply>(new Take(1), WaitTimeout) };
        await WaitForWrites(1);
        replies.Add(_tally.Ask<TallyReply>(new Take(1), WaitTimeout));
        await QueryState();

        _tally.Tell(new InvalidOperationException("injected fault"));

        Assert.All(await Task.WhenAll(replies), a => Assert.True(RefusalCodes.HasStopped(a.Refusal?.Code)));
    }

    [Fact]
    public async Task Recovery_restores_the_acknowledged_state()
    {
        foreach (var count in new[] { 2, 3, TallyDecider.Limit, 1 })
            await _tally.Ask<TallyReply>(new Take(count), WaitTimeout);
        Sys.Stop(_tally);
        await ExpectTerminatedAsync(_tally, WaitTimeout);

        Assert.Equal(new TallyReply(null, Stored: 6, CallbackTotal: 0), await QueryState(Start()));
    }

    private IActorRef Start() => Sys.ActorOf(Props.Create<TallyActor>("tally"));

    private Task<TallyReply> QueryState() => QueryState(_tally);

    /// <summary>Queries the state. Also acts as a barrier, because earlier messages are processed first.</summary>
    private static Task<TallyReply> QueryState(IActorRef tally) => tally.Ask<TallyReply>("show", WaitTimeout);

    private Task WaitForWrites(int count) => Eventually.True(() => _gate.Writes.Length == count, $"{count} writes");
}
