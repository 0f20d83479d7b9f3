using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoRacks;

public sealed class TunnelTests(Racks racks) : IClassFixture<Racks>, IAsyncLifetime
{
    internal const string Words = "--subnet=10.61.0.0/16 --subnet=fd61::/48 -o parent=eth0 -o ipvlan_mode=l3 wide";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await racks.PlugH3(inOrOut: true);
        await LabHost.Clear(racks.H1, racks.H2, racks.H3);
    }

    [LabFact]
    public async Task Traffic_is_tunnelled_between_racks_and_routed_natively_within_a_rack()
    {
        var (one, two, three) = await Three(Words);
        await Eventually.Holds(
            async () =>
            {
                Assert.Equal(("native", "installed"), await PathTo("h2", racks.H1));
                Assert.Equal(("tunnel", "installed"), await PathTo("h3", racks.H1));
                Assert.Equal(("tunnel", "installed"), await PathTo("h1", racks.H3));
            },
            seconds: 20,
            racks.H1,
            racks.H3
        );
        await one.Pings([.. await Addresses(two), .. await Addresses(three)]);
        await three.Pings([.. await Addresses(one), .. await Addresses(two)]);

        // Full-size packets pass within a rack. Between racks, the sender is notified of the lower path MTU.
        foreach (var address in await Addresses(two))
            Assert.Equal(0, (await Large(one, address)).Code);
        foreach (var address in await Addresses(three))
        {
            Assert.Matches("mtu ?= ?14[35]0", (await Large(one, address)).ToString());
            Assert.Equal(1_000_000, await Receives(three, address, from: one));
        }
    }

    [LabFact]
    public async Task Tunnel_routes_survive_daemon_restarts_and_are_withdrawn_for_a_dead_host()
    {
        var (one, _, three) = await Three(Words);
        var there = (await Addresses(three))[0];
        Assert.True(await one.Space.Reaches(there, 20));

        await racks.H3.Daemon.Kill();
        await Task.Delay(Machine.Patience(2));
        await one.Pings(there);
        await racks.H1.Daemon.Kill();
        await one.Pings(there);
        await racks.H1.Daemon.Start();
        await one.Pings(there);
        await racks.H3.Daemon.Start();
        await racks.Met();
        await one.Pings(there);

        await racks.PlugH3(inOrOut: false);
        await Eventually.Holds(
            async () => Assert.All(await RoutesTo("h3", racks.H1), r => Assert.Equal("withdrawn", r.State)),
            seconds: 5,
            racks.H1
        );
        await racks.PlugH3(inOrOut: true);
        Assert.True(await one.Space.Reaches(there, 20));
    }

    [LabFact]
    public async Task Unresponsive_next_hop_on_an_unnumbered_VLAN_falls_back_to_a_tunnel()
    {
        var (one, two, three) = await Three(
            "--subnet=10.62.0.0/16 --subnet=fd62::/48 -o parent=eth0.62 -o ipvlan_mode=l3 tagged"
        );
        foreach (var from in new[] { one, two })
        {
            foreach (var address in await Addresses(three))
                Assert.True(await from.Space.Reaches(address, 20), $"{from.Name} to {address}\n{await Situation()}");
        }

        await one.Pings(await Addresses(two));

        // Add a second network with a different mode and parent.
        var (first, _, third) = await Three("--subnet=10.64.0.0/16 -o parent=eth0 -o ipvlan_mode=l3s filtered");
        Assert.True(await first.Space.Reaches((await Addresses(third))[0], 20));
        await first.Pings(await Addresses(third));
        await one.Pings(await Addresses(three));
    }

    [LabFact]
    public async Task Network_with_between_racks_routed_uses_no_tunnel()
    {
        var (one, _, three) = await Three(
            "--subnet=10.63.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 -o between_racks=routed routed"
        );
        await Eventually.Holds(
            async () => Assert.Equal(("router", "-"), await PathTo("h3", racks.H1)),
            seconds: 20,
            racks.H1
        );
        Assert.DoesNotContain("ipvland-tunnel", (await racks.H1.Space.Run("ip", "link")).Out, StringComparison.Ordinal);

        // Add the routes that the routers would normally learn through BGP.
        var (here, there) = ((await Addresses(one))[0], (await Addresses(three))[0]);
        await racks.Routers[0].Ip($"route add {here} via 10.1.0.1", $"route add {there} via 192.0.2.2");
        await racks.Routers[1].Ip($"route add {there} via 10.2.0.3", $"route add {here} via 192.0.2.1");
        Assert.True(await one.Space.Reaches(there, 10));
        Assert.Equal(0, (await Large(one, there)).Code);
    }

    [LabFact]
    public async Task Doctor_detects_a_tunnel_that_is_blocked_or_drops_large_packets()
    {
        const string Tunnels = "filter add dev between egress protocol ip flower ip_proto udp dst_port 4055 action";
        await Three(Words);
        await Says("full-size TCP packets pass through the tunnel to h3");
        await racks.Routers[0].Tc("qdisc add dev between clsact", $"{Tunnels} police rate 1gbit burst 1m mtu 800 drop");
        try
        {
            await Says("the tunnel to h3 (10.2.0.3) drops or corrupts full-size TCP packets");
            await racks.Routers[0].Tc("filter del dev between egress", $"{Tunnels} drop");
            await Says("no response through the tunnel to h3 (10.2.0.3)");
        }
        finally
        {
            await racks.Routers[0].Tc("qdisc del dev between clsact");
        }

        await Says("full-size TCP packets pass through the tunnel to h3");
    }

    private Task Says(string finding) =>
        Eventually.Holds(
            async () =>
            {
                var said = (await racks.H1.Ctl.Type("doctor")).Out;
                Assert.True(said.Contains(finding, StringComparison.Ordinal), $"{said}\n{await Situation()}");
            },
            seconds: 20,
            racks.H1,
            racks.H3
        );

    private Task<(Container One, Container Two, Container Three)> Three(string words) => Three(racks, words);

    internal static async Task<(Container One, Container Two, Container Three)> Three(Racks racks, string words)
    {
        await racks.H1.Create(words);
        var (name, made) = (words.Split(' ')[^1], new List<Container>());
        foreach (var host in new[] { racks.H1, racks.H2, racks.H3 })
        {
            await Eventually.Holds(() => host.Ctl.ReadyNetwork(name), seconds: 20, host);
            made.Add(await host.Run(name));
        }

        return (made[0], made[1], made[2]);
    }

    internal static async Task<string[]> Addresses(Container container) =>
        [.. (await container.Look()).Link("eth0").Global.Select(a => a.Split('/')[0])];

    /// <summary>Dumps the tunnel state of every host, for failure messages.</summary>
    private async Task<string> Situation()
    {
        const string Look = """
            ip route show proto 213
            ip neigh show nud permanent
            for link in $(ls /sys/class/net); do
              tc -s filter show dev $link egress
              tc -s filter show dev $link ingress
            done 2> /dev/null
            """;
        var said = new List<string>();
        foreach (var host in new[] { racks.H1, racks.H2, racks.H3 })
            said.Add((await host.Space.Run("ip", "netns", "exec", host.Space.Name, "sh", "-c", Look)).Out);
        return string.Join("\n", said);
    }

    private static async Task<(string Path, string Kernel)> PathTo(string host, LabHost from)
    {
        return Assert.Single((await RoutesTo(host, from)).Select(r => (r.Path, r.Kernel)).Distinct());
    }

    private static async Task<IReadOnlyList<RouteDetail>> RoutesTo(string host, LabHost from)
    {
        var routes = (await from.Ctl.Routes()).Where(r => r.Host == host).ToList();
        Assert.NotEmpty(routes);
        return routes;
    }

    /// <summary>Sends a 1,500-byte ping with fragmentation prohibited.</summary>
    private static Task<Said> Large(Container from, string address)
    {
        var size = address.Contains(':', StringComparison.Ordinal) ? 1452 : 1472;
        return from.Space.Run("ping", "-n", "-c", "1", "-W", "1", "-M", "do", "-s", $"{size}", address);
    }

    /// <summary>Sends one million bytes over TCP and returns the number received.</summary>
    internal static async Task<int> Receives(Container to, string address, Container from)
    {
        const string Listen =
            "import socket,sys; f = socket.AF_INET6 if ':' in sys.argv[1] else socket.AF_INET; s = socket.socket(f); "
            + "s.bind((sys.argv[1], 7000)); s.listen(); c = s.accept()[0]; n = 0\n"
            + "while d := c.recv(65536): n += len(d)\n"
            + "print(n)";
        var received = to.Space.Run("timeout", "30", "python3", "-c", Listen, address);
        var sent = await from.Space.Run(
            "timeout",
            "30",
            "bash",
            "-c",
            $"until exec 3<> /dev/tcp/{address}/7000; do sleep 0.1; done 2> /dev/null; head -c 1000000 /dev/zero >&3"
        );
        sent.Must();
        return int.Parse((await received).Must().Out.Trim(), System.Globalization.CultureInfo.InvariantCulture);
    }
}
