using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Conformance;

/// <summary>The contract that Akka.Persistence and this project require of every journal.</summary>
public abstract class JournalSpec(Plugin plugin) : PluginSpec(plugin)
{
    [Fact]
    public async Task Events_are_replayed_unchanged_and_in_order()
    {
        await WriteEvents(Id, 1, 5);
        await WriteEvents(Id, 6, 12);

        var (events, highest) = await ReplayEvents(Id);

        Assert.Equal(Enumerable.Range(1, 12).Select(nr => (object)Event(nr)), Payloads(events));
        Assert.Equal(Enumerable.Range(1, 12).Select(nr => (long)nr), SequenceNumbers(events));
        Assert.All(events, e => Assert.Equal(Id, e.PersistenceId));
        Assert.Equal(12, highest);
    }

    [Fact]
    public async Task Events_carry_their_write_timestamp()
    {
        var before = DateTime.UtcNow.AddSeconds(-1);
        await WriteEvents(Id, 1, 1);

        var (events, _) = await ReplayEvents(Id);

        Assert.InRange(new DateTime(events[0].Timestamp, DateTimeKind.Utc), before, DateTime.UtcNow.AddSeconds(1));
    }

    [Fact]
    public async Task Unknown_persistence_ID_has_no_events_and_sequence_number_zero()
    {
        await WriteEvents(Id, 1, 3);

        var (events, highest) = await ReplayEvents(Id + "-of-nobody");

        Assert.Empty(events);
        Assert.Equal(0, highest);
    }

    [Theory]
    [InlineData("it's")]
    [InlineData("a\"b; DROP TABLE event_journal --")]
    [InlineData("größe/☃")]
    public async Task Persistence_ID_can_be_any_text_and_is_case_sensitive(string text)
    {
        var id = $"{Id}-{text}";
        await WriteEvents(id, 1, 2);
        await WriteEvents(id.ToUpperInvariant(), 1, 4);

        Assert.Equal(2, (await ReplayEvents(id)).Highest);
        Assert.Equal(4, (await ReplayEvents(id.ToUpperInvariant())).Events.Length);
    }

    [Theory]
    [InlineData(1, 10, long.MaxValue, new long[] { 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 })]
    [InlineData(3, 5, long.MaxValue, new long[] { 3, 4, 5 })]
    [InlineData(4, 4, long.MaxValue, new long[] { 4 })]
    [InlineData(0, 2, long.MaxValue, new long[] { 1, 2 })]
    [InlineData(8, long.MaxValue, long.MaxValue, new long[] { 8, 9, 10 })]
    [InlineData(2, long.MaxValue, 3, new long[] { 2, 3, 4 })]
    [InlineData(2, 3, 5, new long[] { 2, 3 })]
    [InlineData(1, long.MaxValue, 0, new long[0])]
    [InlineData(5, 4, long.MaxValue, new long[0])]
    public async Task Replay_respects_its_bounds_and_reports_the_highest_sequence_number(
        long from,
        long to,
        long max,
        long[] expected
    )
    {
        await WriteEvents(Id, 1, 10);

        var (events, highest) = await ReplayEvents(Id, from, to, max);

        Assert.Equal(expected, SequenceNumbers(events));
        Assert.Equal(10, highest);
    }

    [Fact]
    public async Task Replay_starting_after_the_last_event_is_empty()
    {
        await WriteEvents(Id, 1, 10);

        var (events, highest) = await ReplayEvents(Id, from: 11);

        Assert.Empty(events);
        Assert.Equal(ExpectedHighestWhenReplayingPastEnd, highest);
    }

    [Fact]
    public async Task Actor_continues_after_a_rejected_event_and_recovers_without_it()
    {
        var probe = CreateTestProbe();
        var actor = Plugin.System.ActorOf(Props.Create<PersistingTestActor>(Id));
        foreach (var @event in (object[])[Event(1), new Unwritable(), Event(3)])
            actor.Tell(@event, probe);
        await probe.ExpectMsgAsync<string>(m => Assert.Equal("stored 1", m));
        await probe.ExpectMsgAsync<string>(m => Assert.Equal("rejected 2", m));
        await probe.ExpectMsgAsync<string>(m => Assert.Equal("stored 3", m));
        await actor.GracefulStop(TimeSpan.FromSeconds(10));

        Plugin.System.ActorOf(Props.Create<PersistingTestActor>(Id)).Tell("state?", probe);

        await probe.ExpectMsgAsync<string>(m => Assert.Equal("event 1, event 3", m));
    }

    [Fact]
    public async Task An_atomic_write_is_acknowledged_and_stored_event_by_event()
    {
        await WriteAndExpectSuccess(CreateTestProbe(), Atomic(Id, (1, Event(1)), (2, Event(2)), (3, Event(3))));

        Assert.Equal([Event(1), Event(2), Event(3)], Payloads((await ReplayEvents(Id)).Events));
    }

