using System.Collections.Concurrent;
using Akka.Actor;
using IpvlanActors.Client;
using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Events;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Clients.ScriptedConnection;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests the client actor in a plain actor system, against scripted replies.</summary>
[Trait("run", "ci")]
public sealed class ClientActorTests : ActorTestBase
{
    /// <summary>The feed holds one batch that it delivers, one that is queued and one per source.</summary>
    private const int ReadAhead = 3 * PageSize;

    private readonly ScriptedConnection _cluster = new();
    private readonly IpvlanClient _client;

    public ClientActorTests()
        : base("akka.loglevel = OFF\nakka.test.single-expect-default = 30 s") =>
        _client = IpvlanClient.Start(Sys, _cluster, TimeSpan.FromSeconds(30));

    private IActorRef Ipvlan => _client.Actor;

    [Fact]
    public async Task Refusal_is_a_value_unless_the_caller_asks_for_the_reply_type()
    {
        _cluster.Intercept = _ => Refuse("address-in-use");
        var join = new JoinEndpoint("web", "c1");

        Ipvlan.Tell(join, TestActor);
        var refused = await ExpectMsgAsync<RequestRefused>();
        Assert.Equal((join, "address-in-use"), (refused.Request, refused.Code));
        Assert.IsType<RequestRefused>(await Ipvlan.Ask<object>(join));
        var thrown = await Assert.ThrowsAsync<IpvlanRefusedException>(() => Ipvlan.Ask<EndpointInfo>(join));
        Assert.Equal("address-in-use", thrown.Code);
    }

    [Fact]
    public async Task Timeout_and_unknown_message_are_failures_that_carry_the_request()
    {
        await using var impatient = IpvlanClient.Start(Sys, _cluster, TimeSpan.FromMilliseconds(50));
        impatient.Actor.Tell(new RemoveNetwork("web"), TestActor);
        var failure = await ExpectMsgAsync<Status.Failure>();
        Assert.IsType<TimeoutException>(failure.Cause);
        Assert.Equal(new RemoveNetwork("web"), failure.State);

        await Assert.ThrowsAsync<ArgumentException>(() => Ipvlan.Ask<NetworkRef>("create web"));
        await Assert.ThrowsAsync<ArgumentException>(() => Ipvlan.Ask<Subscribed>(new Subscribe<HostEvent>(null!)));
    }

    [Fact]
    public async Task Task_method_copies_its_request_and_prefers_the_host_in_it()
    {
        _cluster.Intercept = r =>
            new()
            {
                Named = new() { Id = r.Host, Name = r.CreateNetwork.Subnets[0] },
            };
        var subnets = new List<string> { "" };
        var calls = new List<Task<NetworkRef>>();
        foreach (var n in Enumerable.Range(0, 50))
        {
            subnets[0] = $"{n}";
            calls.Add(_client.On("h1").CreateNetwork(new("web") { Subnets = subnets, Host = n == 0 ? "h2" : "" }));
        }

        Assert.Equal(
            Enumerable.Range(0, 50).Select(n => new NetworkRef(n == 0 ? "h2" : "h1", $"{n}")),
            await Task.WhenAll(calls)
        );
    }

