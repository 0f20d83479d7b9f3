using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.Kernel;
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

    private readonly ActorSystem _system = ActorSystem.Create("pulse", Config);
    private int _beats;

    public Task InitializeAsync()
    {
        _system.ActorOf(Props.Create<WatchdogActor>((Action)(() => Interlocked.Increment(ref _beats))));
        return Task.CompletedTask;
    }

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Heartbeat_follows_each_reconciler_pass_while_the_journal_responds()
    {
        await Task.Delay(100);
        Assert.Equal(0, _beats);
        await WaitForHeartbeats(1);
        await WaitForHeartbeats(2);

        SlowJournal.OnDelete = static () => Task.FromException(new IOException("No space left on device"));
        await WaitForHeartbeats(3); // a restart would not fix a full disk
    }

    [Fact]
    public async Task Heartbeat_stops_when_the_journal_hangs()
    {
        await WaitForHeartbeats(1);
        SlowJournal.OnDelete = static () => Task.Delay(Timeout.Infinite);
        _system.EventStream.Publish(KernelReport.Empty);
        await Task.Delay(600);
        Assert.Equal(1, _beats);
    }

    private async Task WaitForHeartbeats(int times)
    {
        await Eventually.True(
            () =>
            {
                if (_beats < times)
                    _system.EventStream.Publish(KernelReport.Empty); // the actor may not be subscribed yet
                return _beats >= times;
            },
            "a heartbeat is sent"
        );
        await Task.Delay(100);
        _beats = times;
    }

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
