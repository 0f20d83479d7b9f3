using System.Collections;
using System.Diagnostics;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Persistence;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Client.Serialization;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Clients.ScriptedConnection;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Sends the public messages through a service's own serialization, remoting, sharding and journal.</summary>
[Trait("run", "ci")]
public sealed class MessageSerializationTests() : ActorTestBase(Remote, "service")
{
    private const string Remote = """
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.test.single-expect-default = 30 s
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.cluster { gossip-interval = 100 ms, leader-actions-interval = 100 ms }
        akka.cluster.sharding.retry-interval = 200 ms
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public void Every_public_record_is_a_message_unless_it_is_configuration() =>
        Assert.Equal(
            ["IpvlanClientOptions", "PeerCertificate"],
            typeof(IpvlanClient)
                .Assembly.GetExportedTypes()
                .Where(t => t.GetMethod("<Clone>$") is not null && !t.IsAssignableTo(typeof(IIpvlanMessage)))
                .Select(t => t.Name)
                .Order(StringComparer.Ordinal)
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_message_keeps_all_its_properties_on_its_way_to_another_system(bool isDedicated)
    {
        var config = isDedicated ? IpvlanMessageSerializer.Config : Config.Empty;
        using var near = ActorSystem.Create("near", ConfigurationFactory.ParseString(Remote).WithFallback(config));
        using var far = ActorSystem.Create("far", ConfigurationFactory.ParseString(Remote).WithFallback(config));
        var echo = await Resolve(near, far, far.ActorOf(Props.Create(() => new EchoActor())));

        foreach (var message in new MessageSamples(echo).CreateAll())
        {
            Assert.Equal(isDedicated, near.Serialization.FindSerializerFor(message) is IpvlanMessageSerializer);
            Assert.Equal(Describe(message), Describe(await echo.Ask<object>(message, Timeout)));
            var wrapped = await echo.Ask<Order>(new Order("7", message, [new() { Name = "c1" }]), Timeout);
            Assert.Equal((Describe(message), "c1"), (Describe(wrapped.Payload), wrapped.Endpoints[0].Name));
        }

        await Task.WhenAll(near.Terminate(), far.Terminate());
    }

    [Theory]
    [InlineData(2_000, true)]
    [InlineData(10_000, false)]
    public async Task Large_reply_reaches_another_node_or_is_refused_with_the_setting(int count, bool fits)
    {
        var random = new Random(1);
        var items = Enumerable
            .Range(0, count)
            .Select(n => new Client.Wire.Item
            {
                Kind = (uint)ItemKind.Endpoint,
                Endpoint = new()
                {
                    Id = random.GetHexString(32, lowercase: true),
                    Name = $"shop-web-{random.GetHexString(10, lowercase: true)}",
                    Addresses = { $"10.1.{n / 256}.{n % 256}/16" },
                },
            })
            .ToList();
        var cluster = new ScriptedConnection { Intercept = _ => new() { Page = new() { Items = { items } } } };
        await using var client = IpvlanClient.Start(Sys, cluster, Timeout);
        using var other = ActorSystem.Create("other", Remote);

        var reply = await (await Resolve(other, Sys, client.Actor)).Ask<object>(new ListEndpoints(), Timeout);

        if (fits)
            Assert.Equal(items.Select(i => i.Endpoint.Id), ((IReadOnlyList<EndpointInfo>)reply).Select(e => e.Id));
        else
            Assert.Contains("maximum-frame-size", ((RequestRefused)reply).Reasons[0].Text, StringComparison.Ordinal);
        await other.Terminate();
    }

    /// <summary>Services have stored these forms. Add new ones, but never change them.</summary>
    [Fact]
    public void Stored_forms_stay_readable_and_an_unknown_event_arrives_as_its_base_type()
    {
        const string Stored = """
            {"$id":"1","$type":"IpvlanActors.Client.Serialization.MessageSurrogate, IpvlanActors.Client",
             "Manifest":"1 EndpointLeft EndpointEvent HostEvent","Json":"{\"Name\":\"c1\",\"Cursor\":\"v1\"}"}
            """;
        var json = Sys.Serialization.FindSerializerFor(new EndpointLeft());
        var serializer = new IpvlanMessageSerializer((ExtendedActorSystem)Sys);

        Assert.Equal("c1", Assert.IsType<EndpointLeft>(json.FromBinary(Encoding.UTF8.GetBytes(Stored), null)).Name);
        Assert.Equal("1 EndpointLeft EndpointEvent HostEvent", serializer.Manifest(new EndpointLeft()));
        var newer = serializer.FromBinary("""{"Name":"c1","Speed":3}"""u8.ToArray(), "1 EndpointFlew EndpointEvent");
        Assert.Equal("c1", Assert.IsType<EndpointEvent>(newer).Name);
        Assert.All(
            ["2 EndpointLeft", "1 System.IO.FileInfo", "1 IpvlanClient", "1 Subscribe<NetworkInfo>", ""],
            manifest => Assert.Throws<SerializationException>(() => serializer.FromBinary("{}"u8.ToArray(), manifest))
        );
    }

    [Fact]
    public async Task Every_message_is_recovered_from_the_journal_of_a_service()
    {
        var folder = Directory.CreateTempSubdirectory("ipvland-service-").FullName;
        var journal = Path.Combine(folder, "service.db");
        var config = ConfigurationFactory
            .ParseString("akka.loglevel = OFF")
            .WithFallback(SqlitePersistence.ConfigFor(journal));
        var messages = new List<object>();
        foreach (var isFirstRun in (bool[])[true, false])
        {
            using var system = ActorSystem.Create("stored", config);
            var store = system.ActorOf(Props.Create(() => new StoreActor()));
            if (isFirstRun)
                messages = new MessageSamples(system.DeadLetters).CreateAll();
            foreach (var message in isFirstRun ? messages : [])
                store.Tell(message, ActorRefs.NoSender);
            Assert.Equal(messages.Select(Describe), (await store.Ask<object[]>("list", Timeout)).Select(Describe));
            await system.Terminate();
        }

        await SqliteDatabase.WhenClosed(journal);
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task Sharded_entities_on_another_node_acknowledge_their_events()
    {
        var cluster = new ScriptedConnection { Joins = { [First] = 3 } };
        await using var client = IpvlanClient.Start(Sys, cluster, Timeout);
        using var other = ActorSystem.Create(
            "service",
            ConfigurationFactory.ParseString(Remote + "\nakka.cluster.roles = [worker]")
        );
        var (ipvlan, probe) = (await Resolve(other, Sys, client.Actor), CreateTestProbe(other));
        var extractor = HashCodeMessageExtractor.Create(3, m => (m as IpvlanEvent)?.Entry.Cursor);
        Akka.Cluster.Cluster.Get(other).Join(GetAddress(other));
        Akka.Cluster.Cluster.Get(Sys).Join(GetAddress(other));
        await ClusterSharding
            .Get(other)
            .StartAsync(
                "events",
                Props.Create(() => new WorkerActor(ipvlan, probe.Ref)),
                ClusterShardingSettings.Create(other).WithRole("worker"),
                extractor
            );
        var region = await ClusterSharding.Get(Sys).StartProxyAsync("events", "worker", extractor);

        client.Actor.Tell(
            new Subscribe<EndpointJoined>(region) { From = EventCursor.Beginning, RequiresAck = true },
            ActorRefs.NoSender
        );

        for (var number = 1; number <= 3; number++)
            Assert.Equal(number, (await probe.ExpectMsgAsync<EndpointJoined>(Timeout)).Entry.SequenceNr);
        await other.Terminate();
    }

    [Fact]
    public async Task Client_works_when_all_messages_are_serialized_and_passes_the_trace_context_on()
    {
        using var system = ActorSystem.Create("strict", "akka.loglevel = OFF\nakka.actor.serialize-messages = on");
        var (cluster, traces) = (new ScriptedConnection { Joins = { [First] = 150 } }, new List<string>());
        cluster.Intercept = request =>
        {
            if (request.JoinEndpoint is null)
                return null;
            traces.Add(request.Traceparent);
            return Refuse("address-in-use");
        };
        await using var client = IpvlanClient.Start(system, cluster, Timeout);
        var probe = CreateTestProbe(system);
        using var activity = new Activity("order").Start();

        client.Actor.Tell(new JoinEndpoint("web", "c1"), probe);
        var refused = await probe.ExpectMsgAsync<RequestRefused>(Timeout);
        Assert.Equal(("address-in-use", "c1"), (refused.Code, Assert.IsType<JoinEndpoint>(refused.Request).Netns));
        Assert.Equal(activity.Id, Assert.Single(traces));
        client.Actor.Tell(new Subscribe<EndpointJoined>(probe) { From = EventCursor.Beginning }, probe);
        await probe.FishForMessageAsync(m => m is EndpointJoined { Entry.SequenceNr: 150 }, Timeout);
        await system.Terminate();
    }

    private static Address GetAddress(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static Task<IActorRef> Resolve(ActorSystem from, ActorSystem owner, IActorRef actor) =>
        from.ActorSelection(actor.Path.ToStringWithAddress(GetAddress(owner))).ResolveOne(Timeout);

    /// <summary>Prints all public properties, because records compare their lists by reference.</summary>
    private static string Describe(object? value) =>
        value switch
        {
            DateTimeOffset time => $"{time:O}",
            null or string or ValueType or EventCursor => $"{value}",
            IActorRef actor => $"{actor.Path}",
            IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Describe))}]",
            _ => value.GetType()
                + Describe(
                    value.GetType().GetProperties().Where(p => !p.GetMethod!.IsStatic).Select(p => p.GetValue(value))
                ),
        };

    private sealed record Order(string Id, object Payload, EndpointInfo[] Endpoints);

    private sealed class EchoActor : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message);
    }

    private sealed class WorkerActor(IActorRef ipvlan, IActorRef probe) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            probe.Tell(message);
            ipvlan.Tell(new Acknowledge((IpvlanEvent)message));
        }
    }

    private sealed class StoreActor : UntypedPersistentActor
    {
        private readonly List<object> _stored = [];

        public override string PersistenceId => "store";

        protected override void OnCommand(object message)
        {
            if (message is "list")
                Sender.Tell(_stored.ToArray());
            else
                Persist(message, _stored.Add);
        }

        protected override void OnRecover(object message)
        {
            if (message is not RecoveryCompleted)
                _stored.Add(message);
        }
    }
}
