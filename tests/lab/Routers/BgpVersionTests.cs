using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using IpvlanActors.Ctl.Bgp;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Routers;

/// <summary>
/// Runs the generated configurations with the BIRD and FRR versions of Debian 12 and 13. The host has two uplinks, of
/// which eth0 is the network's parent.
/// </summary>
[Trait("run", "full")]
public sealed class BgpVersionTests : IAsyncLifetime
{
    private const uint HostAs = 65001;
    private const uint ExternalAs = 65000;
    private const int Table = 4213;

    private static readonly BgpNetwork Web = new(
        "web",
        "eth0",
        ["10.61.0.0/16", "2001:db8:61::/64"],
        ["10.61.0.0/26", "2001:db8:61::/122"],
        "192.0.2.1",
        "2001:db8::1"
    );

    private static readonly Dictionary<string, BgpSession> Sessions = new()
    {
        ["v4"] = CreateSession("192.0.2.254", "192.0.2.1", "192.0.2.0/24"),
        ["v6"] = CreateSession("2001:db8::fe", "2001:db8::1", "2001:db8::/64"),
        ["spare4"] = CreateSession("192.0.2.253", "192.0.2.1", "192.0.2.0/24"),
        ["second4"] = CreateSession("198.51.100.254", "198.51.100.1", "198.51.100.0/24"),
        ["second6"] = CreateSession("2001:db8:1::fe", "2001:db8:1::1", "2001:db8:1::/64"),
        ["far4"] = CreateSession("203.0.113.254", "192.0.2.1", "192.0.2.0/24"),
        ["far6"] = CreateSession("2001:db8:2::fe", "2001:db8::1", "2001:db8::/64"),
    };

    private readonly Stack<IAsyncDisposable> _resources = [];

