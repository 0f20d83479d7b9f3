using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Lab.TwoHosts;
using Xunit;

namespace IpvlanActors.Tests.Lab.Routers;

/// <summary>
/// Verifies that a client behind a BGP router can reach containers, using the configurations printed by <c>ipvlanctl
/// bgp config</c>.
/// </summary>
public class RouterTests(Pair pair) : IClassFixture<Pair>, IAsyncLifetime
{
    private const string Client = "198.51.100.2";
    private const string Client6 = "2001:db8:51::2";
    private const string Words = "--subnet=10.61.0.0/16 --subnet=2001:db8:61::/64 -o parent=eth0 -o ipvlan_mode=l3 web";

    private readonly List<IAsyncDisposable> _made = [];
    private Netns? _router;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (Machine.Missing is not null)
            return;
        if (_router is { } router)
            await router.Ip("link del eth0"); // Lingering connections can keep the namespace and address alive.
        foreach (var made in Enumerable.Reverse(_made))
            await made.DisposeAsync();
        foreach (var host in new[] { pair.H1, pair.H2 })
            await host.Space.Ip("route del default via 10.0.0.254", "route del default via fd00::fe");
        await LabHost.Clear(pair.H1, pair.H2);
    }

    [RouterFact]
    public async Task FRR_router_learns_routes_from_BIRD_and_tracks_withdrawals()
    {
        var (router, client) = await Outside();
        await pair.H1.Create(Words);
        var (one, two) = (await pair.H1.Run("web"), await JoinOnH2());
        await Speak(router, "frr", forRouter: true);
        var bird = await Speak(pair.H1, "bird");
        await Speak(pair.H2, "bird");

        await Reach(client, one, two);
        await one.Pings(Client, Client6);
        var status = await InSpace(pair.H1, $"bgp status --control {bird.Control}");
        Assert.Matches(@"10\.0\.0\.254\s+BIRD\s+Established\s+1 of 1", status);
        Assert.Matches(@"fd00::fe\s+BIRD\s+Established\s+1 of 1", status);

        await pair.H1.Daemon.Kill(); // Containers and their routes must outlive the daemon.
        await Reach(client, one);
        await pair.H1.Daemon.Start();
        await Reach(client, one);

        await pair.Plug(2, inOrOut: false);
        await Eventually.Holds(async () => Assert.Equal(1, await Learnt(router)), seconds: 5, pair.H1);
        await pair.Plug(2, inOrOut: true);
        await Reach(client, two);

        await pair.Met(); // A network cannot be removed while one of its hosts is unreachable.
        await pair.H1.Stop(one);
        await pair.H2.Stop(two);
        await pair.H1.Remove("web");
        await Eventually.Holds(async () => Assert.Equal(0, await Learnt(router)), seconds: 10, pair.H1);
    }

    [RouterFact]
    public async Task BIRD_router_learns_routes_from_FRR()
    {
        var (router, client) = await Outside();
        await pair.H1.Create(Words);
        var one = await pair.H1.Run("web");
        await Speak(router, "bird", forRouter: true);
        var frr = await Speak(pair.H1, "frr");

        await Reach(client, one);
        var status = await InSpace(pair.H1, $"bgp status --control {frr.Control}");
        Assert.Matches(@"10\.0\.0\.254\s+FRR\s+Established\s+1 of 1", status);
        Assert.Matches(@"fd00::fe\s+FRR\s+Established\s+1 of 1", status);
    }

    /// <summary>
    /// Container traffic must arrive on the parent link, regardless of which link carries the BGP session.
    /// </summary>
    [RouterFact]
    public async Task Advertised_next_hop_is_the_address_of_the_parent_link()
    {
        var (router, client) = await Outside();
        await pair.H1.Create("--subnet=10.62.0.0/16 -o parent=eth0.20 -o ipvlan_mode=l3 tagged");
        await pair.H1.Space.Ip("addr add 10.20.0.1/24 dev eth0.20", "route add default via 10.20.0.254 metric 5");
        await router.Ip(
            "link add link eth0 name eth0.20 type vlan id 20",
            "link set eth0.20 up",
            "addr add 10.20.0.254/24 dev eth0.20"
        );
        var one = await pair.H1.Run("tagged");
        await Eventually.Holds( // The node detects a new address within a second.
            async () => Assert.Contains("10.20.0.1 ", await InSpace(pair.H1, "bgp status"), StringComparison.Ordinal),
            seconds: 10,
            pair.H1
        );
        await Speak(router, "frr", forRouter: true);
        await Speak(pair.H1, "bird");

        await Reach(client, one);
    }

    private async Task<Container> JoinOnH2()
    {
        await Eventually.Holds(async () => await pair.H2.Ctl.ReadyNetwork("web"), seconds: 20, pair.H2);
        return await pair.H2.Run("web");
    }

    private async Task Reach(Netns client, params Container[] containers)
    {
        foreach (var container in containers)
        {
            foreach (var address in (await container.Look()).Links.Where(l => l.Name != "lo").SelectMany(l => l.Global))
            {
                if (!await client.Reaches(address.Split('/')[0], 20))
                    Assert.Fail($"The client cannot reach {container.Name} at {address}\n{await Situation()}");
            }
        }
    }

    private async Task<string> Situation()
    {
        var said = new List<string>();
        foreach (var made in _made)
        {
            said.Add(
                made is RoutingDaemons daemons ? await daemons.Neighbours()
                : made is Netns space ? (await space.Run("ip", "route")).ToString()
                : ""
            );
        }

        return string.Join('\n', said);
    }

    /// <summary>Counts the IPv4 blocks that the router has learned through BGP.</summary>
    private static async Task<int> Learnt(Netns router) =>
        (await router.Run("ip", "route", "show", "proto", "bgp"))
            .Must()
            .Out.Split('\n')
            .Count(l => l.StartsWith("10.61."));

    /// <summary>Creates a router on the hosts' segment and a client behind it.</summary>
    private async Task<(Netns Router, Netns Client)> Outside()
    {
        var router = await pair.AddRouter("10.0.0.254/24", "fd00::fe/64");
        _made.Add(router);
        _router = router;
        var client = (await Netns.Make("client"))[0];
        _made.Add(client);
        await Netns.Batch($"link add eth0 netns {client.Name} type veth peer name eth1 netns {router.Name}");
        await router.Ip(
            "link set eth1 up",
            "addr add 198.51.100.1/24 dev eth1",
            "addr add 2001:db8:51::1/64 dev eth1 nodad"
        );
        await router.SetSysctl("ipv4/ip_forward", "1");
        await router.SetSysctl("ipv6/conf/all/forwarding", "1");
        await client.Ip(
            "link set lo up",
            "link set eth0 up",
            $"addr add {Client}/24 dev eth0",
            $"addr add {Client6}/64 dev eth0 nodad",
            "route add default via 198.51.100.1",
            "route add default via 2001:db8:51::1"
        );
        foreach (var host in new[] { pair.H1, pair.H2 })
        {
            await host.Space.Ip(
                "neigh flush dev eth0", // An earlier test's router used the same address.
                "route add default via 10.0.0.254",
                "route add default via fd00::fe"
            );
        }

        return (router, client);
    }

    private Task<RoutingDaemons> Speak(LabHost host, string daemon) => Speak(host.Space, daemon, host);

    /// <summary>Starts a routing daemon on the router. Its configuration is also generated by a cluster host.</summary>
    private Task<RoutingDaemons> Speak(Netns router, string daemon, bool forRouter) =>
        Speak(router, $"{daemon}{(forRouter ? " --for router" : "")}", pair.H1);

    private async Task<RoutingDaemons> Speak(Netns space, string words, LabHost by)
    {
        var text = await InSpace(by, $"bgp config {words} --as 65001 --router 10.0.0.254,fd00::fe --router-as 65000");
        var daemons = await RoutingDaemons.Start(
            space,
            text,
            isBird: words.StartsWith("bird", StringComparison.Ordinal)
        );
        _made.Add(daemons);
        return daemons;
    }

    private static async Task<string> InSpace(LabHost host, string line) =>
        (
            await host.Space.Run([
                Path.Combine(Machine.Programs, "ipvlanctl"),
                "--socket",
                host.Daemon.Socket,
                .. line.Split(' '),
            ])
        )
            .Must()
            .Out;
}