    [Fact]
    public async Task Atomic_write_with_a_duplicate_sequence_number_stores_nothing()
    {
        await WriteEvents(Id, 1, 2);
        var probe = CreateTestProbe();
        var write = Atomic(Id, (3, new Noted("twin 3")), (4, new Noted("twin 4")), (2, new Noted("twin 2")));

        SendWrites(probe, write);
        await ExpectWriteFailure(probe, write);

        var (events, highest) = await ReplayEvents(Id);
        Assert.Equal([Event(1), Event(2)], Payloads(events));
        Assert.Equal(2, highest);
    }

    [Fact]
    public async Task Duplicate_sequence_number_fails_without_affecting_concurrent_writers()
    {
        await WriteEvents(Id, 1, 3);
        var writers = Enumerable
            .Range(0, 30)
            .Select(i =>
                (
                    Probe: CreateTestProbe(),
                    Write: i == 15 ? Atomic(Id, (3, new Noted("twin"))) : Atomic($"{Id}-{i}", (1, Event(1)))
                )
            )
            .ToArray();

        foreach (var (probe, write) in writers)
            SendWrites(probe, write);

        var cause = await ExpectWriteFailure(writers[15].Probe, writers[15].Write);
        Assert.Contains("UNIQUE", cause.ToString(), StringComparison.OrdinalIgnoreCase);
        foreach (var (probe, write) in writers.Where((_, i) => i != 15))
            await ExpectWriteSuccess(probe, write);
        Assert.Equal([Event(1), Event(2), Event(3)], Payloads((await ReplayEvents(Id)).Events));
        Assert.Equal([Event(1)], Payloads((await ReplayEvents($"{Id}-29")).Events));
    }

    [Fact]
    public async Task Deletion_keeps_later_events_and_other_persistence_IDs()
    {
        await WriteEvents(Id, 1, 6);
        await WriteEvents(Id + "-other", 1, 6);

        await DeleteEvents(Id, 4);

        var (events, highest) = await ReplayEvents(Id);
        Assert.Equal([5, 6], SequenceNumbers(events));
        Assert.Equal(6, highest);
        Assert.Equal(6, (await ReplayEvents(Id + "-other")).Events.Length);
    }

    [Theory]
    [InlineData(6)]
    [InlineData(100)]
    [InlineData(long.MaxValue)]
    public async Task Highest_sequence_number_is_kept_when_all_events_are_deleted(long to)
    {
        await WriteEvents(Id, 1, 6);

        await DeleteEvents(Id, to);
        await DeleteEvents(Id, to);

        var (events, highest) = await ReplayEvents(Id);
        Assert.Empty(events);
        Assert.Equal(6, highest);
    }

    [Fact]
    public async Task Sequence_numbers_continue_after_all_events_are_deleted()
    {
        await WriteEvents(Id, 1, 3);
        await DeleteEvents(Id, 3);
        await WriteEvents(Id, 4, 5);
        await DeleteEvents(Id, 4);

        var (events, highest) = await ReplayEvents(Id);
        Assert.Equal([5], SequenceNumbers(events));
        Assert.Equal(5, highest);
    }

    [Fact]
    public async Task Last_sequence_number_cannot_be_reused_after_deletion()
    {
        await WriteEvents(Id, 1, 3);
        await DeleteEvents(Id, 3);
        var probe = CreateTestProbe();
        var late = Atomic(Id, (3, new Noted("twin")));

        SendWrites(probe, late);

        await ExpectWriteFailure(probe, late);
        Assert.Empty((await ReplayEvents(Id)).Events);
    }

    [Fact]
    public async Task Deleting_from_an_unknown_persistence_ID_succeeds()
    {
        await DeleteEvents(Id, 10);

        Assert.Equal(0, (await ReplayEvents(Id)).Highest);
    }

    [Fact]
    public async Task Unserializable_event_rejects_only_its_own_atomic_write()
    {
        var probe = CreateTestProbe();
        SendWrites(
            probe,
            Atomic(Id, (1, Event(1))),
            Atomic(Id, (2, Event(2)), (3, new Unwritable())),
            Atomic(Id, (4, Event(4)))
        );

        await probe.ExpectMsgAsync<WriteMessagesSuccessful>();
        Assert.Equal(1, (await probe.ExpectMsgAsync<WriteMessageSuccess>()).Persistent.SequenceNr);
        Assert.Equal(2, (await probe.ExpectMsgAsync<WriteMessageRejected>()).Persistent.SequenceNr);
        var rejected = await probe.ExpectMsgAsync<WriteMessageRejected>();
        Assert.Contains("simulated serialization failure", rejected.Cause.ToString(), StringComparison.Ordinal);
        Assert.Equal(4, (await probe.ExpectMsgAsync<WriteMessageSuccess>()).Persistent.SequenceNr);
        var (events, _) = await ReplayEvents(Id);
        Assert.Equal([1, 4], SequenceNumbers(events));
    }