    [Fact]
    public async Task Stopping_the_actor_fails_its_requests_and_subscriptions_and_closes_the_connection()
    {
        var pending = _client.Network("web");
        var asked = Ipvlan.Ask<NetworkDetail>(new GetNetwork("web"));
        await Subscribe(new(TestActor));

        Sys.Stop(Ipvlan);

        await Assert.ThrowsAsync<ObjectDisposedException>(() => pending);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => asked);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => _client.Networks());
        Assert.IsType<ObjectDisposedException>((await ExpectMsgAsync<Status.Failure>()).Cause);
        await Eventually.True(() => _cluster.IsDisposed, "the connection is closed");
    }

    [Fact]
    public async Task Busy_subscriber_pauses_the_reading_and_then_receives_every_event()
    {
        const int Total = 1000;
        _cluster.Joins[First] = Total;
        var (gate, received) = (new TaskCompletionSource(), new ConcurrentQueue<long>());
        var subscriber = Sys.ActorOf(Props.Create(() => new GatedSubscriber(gate.Task, received)));

        Ipvlan.Tell(new Subscribe<EndpointJoined>(subscriber) { From = EventCursor.Beginning }, ActorRefs.NoSender);

        await Eventually.True(() => _cluster.Served >= Subscription.BatchSize, "the first batch is read");
        await Task.Delay(200);
        Assert.InRange(_cluster.Served, 0, Subscription.BatchSize + ReadAhead);
        gate.SetResult();
        await Eventually.True(() => received.Count >= Total, "the subscriber catches up");
        Assert.Equal(Enumerable.Range(1, Total).Select(n => (long)n), received);
    }

    [Fact]
    public async Task Subscription_with_acknowledgements_sends_one_event_at_a_time()
    {
        _cluster.Joins[First] = 100;
        await Subscribe(new(TestActor) { From = EventCursor.Beginning, RequiresAck = true });

        var first = await ExpectJoin(1);
        await ExpectNoMsgAsync(100);
        Ipvlan.Tell(new Acknowledge(first));
        await ExpectJoin(2);
        Ipvlan.Tell(new Acknowledge(first));
        await ExpectNoMsgAsync(100);
        Assert.InRange(_cluster.Served, 0, ReadAhead);
    }

    [Fact]
    public async Task Repeated_subscription_continues_without_a_cursor_and_restarts_with_one()
    {
        _cluster.Joins[First] = 5;
        await Subscribe(new(TestActor) { RequiresAck = true });
        _cluster.Joins[First] = 8;
        var sixth = await ExpectJoin(6);

        Assert.Equal(sixth.Cursor, await Subscribe(new(TestActor) { RequiresAck = true }));
        await ExpectJoin(7);

        await Subscribe(new(TestActor) { From = EventCursor.Parse(sixth.Cursor.ToString()) });
        await ExpectJoin(7);
        await ExpectJoin(8);
        await ExpectNoMsgAsync(100);
    }

    [Fact]
    public async Task Polling_ends_when_the_subscriber_stops_or_unsubscribes()
    {
        var other = CreateTestProbe();
        await Ipvlan.Ask<Subscribed>(new Subscribe<EndpointJoined>(other));
        await Subscribe(new(TestActor));
        await Eventually.True(() => _cluster.Waiting == 2, "both subscriptions poll");

        Sys.Stop(other);
        await Eventually.True(() => _cluster.Waiting == 1, "the stopped actor's poll ends");
        await Ipvlan.Ask<Unsubscribed>(new Unsubscribe(TestActor));
        await Eventually.True(() => _cluster.Waiting == 0, "the other poll ends");
    }

    [Fact]
    public async Task New_host_is_read_from_its_beginning_and_a_removed_one_is_reported_once()
    {
        await Subscribe(new(TestActor));
        _cluster.Joins[Second] = 1;
        Assert.Equal(Second, (await ExpectJoin(1)).HostId);
        await Ipvlan.Ask<Unsubscribed>(new Unsubscribe(TestActor));

        _cluster.Intercept = r => r.Host == Second ? Refuse("host-unknown") : null;
        var missed = await Resubscribe<EventsMissed>(EventCursor.Parse($"v1;{First}=0;{Second}=1"));
        Assert.Equal((Second, "host-unknown"), (missed.HostId, missed.Reason.Code));

        await Subscribe(new(TestActor) { From = EventCursor.Parse(missed.Cursor.ToString()) });
        await ExpectNoMsgAsync(100);
        _cluster.Joins[Second] = 2;
        _cluster.Intercept = _ => null;
        await ExpectJoin(2);
    }

    [Fact]
    public async Task Host_that_is_down_at_the_start_is_read_from_that_time()
    {
        var (started, follows) = (DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), new ConcurrentQueue<Wire.Follow>());
        _cluster.Intercept = r => r.Follow is null ? null : Refuse("host-unreachable");
        var cursor = EventCursor.Parse((await _client.GetEventCursor()).ToString());

        _cluster.Joins[First] = 1;
        _cluster.Intercept = r =>
        {
            if (r.Follow is { } follow)
                follows.Enqueue(follow);
            return null;
        };
        await Resubscribe<EndpointJoined>(cursor);

        Assert.Equal("0", follows.First().Events);
        Assert.InRange(follows.First().SinceMs, started, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
    }

    [Fact]
    public async Task Gap_is_reported_to_an_actor_and_ends_a_stream_without_a_handler()
    {
        _cluster.Joins[First] = 1;
        _cluster.Intercept = r => r.Follow?.Events == "7" ? Refuse("history-compacted") : null;
        var old = EventCursor.Parse($"v1;{First}=7");

        Assert.Equal("history-compacted", (await Resubscribe<EventsMissed>(old)).Reason.Code);
        await ExpectJoin(1);

        await Assert.ThrowsAsync<EventsMissedException>(async () =>
            await _client.ReadEvents<HostEvent>(old).FirstAsync()
        );
        var gaps = new List<EventsMissed>();
        Assert.IsType<EndpointJoined>(await _client.ReadEvents<HostEvent>(old, gaps.Add).FirstAsync());
        Assert.Single(gaps);
    }

    [Fact]
    public async Task Subscription_that_cannot_be_served_ends_with_a_refusal()
    {
        Ipvlan.Tell(new Subscribe<NetworkCreated>(TestActor) { Host = "h1" }, TestActor);
        Assert.Equal("request-invalid", (await ExpectMsgAsync<RequestRefused>()).Code);

        Ipvlan.Tell(new Subscribe<NetworkCreated>(TestActor), TestActor);
        await ExpectMsgAsync<Subscribed>();
        Assert.Equal("request-unknown", (await ExpectMsgAsync<RequestRefused>()).Code);
    }

    [Theory]
    [InlineData("")]
    [InlineData("17-0a0b0c0d")]
    [InlineData("v1;registry")]
    [InlineData("v1;registry=")]
    [InlineData("v1;h1=7")]
    [InlineData("v1;registry=0@noon")]
    public void Invalid_cursor_is_rejected(string text) =>
        Assert.Throws<FormatException>(() => EventCursor.Parse(text));

    private async Task<EventCursor> Subscribe(Subscribe<EndpointJoined> request)
    {
        Ipvlan.Tell(request, TestActor);
        return (await ExpectMsgAsync<Subscribed>()).Cursor;
    }

    private async Task<T> Resubscribe<T>(EventCursor from)
    {
        await Subscribe(new(TestActor) { From = from });
        return await ExpectMsgAsync<T>();
    }

    private async Task<EndpointJoined> ExpectJoin(long number)
    {
        var joined = await ExpectMsgAsync<EndpointJoined>();
        Assert.Equal(number, joined.Entry.SequenceNr);
        return joined;
    }

    private sealed class GatedSubscriber : ReceiveActor
    {
        public GatedSubscriber(Task gate, ConcurrentQueue<long> received) =>
            ReceiveAsync<EndpointJoined>(async joined =>
            {
                await gate;
                received.Enqueue(joined.Entry.SequenceNr);
            });
    }
}
