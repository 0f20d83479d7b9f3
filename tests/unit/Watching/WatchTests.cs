using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Watching;

/// <summary>Verifies that a client of the watch API receives every change exactly once.</summary>
public sealed class WatchTests : IAsyncLifetime
{
    private static readonly (string, string)[] L3 = [("parent", "eth0"), ("ipvlan_mode", "l3")];
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Events_are_delivered_once_and_in_order_across_node_restarts()
    {
        var follower = new Follower(new() { Events = WatchCommand.Beginning, Limit = 3 });
        await _node.Create("web", "10.1.0.0/24", L3);
        for (var run = 0; run < 3; run++)
        {
            var joins = Task.WhenAll(
                Enumerable.Range(0, 5).Select(n => _node.Join("web", _host.Container($"c{run}-{n}")))
            );
            while (!joins.IsCompleted)
                await follower.Poll(_node, TimeSpan.FromMilliseconds(50));
            await joins;
            _node = await _host.Start();
        }

        var file = SqliteJournalFile.Read(_host.Journal).ToList(); // a newly started node is still appending
        await follower.CatchUp(_node);

        Assert.True(file.Count > 50, $"expected more than 50 events, but got {file.Count}");
        Assert.Equal(
            file.Select(r => (r.PersistenceId, r.SequenceNr, r.Manifest)),
            follower.Events.Select(e => (e.PersistenceId, e.SequenceNr, e.Name)).Take(file.Count)
        );
        Assert.Equal(0, follower.Resets);
    }

    [Fact]
    public async Task Long_poll_returns_only_new_events()
    {
        var follower = new Follower(new() { Events = WatchCommand.Now });
        await follower.Poll(_node);

        var waiting = follower.PollUntil(_node, () => follower.Names.Contains("NetworkAttached"), "the network");
        await _node.Create("web", "10.1.0.0/24", L3);

        await waiting;
        Assert.DoesNotContain("HostBorn", follower.Names);
    }

    [Fact]
    public async Task Long_poll_returns_an_empty_reply_on_timeout()
    {
        var follower = new Follower(new() { Events = WatchCommand.Now, State = WatchCommand.Now });
        await follower.CatchUp(_node);
        await Eventually.True(
            async () =>
                await follower.Poll(_node, TimeSpan.FromMilliseconds(300)) is { Events: [], State: [], More: false },
            "a long poll returns an empty reply"
        );
    }

    [Fact]
    public async Task Cursor_from_another_journal_causes_a_reset()
    {
        var other = new TestHost();
        await using (other)
        {
            var otherFollower = new Follower(new() { Events = WatchCommand.Beginning });
            await otherFollower.CatchUp(await other.Start());

            var reply = Assert.IsType<WatchReply>(
                await _node.Ask(new WatchCommand { Events = otherFollower.Command.Events })
            );

            Assert.True(reply.EventsReset);
            Assert.Empty(reply.Events);
            var localFollower = new Follower(new() { Events = WatchCommand.Beginning });
            await localFollower.CatchUp(_node);
            Assert.Contains(localFollower.Events, e => e.Cursor == reply.EventsMark);
        }
    }

    [Fact]
    public async Task Future_cursor_causes_a_reset_and_a_malformed_cursor_is_refused()
    {
        Assert.True(Assert.IsType<WatchReply>(await _node.Ask(new WatchCommand { Events = "999999" })).EventsReset);
        Assert.Equal(
            RefusalCodes.CursorInvalid,
            (await _node.AssertRefusedWithoutChanges(new WatchCommand { Events = "yesterday" })).Code
        );
        Assert.Equal(
            RefusalCodes.CursorInvalid,
            (await _node.AssertRefusedWithoutChanges(new WatchCommand { State = "1.2" })).Code
        );
        Assert.Equal(
            RefusalCodes.NetworkUnknown,
            (await _node.AssertRefusedWithoutChanges(new WatchCommand { Events = "0", Network = "none" })).Code
        );
    }

    [Fact]
    public async Task Watch_can_be_filtered_by_network_or_endpoint()
    {
        var one = await _node.Create("one", "10.1.0.0/24", L3);
        await _node.Create("two", "10.2.0.0/24", L3);
        var first = await _node.Join("one", _host.Container("c1"));
        await _node.Join("two", _host.Container("c2"));
        await _node.AssertSuccess<EndpointReply>(new LeaveEndpointCommand("c1"));
        _node = await _host.Start();

        var network = new Follower(
            new()
            {
                Events = WatchCommand.Beginning,
                State = WatchCommand.Now,
                Network = "one",
            }
        );
        var endpoint = new Follower(
            new()
            {
                Events = WatchCommand.Beginning,
                State = WatchCommand.Now,
                Endpoint = first.Endpoint.Value,
            }
        );
        await network.CatchUp(_node);
        await endpoint.CatchUp(_node);

        Assert.All(network.Events, e => Assert.Equal(one, e.Network));
        Assert.Equal(["AddressAllocated", "EndpointCreated", "EndpointJoined", "EndpointLeft"], endpoint.Names);
        Assert.Equal(
            [
                "NetworkNameReserved",
                "NetworkCreated",
                "NetworkAttached",
                "BlockClaimed",
                "BlockReceived",
                "AddressAllocated",
                "EndpointCreated",
                "EndpointJoined",
                "EndpointLeft",
            ],
            network.Names
        );
        Assert.All(network.State.Values, s => Assert.Equal(one.Value, s.NetworkId));
        Assert.Superset(
            new HashSet<StateItemKind> { StateItemKind.Network, StateItemKind.Block, StateItemKind.Endpoint },
            network.State.Keys.Select(k => k.Item1).ToHashSet()
        );
        Assert.Equal(first.Endpoint, Assert.Single(endpoint.State.Values).Endpoint!.Endpoint);
    }

