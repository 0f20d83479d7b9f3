using Akka.Streams;
using Akka.Streams.Dsl;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Hosting;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Clients.ScriptedConnection;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests the Akka.Streams source against scripted replies.</summary>
public sealed class EventSourceTests : ActorTestBase
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly ScriptedConnection _cluster = new();
    private readonly IpvlanClient _client;

    public EventSourceTests()
        : base("akka.loglevel = OFF") => _client = IpvlanClient.Start(Sys, _cluster, Timeout);

    [Fact]
    public async Task Source_follows_demand_and_stops_polling_when_it_is_cancelled()
    {
        const int Total = 500;
        _cluster.Joins[First] = Total;
        var (stop, queue) = _client
            .EventSource<EndpointJoined>(EventCursor.Beginning)
            .ViaMaterialized(KillSwitches.Single<EndpointJoined>(), Keep.Right)
            .ToMaterialized(Sink.Queue<EndpointJoined>(), Keep.Both)
            .Run(Sys);

        for (var number = 1; number <= Total; number++)
        {
            Assert.Equal(number, (await queue.PullAsync().WaitAsync(Timeout)).Value.Entry.SequenceNr);
            Assert.InRange(_cluster.Served, number, number + (6 * PageSize));
        }

        await Eventually.True(() => _cluster.Waiting == 1, "the source waits for the next event");
        stop.Shutdown();
        await Eventually.True(() => _cluster.Waiting == 0, "the poll ends");
    }

    [Fact]
    public async Task Gap_fails_the_stream_unless_it_has_a_handler()
    {
        _cluster.Joins[First] = 1;
        _cluster.Intercept = r => r.Follow?.Events == "7" ? Refuse("history-compacted") : null;
        var (old, gaps) = (EventCursor.Parse($"v1;{First}=7"), new List<EventsMissed>());

        await Assert.ThrowsAsync<EventsMissedException>(() => ReadFirst(null));
        Assert.IsType<EndpointJoined>(await ReadFirst(gaps.Add));
        Assert.Single(gaps);

        Task<HostEvent> ReadFirst(Action<EventsMissed>? onMissed) =>
            _client.EventSource<HostEvent>(old, onMissed).RunWith(Sink.First<HostEvent>(), Sys).WaitAsync(Timeout);
    }
}