    public static TheoryData<string> Versions => [.. RoutingSoftware.All.Select(s => s.Name)];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var resource in _resources)
            await resource.DisposeAsync();
    }

    [RouterVersionsTheory]
    [MemberData(nameof(Versions))]
    public async Task Parser_accepts_every_combination_of_flags(string version)
    {
        string[] routerLists =
        [
            "v4",
            "v6",
            "v4 v6",
            "v4 spare4",
            "v4 second4",
            "v6 second6",
            "far4 far6",
            string.Join(' ', Sessions.Keys),
        ];
        BgpNetwork[] mixed =
        [
            Web,
            new("tagged", "eth1", ["10.62.0.0/16", "2001:db8:62::/64"], [], "198.51.100.1", "2001:db8:1::1"),
            new("bare", "eth0.30", ["10.63.0.0/16", "2001:db8:63::/64"], [], "", ""),
        ];
        var software = RoutingSoftware.Find(version);
        var configurations =
            from routers in routerLists
            from routerAs in new[] { HostAs, ExternalAs, 4_200_000_000 }
            from networks in new[] { mixed, [] }
            from forRouter in new[] { false, true }
            select software.Generate(CreatePlan(routers, routerAs, networks), forRouter);

        foreach (var configuration in configurations)
            await software.Parse(configuration);

        await Assert.ThrowsAsync<LabException>(() => software.Parse("router nonsense\n"));
    }

    [RouterVersionsTheory]
    [InlineData("bird", "frr", "v4 v6", HostAs)]
    [InlineData("bird", "bird3-debian13", "v4 v6 second4", ExternalAs)]
    [InlineData("bird", "frr-debian13", "far4 far6", ExternalAs)]
    [InlineData("frr", "bird", "v4 v6 second4", HostAs)]
    [InlineData("frr", "frr-debian13", "v4 v6", ExternalAs)]
    [InlineData("bird2-debian13", "frr", "far4 far6", HostAs)]
    [InlineData("frr", "frr", "far4 far6", HostAs)]
    [InlineData("bird2-debian13", "frr-debian13", "v4 v6 second4", HostAs)]
    [InlineData("bird2-debian13", "bird", "v6", HostAs)]
    [InlineData("bird3-debian13", "frr", "v4 v6 second4", ExternalAs)]
    [InlineData("bird3-debian13", "bird2-debian13", "far4 far6", HostAs)]
    [InlineData("frr-debian13", "bird2-debian13", "v4 v6 second4", ExternalAs)]
    [InlineData("frr-debian13", "frr-debian13", "v6", HostAs)]
    [InlineData("frr-debian13", "bird3-debian13", "far4 far6", ExternalAs)]
    public async Task Router_has_routes_through_the_parent_only_while_the_host_responds(
        string hostVersion,
        string routerVersion,
        string routers,
        uint routerAs
    )
    {
        var hasIpv4 = routers.Contains('4', StringComparison.Ordinal);
        var plan = CreatePlan(routers, routerAs, [hasIpv4 ? Web : Web with { NextHop4 = "" }]);
        var (host, router) = await CreateNamespaces(hasIpv4);
        if (plan.Sessions[0].IsMultihop)
            router = await CreateFarRouter(host, gateway: router);
        var routerDaemons = await Start(router, routerVersion, plan, forRouter: true);
        var hostDaemons = await Start(host, hostVersion, plan, forRouter: false);

        await WaitUntilLearned();
        await host.Tc("qdisc add dev eth0 root pfifo limit 0", "qdisc add dev eth1 root pfifo limit 0");

        // Without BFD, the hold timer and graceful restart keep the routes for more than two minutes.
        await Eventually.Holds(async () => Assert.Empty(await GetLearnedRoutes(router)), seconds: 5);
        await host.Tc("qdisc del dev eth0 root", "qdisc del dev eth1 root");
        await WaitUntilLearned();

        Task WaitUntilLearned() =>
            Eventually.Holds(
                async () =>
                {
                    var (peers, routes) = (await hostDaemons.GetPeers(), await GetLearnedRoutes(router));
                    var status = await routerDaemons.GetNeighbourStatus();
                    var bfdSessions = Regex.Count(await routerDaemons.GetBfdStatus(), @"\b[Uu]p\b");
                    Assert.True(
                        peers.Count(p => p is { State: "Established", Announced.Count: 1 }) == plan.Sessions.Count
                            && bfdSessions == plan.Sessions.Count
                            && routes.Length == plan.Families.Count(),
                        $"{string.Join('\n', peers)}\n{string.Join('\n', routes)}\n{status}"
                    );
                    Assert.All(routes, route => Assert.Matches(@"^\S+ (nhid \d+ )?via \S+ dev eth0 ", route));
                },
                seconds: 40
            );
    }

    [RouterVersionsTheory]
    [InlineData("frr")]
    [InlineData("frr-debian13")]
    public async Task FRR_router_admits_more_than_100_sessions(string version)
    {
        const byte Open = 1;
        var (host, router) = await CreateNamespaces(hasIpv4: true);
        var sources = Enumerable.Range(10, 120).Select(n => IPAddress.Parse($"192.0.2.{n}")).ToList();
        await host.Ip([.. sources.Select(a => $"addr add {a}/24 dev eth0")]);
        await Start(router, version, CreatePlan("v4", ExternalAs, [Web]), forRouter: true);
        var sockets = host.Enter(() =>
            sources.ConvertAll(_ => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp))
        );
        try
        {
            // FRR sends an OPEN message to a neighbour that it admits, and closes any other connection.
            using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(60));
            foreach (var (socket, source) in sockets.Zip(sources))
            {
                socket.Bind(new IPEndPoint(source, 0));
                await socket.ConnectAsync(Sessions["v4"].Router, 179, timeout.Token);
                await using var stream = new NetworkStream(socket);
                var header = new byte[19];
                await stream.ReadExactlyAsync(header, timeout.Token);
                Assert.Equal(Open, header[^1]);
            }
        }
        finally
        {
            sockets.ForEach(s => s.Dispose());
        }
    }

    private static BgpSession CreateSession(string router, string local, string network) =>
        new(IPAddress.Parse(router), IPAddress.Parse(local), network);

    private static BgpPlan CreatePlan(string routers, uint routerAs, BgpNetwork[] networks) =>
        new(new("h1", Table, networks, ""), HostAs, routerAs, [.. routers.Split(' ').Select(r => Sessions[r])], "test");

    private static async Task<string[]> GetLearnedRoutes(Netns router) =>
        [
            .. (await router.Run("ip", "-oneline", "route", "show", "table", "all"))
                .EnsureSuccess()
                .Out.Split('\n')
                .Where(line => Web.Blocks.Any(b => line.Contains(b, StringComparison.Ordinal))),
        ];

    private async Task<RoutingDaemons> Start(Netns netns, string version, BgpPlan plan, bool forRouter)
    {
        var software = RoutingSoftware.Find(version);
        var daemons = await RoutingDaemons.Start(netns, software.Generate(plan, forRouter), software);
        _resources.Push(daemons);
        return daemons;
    }

    /// <summary>Creates a router that the host reaches through a gateway.</summary>
    private async Task<Netns> CreateFarRouter(Netns host, Netns gateway)
    {
        var router = (await Netns.Create("far"))[0];
        _resources.Push(router);
        await RoutedSegment.Connect(gateway, router, "203.0.113.254", "2001:db8:2::fe");
        await router.Ip("route add 192.0.2.0/24 via 203.0.113.1", "route add 2001:db8::/64 via 2001:db8:2::1");
        await host.Ip("route add 203.0.113.0/24 via 192.0.2.254", "route add 2001:db8:2::/64 via 2001:db8::fe");
        return router;
    }

    /// <summary>Creates the router, and a host with the routes by which ipvland marks its blocks.</summary>
    private async Task<(Netns Host, Netns Router)> CreateNamespaces(bool hasIpv4)
    {
        var namespaces = await Netns.Create("host", "router");
        var (host, router) = (namespaces[0], namespaces[1]);
        _resources.Push(host);
        _resources.Push(router);
        await Netns.Batch(
            $"link add eth0 netns {host.Name} type veth peer name eth0 netns {router.Name}",
            $"link add eth1 netns {host.Name} type veth peer name eth1 netns {router.Name}"
        );
        foreach (var (netns, number) in new[] { (host, 1), (router, 254) })
        {
            await netns.Ip(
                "link set lo up",
                "link set eth0 up",
                "link set eth1 up",
                $"addr add 2001:db8::{number:x}/64 dev eth0 nodad"
            );
            if (hasIpv4)
                await netns.Ip($"addr add 192.0.2.{number}/24 dev eth0", $"addr add 198.51.100.{number}/24 dev eth1");
        }

        var mark = $"proto {Ownership.RouteProtocol} metric {Ownership.BlockUnreachableMetric}";
        foreach (var block in Web.Blocks)
        {
            await host.Ip(
                $"route add unreachable {block} {mark}",
                $"route add unreachable {block} {mark} table {Table}"
            );
        }
        return (host, router);
    }
}
