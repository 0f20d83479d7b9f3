using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients.Contract;

/// <summary>A running cluster of the hosts h1, h2 and h3, each with a link eth0, and a client for it.</summary>
public interface IContractCluster
{
    IpvlanClient Client { get; }

    /// <summary>The limit for any single wait.</summary>
    TimeSpan Timeout { get; }

    /// <returns>The path of the new container's namespace.</returns>
    Task<string> AddContainer(string host);

    /// <summary>Reads a container's addresses from its host's kernel.</summary>
    Task<IEnumerable<string>> GetAddresses(string host, string netns);

    Task Kill(string host);

    /// <summary>Starts a killed host, and waits until it has rejoined.</summary>
    Task Restart(string host);
}

/// <summary>
/// The behaviour that a service sees. The unit tests run it against the test kit and the lab runs it against real
/// daemons, which keeps the two alike. The tests share one cluster, so each has its own networks.
/// </summary>
public abstract class ClientContract(IContractCluster cluster)
{
    [ContractFact]
    public async Task Commands_change_the_kernel_of_the_chosen_host_and_queries_show_the_result()
    {
        var network = await Ask<NetworkRef>(Define("commands", 1) with { Key = "once" });
        Assert.Equal(network, await Ask<NetworkRef>(Define("commands", 1) with { Key = "once" }));
        var detail = await Ask<Client.NetworkDetail>(new GetNetwork("commands"));
        Assert.Equal(("l3", "10.1.0.0/16"), (detail.Network.Mode, detail.Subnets[0].Prefix));

        var join = await PrepareJoin("commands", "h2", "first");
        var joined = await Ask<EndpointInfo>(join);
        Assert.Equal(("first", "joined", join.Netns), (joined.Name, joined.State, joined.Netns));
        Assert.Equal(["default dev eth0 proto 3"], joined.Routes);
        Assert.Matches(@"^10\.1\.\d+\.\d+/16$", Assert.Single(joined.Addresses));
        Assert.Equal(joined.Addresses, await cluster.GetAddresses("h2", join.Netns));
        Assert.Equal(joined.Id, (await Ask<EndpointInfo>(join)).Id);
        var listed = await Ask<IReadOnlyList<EndpointInfo>>(new ListEndpoints("commands") { Host = "h2" });
        Assert.Equal(joined.Id, Assert.Single(listed).Id);
        await WaitUntil("h1 routes to the container's block", async () =>
            (await Ask<IReadOnlyList<RouteInfo>>(new ListRoutes { Host = "h1" })).Any(route =>
                route is { Network: "commands", Host: "h2", Kernel: "installed" }
            )
        );

        Assert.Equal("left", (await Ask<EndpointInfo>(new LeaveEndpoint("first"))).State);
        Assert.Empty(await cluster.GetAddresses("h2", join.Netns));
        Assert.Equal(joined.Id, (await Ask<EndpointInfo>(new RemoveEndpoint("first"))).Id);
        Assert.Equal(network, await Ask<NetworkRef>(new RemoveNetwork("commands")));
    }

    [ContractFact]
    public async Task Invalid_requests_are_refused_with_their_error_codes()
    {
        await Ask<NetworkRef>(Define("refusals", 2));
        var holder = await Ask<EndpointInfo>(await PrepareJoin("refusals", "h2", "holder") with { Ip = "10.2.0.9" });
        Assert.Equal(["10.2.0.9/16"], holder.Addresses);
        var join = await PrepareJoin("refusals", "h3", "refused");

        (object Request, string Code)[] cases =
        [
            (Define("refusals", 3), "network-exists"),
            (Define("invalid", 3) with { Subnets = ["10.3.0.0/33"] }, "subnet-invalid"),
            (Define("overlap", 2), "subnet-taken"),
            (new RemoveNetwork("refusals"), "network-in-use"),
            (new GetNetwork("missing"), "network-unknown"),
            (join with { Ip = "10.2.0.9" }, "address-in-use"),
            (join with { Netns = "nowhere" }, "netns-invalid"),
            (join with { Host = "h9" }, "host-unknown"),
            (new RemoveEndpoint("missing"), "endpoint-unknown"),
        ];
        foreach (var (request, code) in cases)
            Assert.Equal((request, code), (request, (await Ask<RequestRefused>(request)).Code));
        Assert.Empty(await cluster.GetAddresses("h3", join.Netns));
    }

