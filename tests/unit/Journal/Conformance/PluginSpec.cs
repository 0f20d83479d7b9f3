using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Conformance;

/// <summary>Drives a plugin through the Akka.Persistence protocol, as a persistent actor would.</summary>
public abstract class PluginSpec(Plugin plugin)
{
    private static int _ids;

    protected Plugin Plugin { get; } = plugin;

    /// <summary>A persistence ID unique to this test, because all tests in a class share the plugin's files.</summary>
    protected string Id { get; } = $"test-{Interlocked.Increment(ref _ids)}";

    protected TestProbe CreateTestProbe() => Plugin.Kit.CreateTestProbe();

    protected IActorRef Journal => Persistence.Instance.Apply(Plugin.System).JournalFor(null);

    protected IActorRef Store => Persistence.Instance.Apply(Plugin.System).SnapshotStoreFor(null);

    protected static AtomicWrite Atomic(string id, params ReadOnlySpan<(long Nr, object Event)> events)
    {
        var messages = ImmutableList.CreateBuilder<IPersistentRepresentation>();
        foreach (var (nr, @event) in events)
            messages.Add(new Persistent(@event, nr, id, sender: ActorRefs.NoSender, writerGuid: "writer"));
        return new(messages.ToImmutable());
    }

    protected static Noted Event(long nr) => new($"event {nr}");

    /// <summary>
    /// Sends one request with a separate atomic write per event, and asserts that all are acknowledged.
    /// </summary>
    protected Task WriteEvents(string id, long from, long to) =>
        WriteAndExpectSuccess(
            CreateTestProbe(),
            [.. Enumerable.Range((int)from, (int)(to - from + 1)).Select(nr => Atomic(id, (nr, Event(nr))))]
        );

    protected async Task WriteAndExpectSuccess(TestProbe probe, params AtomicWrite[] writes)
    {
        SendWrites(probe, writes);
        await ExpectWriteSuccess(probe, writes);
    }

    protected void SendWrites(TestProbe probe, params AtomicWrite[] writes) =>
        Journal.Tell(new WriteMessages(writes, probe, actorInstanceId: 7), probe);

    protected static async Task ExpectWriteSuccess(TestProbe probe, params AtomicWrite[] writes)
    {
        await probe.ExpectMsgAsync<WriteMessagesSuccessful>();
        for (var i = 0; i < writes.Sum(w => w.Size); i++)
            await probe.ExpectMsgAsync<WriteMessageSuccess>();
    }

    /// <summary>Asserts that every write in the request fails with a storage error, and returns the cause.</summary>
    protected static async Task<Exception> ExpectWriteFailure(TestProbe probe, params AtomicWrite[] writes)
    {
        var failed = await probe.ExpectMsgAsync<WriteMessagesFailed>();
        for (var i = 0; i < writes.Sum(w => w.Size); i++)
            await probe.ExpectMsgAsync<WriteMessageFailure>();
        return failed.Cause;
    }

    protected async Task<(ImmutableArray<IPersistentRepresentation> Events, long Highest)> ReplayEvents(
        string id,
        long from = 1,
        long to = long.MaxValue,
        long max = long.MaxValue
    )
    {
        var probe = CreateTestProbe();
        Journal.Tell(new ReplayMessages(from, to, max, id, probe), probe);
        return await ReceiveReplay(probe);
    }

    protected static async Task<(ImmutableArray<IPersistentRepresentation> Events, long Highest)> ReceiveReplay(
        TestProbe probe
    )
    {
        var events = ImmutableArray.CreateBuilder<IPersistentRepresentation>();
        while (true)
        {
            switch (await probe.ExpectMsgAsync<object>())
            {
                case ReplayedMessage replayed:
                    events.Add(replayed.Persistent);
                    break;
                case RecoverySuccess success:
                    return (events.ToImmutable(), success.HighestSequenceNr);
                case ReplayMessagesFailure failure:
                    throw new InvalidOperationException("The replay failed.", failure.Cause);
                case var other:
                    throw new InvalidOperationException($"Unexpected message during replay: {other}.");
            }
        }
    }

    protected async Task DeleteEvents(string id, long to)
    {
        var probe = CreateTestProbe();
        Journal.Tell(new DeleteMessagesTo(id, to, probe), probe);
        Assert.Equal(to, (await probe.ExpectMsgAsync<DeleteMessagesSuccess>()).ToSequenceNr);
    }

    protected async Task SaveState(string id, long nr, DateTime at, object state)
    {
        var probe = CreateTestProbe();
        Store.Tell(new SaveSnapshot(new(id, nr, at), state), probe);
        Assert.Equal(nr, (await probe.ExpectMsgAsync<SaveSnapshotSuccess>()).Metadata.SequenceNr);
    }

    protected async Task<SelectedSnapshot?> LoadState(
        string id,
        SnapshotSelectionCriteria criteria,
        long to = long.MaxValue
    )
    {
        var probe = CreateTestProbe();
        Store.Tell(new LoadSnapshot(id, criteria, to), probe);
        return (await probe.ExpectMsgAsync<LoadSnapshotResult>()).Snapshot;
    }

    protected static long[] SequenceNumbers(ImmutableArray<IPersistentRepresentation> events) =>
        [.. events.Select(e => e.SequenceNr)];

    protected static object[] Payloads(ImmutableArray<IPersistentRepresentation> events) =>
        [.. events.Select(e => e.Payload)];
}
