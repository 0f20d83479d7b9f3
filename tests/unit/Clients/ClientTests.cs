using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Client;
using IpvlanActors.Client.Messages;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Runtime.Telemetry;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests the client library against real hosts with fake kernels.</summary>
[Trait("run", "ci")]
public sealed class ClientTests : ClientClusterTestBase
{
    [Fact]
    public async Task Join_that_reaches_a_host_before_its_network_waits_for_it()
    {
        await CreateWebNetwork();
        await Join("h2", "first");
        HostNamed("h2").Kernel.AddSandbox("/run/netns/early");

        // A lower bound, which a slow machine cannot break. The margin allows for the timer's resolution.
        var waited = Stopwatch.StartNew();
        var refused = await AssertRefused(() => Client.On("h2").JoinEndpoint(new("late", "early")));
        Assert.Equal("network-unknown", refused.Code);
        Assert.True(waited.Elapsed > TimeSpan.FromSeconds(2.9), $"refused after {waited.Elapsed}");

        await Client.CreateNetwork(
            new("late")
            {
                Subnets = ["10.2.0.0/16"],
                Options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" },
            }
        );

        Assert.Equal("joined", (await Client.On("h2").JoinEndpoint(new("late", "early"))).State);
    }

    [Fact]
    public async Task Client_outside_the_cluster_manages_networks_and_endpoints_on_chosen_hosts()
    {
        var web = await CreateWebNetwork();
        var detail = await Client.On("h3").Network("web");
        Assert.Equal(
            (web.Id, "web", "l3", "eth0"),
            (detail.Network.Id, detail.Network.Name, detail.Network.Mode, detail.Network.Parent)
        );
        Assert.Equal("10.1.0.0/16", Assert.Single(detail.Subnets).Prefix);
        Assert.Equal("l3", detail.Options["ipvlan_mode"]);

        var (two, three) = (await Join("h2", "c2"), await Join("h3", "c3", "10.1.7.7"));
        Assert.Equal(("c2", "joined", "web", "/run/netns/c2"), (two.Name, two.State, two.Network, two.Netns));
        Assert.Equal(["10.1.7.7/16"], three.Addresses);
        Assert.Equal(["default dev eth0 proto 3"], three.Routes);
        Assert.Equal(
            (0, 1, 1),
            (Hosts[0].View.Endpoints.Count, Hosts[1].View.Endpoints.Count, Hosts[2].View.Endpoints.Count)
        );

        Assert.Equal("c2", Assert.Single(await Client.On("h2").Endpoints("web")).Name);
        Assert.Equal(
            "c3",
            (await Client.On(Hosts[2].ReadModels.View.Current.Host.Id!.Value.ToString()).Endpoint("c3")).Name
        ); // by the host's id
        await Eventually.True(async () => (await Client.Blocks("web")).Count == 2, "both blocks are known");
        await Eventually.True(
            async () =>
                (await Client.On("h1").Routes()).Count(r => r is { State: "accepted", Kernel: "installed" }) == 2,
            "the first host has both routes"
        );
        var cluster = await Client.On("h2").Cluster();
        Assert.Equal(
            ("h2", 3, $"127.0.0.1:{Hosts[0].Port}"),
            (cluster.Self.Name, cluster.Hosts.Count, cluster.Registry)
        );
        Assert.All(cluster.Hosts, h => Assert.True(h is { Status: "Up", Reachable: true }));

        Assert.Equal("left", (await Client.On("h2").LeaveEndpoint("c2")).State);
        await Client.On("h2").RemoveEndpoint("c2");
        await Client.On("h3").RemoveEndpoint("c3");
        Assert.Equal(web, await Client.RemoveNetwork(web.Id[..6]));
        await Eventually.True(
            async () => (await Client.On("h2").Networks()).Count == 0,
            "the network is removed from h2"
        );
    }

    /// <summary>
    /// One trace covers the calling application, the host that relays the request, and the host that executes it,
    /// including its kernel call.
    /// </summary>
    [Fact]
    public async Task Trace_context_propagates_to_the_executing_node()
    {
        await CreateWebNetwork();
        var ended = new ConcurrentQueue<Activity>();
        using var service = new ActivitySource("billing");
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is Spans.SourceName or "billing",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = ended.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        ActivityTraceId trace;
        using (var order = service.StartActivity("order")!)
        {
            trace = order.TraceId;
            await Join("h2", "c2");
        }

        await Eventually.True(
            () => ended.Any(s => s.TraceId == trace && s.DisplayName == nameof(JoinEndpointCommand)),
            "the command's span ends"
        );
        var spans = ended.Where(s => s.TraceId == trace).ToList();
        Assert.Equal(
            spans.Single(s => s.DisplayName == "order").SpanId,
            spans.Single(s => s.DisplayName == nameof(JoinEndpointCommand)).ParentSpanId
        );
        Assert.Contains(spans, s => s.DisplayName == "kernel");
    }