    [ContractFact]
    public async Task Events_of_an_endpoint_arrive_in_order_and_resume_from_a_cursor()
    {
        var start = await Ask<EventCursor>(new GetEventCursor());
        await Ask<NetworkRef>(Define("events", 4));
        var endpoint = await Ask<EndpointInfo>(await PrepareJoin("events", "h3", "watched"));
        await Ask<EndpointInfo>(new RemoveEndpoint(endpoint.Id) { Host = "h3" });

        var events = await Read<HostEvent>(start, 6, e => e.EndpointId == endpoint.Id);
        Assert.Equal(
            [
                typeof(AddressAllocated),
                typeof(EndpointCreated),
                typeof(EndpointJoined),
                typeof(EndpointLeft),
                typeof(EndpointRemoved),
                typeof(AddressReleased),
            ],
            events.Select(e => e.GetType())
        );
        Assert.All(events, e => Assert.Equal("h3", e.Host));
        Assert.All(events.OfType<EndpointEvent>(), e =>
            Assert.Equal(("watched", endpoint.Addresses[0]), (e.Name, Assert.Single(e.Addresses)))
        );
        var resumed = await Read<HostEvent>(events[2].Cursor, 3, e => e.EndpointId == endpoint.Id);
        Assert.Equal(events[3..].Select(e => e.Entry), resumed.Select(e => e.Entry));
    }

    [ContractFact]
    public async Task Local_view_follows_an_endpoint_and_a_replay_finds_it_after_its_removal()
    {
        await Ask<NetworkRef>(Define("view", 7));
        var endpoint = await Ask<EndpointInfo>(await PrepareJoin("view", "h2", "seen"));
        var then = DateTimeOffset.UtcNow;
        Assert.Equal("h2", endpoint.Host);
        await WaitUntil("the view has the endpoint", async () =>
            (await Ask<ClusterState>(new GetClusterState())).Endpoints.Any(e => e.Id == endpoint.Id && e.Host == "h2")
        );

        await Ask<EndpointInfo>(new RemoveEndpoint(endpoint.Id) { Host = "h2" });
        await Ask<NetworkRef>(new RemoveNetwork("view"));
        await WaitUntil("the view lacks the network and its endpoint", async () =>
            await Ask<ClusterState>(new GetClusterState()) is var now
            && now.Networks.All(n => n.Name != "view")
            && now.Endpoints.All(e => e.Id != endpoint.Id)
        );

        var past = await Ask<PastState>(new GetPastState(then) { Host = "h3" });
        Assert.Empty(past.Gaps);
        Assert.Equal(1, past.Networks.Single(n => n.Name == "view").Endpoints);
        var found = past.Endpoints.Single(e => e.Id == endpoint.Id);
        Assert.Equal(("h2", "view", endpoint.Addresses[0]), (found.Host, found.Network, found.Addresses[0]));
    }

    [ContractFact]
    public async Task Cluster_works_without_the_registry_host_which_returns_with_its_containers()
    {
        var start = await Ask<EventCursor>(new GetEventCursor());
        var view = await Ask<ClusterInfo>(new GetCluster());
        var lost = view.Hosts.Single(host => host.Address == view.Registry).Name;
        var survivor = view.Hosts.First(host => host.Name != lost).Name;
        await Ask<NetworkRef>(Define("before", 5));
        var kept = await Ask<EndpointInfo>(await PrepareJoin("before", lost, "kept"));

        await cluster.Kill(lost);
        await WaitUntil("the registry has moved", async () =>
            await Ask<ClusterInfo>(new GetCluster { Host = survivor }) is { Registry.Length: > 0 } now
            && now.Registry != view.Registry
            && !now.Hosts.Any(host => host.Name == lost && host.Reachable)
        );
        await Ask<NetworkRef>(Define("after", 6));
        await Ask<EndpointInfo>(await PrepareJoin("after", survivor, "added"));
        Assert.Equal(kept.Addresses, await cluster.GetAddresses(lost, kept.Netns));

        await cluster.Restart(lost);
        var returned = await Ask<EndpointInfo>(new GetEndpoint("kept") { Host = lost });
        Assert.Equal((kept.Id, "joined"), (returned.Id, returned.State));
        Assert.Equal(["before", "after"], (await Read<NetworkCreated>(start, 2, _ => true)).Select(e => e.Name));
    }

    private static CreateNetwork Define(string name, int number) =>
        new(name)
        {
            Subnets = [$"10.{number}.0.0/16"],
            Options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" },
        };

    private async Task<JoinEndpoint> PrepareJoin(string network, string host, string name) =>
        new(network, await cluster.AddContainer(host)) { Host = host, Name = name };

    private async Task<T> Ask<T>(object request)
    {
        var reply = await cluster.Client.Actor.Ask<object>(request, 2 * cluster.Timeout);
        Assert.True(reply is T, $"{request} got the reply {reply}");
        return (T)reply;
    }

    private async Task<List<T>> Read<T>(EventCursor from, int count, Func<T, bool> isWanted)
        where T : IpvlanEvent
    {
        using var deadline = new CancellationTokenSource(cluster.Timeout);
        return await cluster.Client.ReadEvents<T>(from).Where(isWanted).Take(count).ToListAsync(deadline.Token);
    }

    private async Task WaitUntil(string description, Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(100))
            Assert.True(waited.Elapsed < cluster.Timeout, $"Timed out waiting until {description}.");
    }
}
