using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Serialization;
using IpvlanActors.Runtime.Clustering;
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

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private readonly ConcurrentQueue<object> _heard = [];
    private readonly List<ActorSystem> _systems = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(s => s.Terminate()));

    [Fact]
    public async Task Every_message_round_trips_over_TCP()
    {
        var echo = await Echo(from: Start(ClusterSerializer.Config));
        foreach (var message in ClusterSamples.All)
        {
            var answer = await echo.Ask<object>(message, Patience);
            Assert.NotSame(message, answer);
            Assert.IsType(message.GetType(), answer);
        }

        Assert.Equal(ClusterSamples.All.Select(m => m.GetType()), _heard.Select(m => m.GetType()));
    }

    [Fact]
    public async Task Incoming_JSON_is_dropped_without_breaking_the_connection()
    {
        var echo = await Echo(from: Start(Config.Empty));
        var complaint = Complaint(_systems[^1], "rejected a JSON message of");
        echo.Tell(new Note("by JSON"));
        await complaint;
        Assert.Equal("ping", await echo.Ask<string>("ping", Patience));
        Assert.Equal(["ping"], _heard);
    }

    [Fact]
    public async Task Malformed_message_is_dropped_without_breaking_the_connection()
    {
        var echo = await Echo(
            from: Start(
                ConfigurationFactory.ParseString(
                    $$"""
                    akka.actor.serializers.liar = "{{typeof(Liar).AssemblyQualifiedName}}"
                    akka.actor.serialization-bindings."{{typeof(Note).AssemblyQualifiedName}}" = liar
                    """
                )
            )
        );
        var complaint = Complaint(_systems[^1], "failed to deserialize CatalogueUpdate (3 bytes)");
        echo.Tell(new Note("a lie"));
        await complaint;
        Assert.Equal("ping", await echo.Ask<string>("ping", Patience));
        Assert.Equal(["ping"], _heard);
    }

    [Fact]
    public async Task Message_without_a_serializer_binding_is_not_sent()
    {
        var here = Start(ClusterSerializer.Config);
        var echo = await Echo(from: here);
        var complaint = Complaint(here, nameof(Note));
        echo.Tell(new Note("by nothing"));
        await complaint;
        Assert.Equal("ping", await echo.Ask<string>("ping", Patience));
        Assert.Equal(["ping"], _heard);
    }

    /// <summary>Starts an echo actor in a new system and resolves it from the given system.</summary>
    private async Task<IActorRef> Echo(ActorSystem from)
    {
        var there = Start(ClusterSerializer.Config);
        var echo = there.ActorOf(Props.Create(() => new EchoActor(_heard)), "echo");
        var address = ((ExtendedActorSystem)there).Provider.DefaultAddress;
        return await from.ActorSelection(echo.Path.ToStringWithAddress(address)).ResolveOne(Patience);
    }

    /// <summary>Completes when the system logs a warning or error that contains the text.</summary>
    private static Task Complaint(ActorSystem system, string text)
    {
        var heard = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var ear = system.ActorOf(Props.Create(() => new Ear(text, heard)));
        system.EventStream.Subscribe(ear, typeof(LogEvent));
        return heard.Task.WaitAsync(Patience);
    }

    private ActorSystem Start(Config config)
    {
        var system = ActorSystem.Create("mesh", Loopback.WithFallback(config));
        _systems.Add(system);
        return system;
    }

    public sealed record Note(string Text);

    public sealed class Liar(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => 7202;

        public override string Manifest(object o) => "CU1";

        public override byte[] ToBinary(object obj) => [0xFF, 0xFF, 0xFF];

        public override object FromBinary(byte[] bytes, string manifest) => throw new NotSupportedException();
    }

    private sealed class Ear : ReceiveActor
    {
        public Ear(string text, TaskCompletionSource heard) =>
            Receive<LogEvent>(e =>
            {
                if ($"{e.Message} {e.Cause}".Contains(text, StringComparison.Ordinal))
                    heard.TrySetResult();
            });
    }

    private sealed class EchoActor : ReceiveActor
    {
        public EchoActor(ConcurrentQueue<object> heard) =>
            ReceiveAny(message =>
            {
                heard.Enqueue(message);
                Sender.Tell(message);
            });
    }
}