    [Fact]
    public async Task Invalid_requests_are_refused_with_error_codes_and_change_nothing()
    {
        await CreateWebNetwork();
        await Eventually.True(() => Hosts.All(h => h.View.Networks.Count == 1), "every host has the network");
        var before = Hosts.Select(NetworksAndEndpoints).ToList();

        Assert.Equal("network-exists", (await AssertRefused(CreateWebNetwork)).Code);
        var all = await AssertRefused(() =>
            Client.CreateNetwork(
                new("-")
                {
                    Subnets = ["10.1.0.0/33"],
                    Options = new Dictionary<string, string> { ["colour"] = "red" },
                }
            )
        );
        Assert.Equal(["name-invalid", "option-unknown", "subnet-invalid"], all.Reasons.Select(r => r.Code).Order());
        Assert.Equal("network-unknown", (await AssertRefused(() => Client.RemoveNetwork("mail"))).Code);
        Assert.Equal("network-unknown", (await AssertRefused(() => Client.Network("mail"))).Code);
        Assert.Equal("endpoint-unknown", (await AssertRefused(() => Client.On("h2").LeaveEndpoint("c9"))).Code);
        Assert.Equal(
            "netns-invalid",
            (await AssertRefused(() => Client.On("h2").JoinEndpoint(new("web", "nowhere")))).Code
        );
        Assert.Equal("host-unknown", (await AssertRefused(() => Client.On("h9").Endpoints())).Code);
        Assert.Equal(
            "request-invalid",
            (
                await AssertRefused(() =>
                    Client.CreateNetwork(
                        new("big") { Labels = new Dictionary<string, string> { ["a"] = new('x', 70_000) } }
                    )
                )
            ).Code
        );
        Assert.Equal(
            "cursor-invalid",
            (
                await AssertRefused(async () =>
                    await Client.On("h1").Follow(new() { Events = "yesterday" }).GetAsyncEnumerator().MoveNextAsync()
                )
            ).Code
        );

        var retention = new JournalRetention(Hosts[0].Node, Path.Combine(Hosts[0].Folder, "journal.db"));
        await retention.Compact(TimeSpan.Zero, "test", CancellationToken.None);
        await using var behind = Client.On("h1").Follow(new() { Events = "1" }).GetAsyncEnumerator();
        Assert.Equal("history-compacted", (await AssertRefused(async () => await behind.MoveNextAsync())).Code);
        Assert.Throws<ArgumentException>(() => Client.Follow(new() { Events = FollowFrom.Now }));

        Assert.Equal(before, Hosts.Select(NetworksAndEndpoints));

        static string NetworksAndEndpoints(ClusterHost host) =>
            string.Join(' ', host.View.Networks.Select(n => $"{n.Key} {n.Value.Blocks.Count}"))
            + string.Join(' ', host.View.Endpoints.Keys);
    }

    /// <summary>Long lists are split into pages that fit the message size limit.</summary>
    [Fact]
    public async Task Long_list_is_returned_completely()
    {
        await CreateWebNetwork();
        foreach (var n in Enumerable.Range(0, 400))
        {
            await Hosts[1]
                .Join("web", $"container-with-a-rather-long-name-so-that-few-of-them-fit-into-one-message-{n:000}");
        }

        var listed = await Client.On("h2").Endpoints();
        Assert.Equal(400, listed.Select(e => e.Id).Distinct().Count());
        await using var follower = new Follower(Client.On("h2"), new() { Kinds = [ItemKind.Endpoint] });
        await Eventually.True(
            () => follower.State.Count == 400 && !follower.News.Last().More,
            "the follower receives all endpoints"
        );
        Assert.All(follower.State.Keys, k => Assert.Equal(ItemKind.Endpoint, k.Item1));
        Assert.Equal(
            [true, .. Enumerable.Repeat(false, follower.News.Count - 1)],
            follower.News.Select(n => n.StateReset)
        );
        Assert.Equal([.. Enumerable.Repeat(true, follower.News.Count - 1), false], follower.News.Select(n => n.More));
    }

    [Fact]
    public async Task Subscriber_misses_no_events_when_the_relaying_host_stops_or_the_source_host_restarts()
    {
        var contact = (await Client.Cluster()).Self.Name;
        var followed = Hosts.Select(h => $"h{Hosts.IndexOf(h) + 1}").First(n => n != contact && n != "h1");
        await CreateWebNetwork();
        await Join(followed, "c1");
        await using var follower = new Follower(
            Client.On(followed),
            new() { Events = FollowFrom.Beginning, State = FollowFrom.Now }
        );
        await Eventually.True(
            () => follower.Names.Contains("EndpointJoined") && follower.State.Values.OfType<EndpointInfo>().Any(),
            "the follower receives the first endpoint"
        );

        await HostNamed(contact).Stop();
        await Join(followed, "c2");
        await Eventually.True(
            () => follower.State.Values.OfType<EndpointInfo>().Count(e => e.State == "joined") == 2,
            "the follower receives updates through another contact host",
            seconds: 60
        );
        Assert.Single(follower.News, n => n.StateReset);

        await HostNamed(followed).Stop();
        await HostNamed(followed).Start();
        // Removals are not retried, so wait until the restarted host has rejoined.
        await Eventually.True(
            async () => (await Client.Cluster()).Hosts.Count(h => h is { Status: "Up", Reachable: true }) == 2,
            "both running hosts are members"
        );
        await Client.On(followed).RemoveEndpoint("c1");
        await Eventually.True(
            () =>
                follower.Names.Contains("EndpointRemoved")
                && follower.State.Values.OfType<EndpointInfo>().Select(e => e.Name).SequenceEqual(["c2"]),
            "the follower resumes from its cursor",
            seconds: 60
        );

        Assert.DoesNotContain(follower.News, n => n.EventsReset);
        var cursors = follower
            .Events.Select(e => long.Parse(e.Cursor.Split('-')[0], System.Globalization.CultureInfo.InvariantCulture))
            .ToList();
        Assert.Equal(Enumerable.Range(1, cursors.Count).Select(n => (long)n), cursors);
    }