    [Fact]
    public async Task Single_rejected_write_stores_nothing()
    {
        var probe = CreateTestProbe();
        SendWrites(probe, Atomic(Id, (1, new Unwritable())));

        await probe.ExpectMsgAsync<WriteMessagesSuccessful>();
        await probe.ExpectMsgAsync<WriteMessageRejected>();
        Assert.Equal(0, (await ReplayEvents(Id)).Highest);
    }

    [Fact]
    public async Task Tagged_event_is_replayed_without_its_wrapper()
    {
        await WriteAndExpectSuccess(CreateTestProbe(), Atomic(Id, (1, new Tagged(Event(1), ["red", "blue"]))));

        Assert.Equal([Event(1)], Payloads((await ReplayEvents(Id)).Events));
    }

    [Fact]
    public async Task Large_event_round_trips()
    {
        var large = new Noted(new string('x', 5_000_000) + "end");
        await WriteAndExpectSuccess(CreateTestProbe(), Atomic(Id, (1, large)));

        Assert.Equal([large], Payloads((await ReplayEvents(Id)).Events));
    }

    [Fact]
    public async Task Concurrent_writers_are_all_acknowledged_and_replay_their_own_events()
    {
        const int Writers = 40,
            EventsPerWriter = 10;
        var probes = Enumerable.Range(0, Writers).Select(_ => CreateTestProbe()).ToArray();
        for (var nr = 1; nr <= EventsPerWriter; nr++)
        {
            for (var w = 0; w < Writers; w++)
                SendWrites(probes[w], Atomic($"{Id}-{w}", (nr, new Noted($"{w}: {nr}"))));
        }

        foreach (var probe in probes)
        {
            for (var nr = 1; nr <= EventsPerWriter; nr++)
            {
                await probe.ExpectMsgAsync<WriteMessagesSuccessful>();
                Assert.Equal(nr, (await probe.ExpectMsgAsync<WriteMessageSuccess>()).Persistent.SequenceNr);
            }
        }

        for (var w = 0; w < Writers; w++)
        {
            Assert.Equal(
                Enumerable.Range(1, EventsPerWriter).Select(nr => (object)new Noted($"{w}: {nr}")),
                Payloads((await ReplayEvents($"{Id}-{w}")).Events)
            );
        }
    }

    [Fact]
    public async Task Recovery_includes_in_flight_writes_for_its_persistence_ID()
    {
        var writer = CreateTestProbe();
        var reader = CreateTestProbe();
        SendWrites(writer, [.. Enumerable.Range(1, 200).Select(nr => Atomic(Id, (nr, Event(nr))))]);
        Journal.Tell(new ReplayMessages(1, long.MaxValue, long.MaxValue, Id, reader), reader);

        var (events, highest) = await ReceiveReplay(reader);

        Assert.Equal(200, highest);
        Assert.Equal(200, events.Length);
    }

    [Fact]
    public async Task Acknowledged_writes_survive_an_actor_system_restart()
    {
        await WriteEvents(Id, 1, 20);
        await WriteEvents(Id + "-deleted", 1, 4);
        await DeleteEvents(Id + "-deleted", 4);

        await Plugin.Restart();

        Assert.Equal(
            Enumerable.Range(1, 20).Select(nr => (object)Event(nr)),
            Payloads((await ReplayEvents(Id)).Events)
        );
        Assert.Equal(4, (await ReplayEvents(Id + "-deleted")).Highest);
    }

    /// <summary>
    /// The highest sequence number that the journal reports when it holds events 1 to 10 and replay starts at 11, as
    /// after a snapshot. Plugins may report less, because Akka then uses the snapshot's sequence number.
    /// </summary>
    protected virtual long ExpectedHighestWhenReplayingPastEnd => 10;
}

public sealed class SqliteJournalSpec(SqlitePluginFixture plugin)
    : JournalSpec(plugin),
        IClassFixture<SqlitePluginFixture>;

[Trait("run", "full")]
public sealed class AkkaSqlJournalSpec(AkkaSqlPluginFixture plugin)
    : JournalSpec(plugin),
        IClassFixture<AkkaSqlPluginFixture>
{
    /// <summary>Akka.Persistence.Sql ignores events before the start of the replay, so it reports 0.</summary>
    protected override long ExpectedHighestWhenReplayingPastEnd => 0;
}
