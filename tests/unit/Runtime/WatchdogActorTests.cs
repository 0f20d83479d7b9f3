using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests the systemd watchdog heartbeat.</summary>
public sealed class WatchdogActorTests : IAsyncLifetime
{
    private static readonly Config Config = ConfigurationFactory.ParseString(
        $$"""
        akka.loggers = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.persistence.journal.plugin = "akka.persistence.journal.slow"
        akka.persistence.journal.slow {
          class = "{{typeof(SlowJournal).AssemblyQualifiedName}}"
          plugin-dispatcher = "akka.actor.default-dispatcher"
          circuit-breaker.call-timeout = 200 ms
        }
        """
    );

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);
    private readonly ActorSystem _system = ActorSystem.Create("pulse", Config);
    private IActorRef _watchdog = ActorRefs.Nobody;
    private int _beats;

    public Task InitializeAsync()
    {
        _watchdog = _system.ActorOf(Props.Create<WatchdogActor>((Action)(() => Interlocked.Increment(ref _beats))));
        return WaitUntilProcessed();
    }

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Heartbeat_is_sent_after_each_reconciliation_as_long_as_the_journal_responds()
    {
        Assert.Equal(0, _beats);
        await CompletePass(expectedBeats: 1);
        await CompletePass(expectedBeats: 2);

        SlowJournal.OnDelete = static () => Task.FromException(new IOException("No space left on device"));
        await CompletePass(expectedBeats: 3); // a restart would not fix a full disk
    }

    [Fact]
    public async Task Heartbeat_stops_when_the_journal_hangs()
    {
        await CompletePass(expectedBeats: 1);
        var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        SlowJournal.OnDelete = () =>
        {
            called.TrySetResult();
            return Task.Delay(Timeout.Infinite);
        };
        _system.EventStream.Publish(KernelReport.Empty);
        await called.Task.WaitAsync(WaitTimeout);

        // The test cannot see when the watchdog's journal request times out. Send a similar request, wait for it to
        // fail, and forward that failure to the watchdog.
        var journal = Persistence.Instance.Apply(_system).JournalFor("");
        _watchdog.Tell(
            await journal.Ask<DeleteMessagesFailure>(
                replyTo => new DeleteMessagesTo("test", 0, replyTo),
                WaitTimeout,
                CancellationToken.None
            )
        );
        await WaitUntilProcessed();
        Assert.Equal(1, _beats);
    }

    private async Task CompletePass(int expectedBeats)
    {
        _system.EventStream.Publish(KernelReport.Empty);
        await Eventually.True(() => Volatile.Read(ref _beats) >= expectedBeats, "a heartbeat is sent");
        await WaitUntilProcessed();
        Assert.Equal(expectedBeats, _beats);
    }

    private Task<ActorIdentity> WaitUntilProcessed() => _watchdog.Ask<ActorIdentity>(new Identify(null), WaitTimeout);

    private sealed class SlowJournal : MemoryJournal
    {
        public static Func<Task> OnDelete { get; set; } = static () => Task.CompletedTask;

        public SlowJournal() => OnDelete = static () => Task.CompletedTask;

        protected override Task DeleteMessagesToAsync(
            string persistenceId,
            long toSequenceNr,
            CancellationToken cancellationToken
        ) => OnDelete();
    }
}