    /// <summary>A new service instance uses the saved cursors to receive the changes that it missed.</summary>
    [Fact]
    public async Task Subscriber_receives_missed_changes_when_it_resumes_from_saved_cursors()
    {
        await CreateWebNetwork();
        FollowFrom next;
        await using (var first = new Follower(Client.On("h2"), new() { Events = FollowFrom.Now, Network = "web" }))
        {
            await Eventually.True(() => first.News.Any(n => !n.More), "the follower has caught up");
            next = first.Next;
        }

        await Join("h2", "c2");
        await using var second = new Follower(Client.On("h2"), next);
        await Eventually.True(
            () => second.Names.Contains("EndpointJoined") && second.State.Values.OfType<EndpointInfo>().Any(),
            "the new follower receives the missed changes"
        );
        Assert.DoesNotContain(second.News, n => n.StateReset || n.EventsReset);
    }

    [Fact]
    public async Task Client_inside_the_cluster_reaches_hosts_and_does_not_block_them_from_rejoining()
    {
        await CreateWebNetwork();
        var config = ConfigurationFactory
            .ParseString(
                $$"""
                akka.loggers = []
                akka.loglevel = OFF
                akka.stdout-loglevel = OFF
                akka.actor.provider = cluster
                akka.cluster.downing-provider-class = ""
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                akka.cluster { roles = [service], seed-nodes = ["akka.tcp://ipvland@127.0.0.1:{{Hosts[0].Port}}"] }
                """
            )
            .WithFallback(IpvlanClient.Config);
        using var system = ActorSystem.Create("ipvland", config);
        await using var member = IpvlanClient.OfMember(system, TimeSpan.FromSeconds(40));
        await Eventually.True(
            () => Akka.Cluster.Cluster.Get(system).State.Members.Count == 4,
            "the service is a member",
            seconds: 60
        );

        Hosts[2].Kernel.AddSandbox("/run/netns/c3");
        Assert.Equal("joined", (await member.On("h3").JoinEndpoint(new("web", "c3"))).State);
        await Hosts[1].Stop();
        await Hosts[1].Start(); // the older service member must not prevent the host from rejoining
        await Eventually.True(
            () => Hosts[1].ReadModels.Cluster.Current is { Problem: null, Members.Length: >= 4 },
            "the restarted host rejoins although the service is an older member",
            seconds: 60
        );
        Assert.Equal("h2", (await member.On("h2").Cluster()).Self.Name);
        await system.Terminate();
    }

    [Fact]
    public async Task Unsupported_request_from_a_newer_client_is_refused()
    {
        using var system = ActorSystem.Create(
            "service",
            ConfigurationFactory
                .ParseString(
                    """
                    akka.loggers = []
                    akka.loglevel = OFF
                    akka.stdout-loglevel = OFF
                    akka.actor.provider = remote
                    akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                    """
                )
                .WithFallback(IpvlanClient.Config)
        );
        var clientApi = system.ActorSelection($"akka.tcp://ipvland@127.0.0.1:{Hosts[1].Port}/user/client");
        Assert.Equal(
            "request-unknown",
            await GetRefusalCode(clientApi, new Wire.Request { Needs = ClientProtocol.NodeLevel + 1, Cluster = new() })
        );
        Assert.Equal("request-unknown", await GetRefusalCode(clientApi, new Wire.Request()));
        Assert.Equal(
            "request-unknown",
            await GetRefusalCode(clientApi, new Wire.Request { List = new() { Kind = 10 } })
        );
        Assert.Equal(
            "request-unknown",
            await GetRefusalCode(clientApi, new Wire.Request { List = new() { Kind = 256 } })
        );
        await system.Terminate();
    }

    private static async Task<string> GetRefusalCode(ICanTell clientApi, Wire.Request request) =>
        Assert
            .IsType<Wire.Reply>(await clientApi.Ask<object>(request, TimeSpan.FromSeconds(20)))
            .Refused.Reasons[0]
            .Code;
}
