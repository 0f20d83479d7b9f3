using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Google.Protobuf;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Remoting.Frames;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;

namespace IpvlanActors.Tests.Unit.Remoting;

/// <summary>An actor system with the daemon's remoting settings and an echo actor, but without a cluster.</summary>
internal sealed class RemoteSystem : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <param name="tcp">Overrides of the transport's settings.</param>
    /// <param name="remote">Overrides of akka.remote.</param>
    public RemoteSystem(
        Setup? tls = null,
        string tcp = "",
        string name = "ipvland",
        string remote = "",
        AccessSetup? access = null
    )
    {
        var config = ConfigurationFactory
            .ParseString(
                $$"""
                akka { actor.provider = remote, loggers = [], loglevel = WARNING, stdout-logger-class = "" }
                akka.remote {
                  {{remote}}
                  dot-netty.tcp {
                    hostname = "127.0.0.1"
                    port = 0
                    connection-timeout = 10 m
                    enable-ssl = {{(tls is null ? "off" : "on")}}
                    {{tcp}}
                  }
                }
                """
            )
            .WithFallback(HoconFiles.Cluster);
        Setup?[] setups = [BootstrapSetup.Create().WithConfig(config), access, tls];
        System = ActorSystem.Create(name, ActorSystemSetup.Create([.. setups.OfType<Setup>()]));
        Address = ((ExtendedActorSystem)System).Provider.DefaultAddress;
        System.ActorOf(Props.Create<Echo>(), "echo");
        System.EventStream.Subscribe(
            System.ActorOf(Props.Create<ClusterLog>(Address.Port)),
            typeof(Akka.Event.Warning)
        );
    }

    public ActorSystem System { get; }

    public Address Address { get; }

    public PeerTable Peers => PeerTable.Of(System);

    public ActorSelection EchoAt(Address address) => System.ActorSelection($"{address}/user/echo");

    public Task<string> Ask(RemoteSystem other, string text = "ping") =>
        EchoAt(other.Address).Ask<string>(text, Timeout);

    /// <summary>Sends until the peer replies, because Akka drops messages during a reconnect.</summary>
    public Task Reach(RemoteSystem other)
    {
        var requests = new List<Task>();
        return Eventually.True(
            () =>
            {
                requests.Add(Ask(other));
                return requests.Any(r => r.IsCompletedSuccessfully);
            },
            "the peer replies"
        );
    }

    public Task WaitForLog(string text) => ClusterLog.WaitForNext(Address.Port!.Value, text);

    /// <summary>Encodes the first frame that a system with this address sends.</summary>
    public static byte[] EncodeHandshake(Address address, ulong uid = 1)
    {
        var origin = new Origin
        {
            System = address.System,
            Host = address.Host,
            Port = (uint)address.Port!.Value,
            Protocol = address.Protocol["akka.".Length..], // Akka adds this prefix on receipt
        };
        var instruction = new Instruction
        {
            Command = Command.Associate,
            Handshake = new() { Origin = origin, Uid = uid },
        };
        var frame = new Frame { Instruction = instruction }.ToByteArray();
        return [.. BitConverter.GetBytes(frame.Length), .. frame];
    }

    public static async Task WaitForClose(Stream stream)
    {
        try
        {
            await stream.CopyToAsync(Stream.Null).WaitAsync(Timeout);
        }
        catch (IOException)
        {
            // A connection reset also counts as closed.
        }
    }

    public async ValueTask DisposeAsync() => await System.Terminate();

    private sealed class Echo : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message);
    }
}
