using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Serialization;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Tests two actor systems connected over loopback TCP.</summary>
public sealed class ClusterRemotingTests : IAsyncLifetime
{
    private static readonly Config Loopback = ConfigurationFactory.ParseString(
        """
        akka {
          loglevel = WARNING
          loggers = []
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp.hostname = 127.0.0.1
          remote.dot-netty.tcp.port = 0
          coordinated-shutdown.run-by-clr-shutdown-hook = off
        }
        """
    );

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);
    private readonly ConcurrentQueue<object> _received = [];
    private readonly List<ActorSystem> _systems = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(s => s.Terminate()));

    [Fact]
    public async Task Every_message_round_trips_over_TCP()
    {
        var echo = await Echo(from: Start(ClusterSerializer.Config));
        foreach (var message in ClusterSamples.All)
        {
            var reply = await echo.Ask<object>(message, WaitTimeout);
            Assert.NotSame(message, reply);
            Assert.IsType(message.GetType(), reply);
        }

        Assert.Equal(ClusterSamples.All.Select(m => m.GetType()), _received.Select(m => m.GetType()));
    }

    [Fact]
    public async Task Incoming_JSON_is_dropped_without_breaking_the_connection()
    {
        var echo = await Echo(from: Start(Config.Empty));
        var logged = WaitForLog(_systems[^1], "rejected a JSON message of");
        echo.Tell(new Note("by JSON"));
        await logged;
        Assert.Equal("ping", await echo.Ask<string>("ping", WaitTimeout));
        Assert.Equal(["ping"], _received);
    }

    [Fact]
    public async Task Malformed_message_is_dropped_without_breaking_the_connection()
    {
        var echo = await Echo(
            from: Start(
                ConfigurationFactory.ParseString(
                    $$"""
                    akka.actor.serializers.liar = "{{typeof(CorruptingSerializer).AssemblyQualifiedName}}"
                    akka.actor.serialization-bindings."{{typeof(Note).AssemblyQualifiedName}}" = liar
                    """
                )
            )
        );
        var logged = WaitForLog(_systems[^1], "failed to deserialize CatalogueUpdate (3 bytes)");
        echo.Tell(new Note("a lie"));
        await logged;
        Assert.Equal("ping", await echo.Ask<string>("ping", WaitTimeout));
        Assert.Equal(["ping"], _received);
    }

    [Fact]
    public async Task Message_without_a_serializer_binding_is_not_sent()
    {
        var here = Start(ClusterSerializer.Config);
        var echo = await Echo(from: here);
        var logged = WaitForLog(here, nameof(Note));
        echo.Tell(new Note("by nothing"));
        await logged;
        Assert.Equal("ping", await echo.Ask<string>("ping", WaitTimeout));
        Assert.Equal(["ping"], _received);
    }

    /// <summary>Starts an echo actor in a new system and resolves it from the given system.</summary>
    private async Task<IActorRef> Echo(ActorSystem from)
    {
        var there = Start(ClusterSerializer.Config);
        var echo = there.ActorOf(Props.Create(() => new EchoActor(_received)), "echo");
        var address = ((ExtendedActorSystem)there).Provider.DefaultAddress;
        return await from.ActorSelection(echo.Path.ToStringWithAddress(address)).ResolveOne(WaitTimeout);
    }

    /// <summary>Completes when the system logs a warning or error that contains the text.</summary>
    private static Task WaitForLog(ActorSystem system, string text)
    {
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var listener = system.ActorOf(Props.Create(() => new LogListenerActor(text, received)));
        system.EventStream.Subscribe(listener, typeof(LogEvent));
        return received.Task.WaitAsync(WaitTimeout);
    }

    private ActorSystem Start(Config config)
    {
        var system = ActorSystem.Create("mesh", Loopback.WithFallback(config));
        _systems.Add(system);
        return system;
    }

    public sealed record Note(string Text);

    public sealed class CorruptingSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => 7202;

        public override string Manifest(object o) => "CU1";

        public override byte[] ToBinary(object obj) => [0xFF, 0xFF, 0xFF];

        public override object FromBinary(byte[] bytes, string manifest) => throw new NotSupportedException();
    }

    private sealed class LogListenerActor : ReceiveActor
    {
        public LogListenerActor(string text, TaskCompletionSource received) =>
            Receive<LogEvent>(e =>
            {
                if ($"{e.Message} {e.Cause}".Contains(text, StringComparison.Ordinal))
                    received.TrySetResult();
            });
    }

    private sealed class EchoActor : ReceiveActor
    {
        public EchoActor(ConcurrentQueue<object> received) =>
            ReceiveAny(message =>
            {
                received.Enqueue(message);
                Sender.Tell(message);
            });
    }
}