    [Fact]
    public async Task State_is_sent_as_a_snapshot_followed_by_changes()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        var follower = new Follower(new() { State = WatchCommand.Now, Limit = 1 });
        await follower.CatchUp(_node);
        Assert.Equal(1, follower.Resets);
        Assert.Equal("10.1.0.2/24", SingleItem<EndpointSummary>(follower).Addresses.Single());

        await _node.Join("web", _host.Container("c2"));
        await follower.PollUntil(
            _node,
            () => follower.State.Values.Select(s => s.Row).OfType<NetworkSummary>().SingleOrDefault()?.Endpoints == 2,
            "two endpoints"
        );
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c2"));
        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("web"));
        await follower.PollUntil(
            _node,
            () => follower.State.Keys.All(k => k.Item1 is StateItemKind.Node or StateItemKind.Host),
            "the network and its endpoints to be removed"
        );
        Assert.Equal(1, follower.Resets);
    }

    [Fact]
    public async Task Network_is_sent_again_when_only_its_labels_change()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        var follower = new Follower(new() { State = WatchCommand.Now, Kinds = [StateItemKind.Network] });
        await follower.CatchUp(_node);
        Assert.Equal("ready", SingleItem<NetworkSummary>(follower).State);

        var add = new NetworkRequest { Name = "" };
        await _node.AssertSuccess<NetworkUpdatedReply>(
            new UpdateNetworkCommand("web", new() { Add = add with { Labels = add.Labels.Add("tier", "front") } })
        );

        await follower.PollUntil(
            _node,
            () => SingleItem<NetworkSummary>(follower).Labels.ContainsKey("tier"),
            "the new label"
        );
    }

    [Fact]
    public async Task Items_that_are_rebuilt_from_unchanged_state_are_equal()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        await _node.Reconcile();

        Assert.Contains(List(), item => item.Kind == StateItemKind.Endpoint);
        await Eventually.True(() => List().SequenceEqual(List()), "two listings are equal");

        List<StateItem> List() =>
            [.. Enum.GetValues<StateItemKind>().SelectMany(kind => StateItems.List(kind, _node.Context)!)];
    }

    [Fact]
    public async Task Restarted_node_sends_a_new_snapshot()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        var follower = new Follower(new() { State = WatchCommand.Now });
        await follower.CatchUp(_node);
        var before = SingleItem<NodeState>(follower).Incarnation;

        _node = await _host.Start();
        await follower.CatchUp(_node);

        Assert.Equal(2, follower.Resets);
        Assert.Equal(before + 1, SingleItem<NodeState>(follower).Incarnation);
        Assert.Equal("web", SingleItem<NetworkSummary>(follower).Name);
    }

    [Fact]
    public async Task Concurrent_watch_clients_all_receive_the_same_events()
    {
        var first = new Follower(new() { Events = WatchCommand.Beginning });
        await first.PollUntil(_node, () => first.Names.Contains("HostRegistered"), "the host to register");
        var followers = Enumerable
            .Range(0, 200)
            .Select(_ => new Follower(new() { Events = WatchCommand.Now, State = WatchCommand.Now }))
            .ToList();
        foreach (var follower in followers)
            await follower.CatchUp(_node);
        var waiting = followers.ConvertAll(f =>
            f.PollUntil(
                _node,
                () =>
                    f.Names.Contains("EndpointJoined") && f.State.Values.Select(s => s.Row).OfType<BlockDetail>().Any(),
                "the join"
            )
        );

        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));

        await Task.WhenAll(waiting);
        foreach (var follower in followers)
            await follower.CatchUp(_node);
        Assert.All(followers, f =>
            Assert.Equal(followers[0].Events.Select(e => e.Cursor), f.Events.Select(e => e.Cursor))
        );
        Assert.All(followers, f => Assert.Equal("web", SingleItem<BlockDetail>(f).Network));
    }

    [Fact]
    public async Task Event_includes_a_text_summary_and_JSON()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        var endpoint = await _node.Join("web", _host.Container("c1"));
        var follower = new Follower(new() { Events = WatchCommand.Beginning, Endpoint = "c1" });
        await follower.CatchUp(_node);

        var created = follower.Events.Single(e => e.Name == "EndpointCreated");
        Assert.Equal(
            (endpoint.Network, endpoint.Endpoint, _node.Context.Host),
            (created.Network, created.Endpoint, created.By)
        );
        Assert.Contains("c1 in network", created.Text, StringComparison.Ordinal);
        Assert.Contains("\"addresses\":[\"10.1.0.2/24\"]", created.Json, StringComparison.Ordinal);
    }

    private static T SingleItem<T>(Follower follower) =>
        Assert.Single(follower.State.Values.Select(s => s.Row).OfType<T>());
}
