using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoRacks;

public sealed class TunnelTests(TwoRackCluster cluster) : ClusterTestBase<TwoRackCluster>(cluster)
{
    internal const string NetworkArguments =
        "--subnet=10.61.0.0/16 --subnet=fd61::/48 -o parent=eth0 -o ipvlan_mode=l3 wide";

    [LabFact]
    [Trait("run", "first")]
    public async Task Traffic_is_tunnelled_between_racks_and_routed_natively_within_a_rack()
    {
        var (c1, c2, c3) = await Cluster.RunContainers(NetworkArguments);
        await Eventually.Holds(
            async () =>
            {
                Assert.Equal(("native", "installed"), await GetPathTo("h2", H1));
                Assert.Equal(("tunnel", "installed"), await GetPathTo("h3", H1));
                Assert.Equal(("tunnel", "installed"), await GetPathTo("h1", H3));
            },
            seconds: 20,
            H1,
            H3
        );
        await c1.AssertCanPing([.. await c2.GetAddresses(), .. await c3.GetAddresses()]);
        await c3.AssertCanPing([.. await c1.GetAddresses(), .. await c2.GetAddresses()]);

        // Full-size packets pass within a rack. Between racks, the sender is notified of the lower path MTU.
        foreach (var address in await c2.GetAddresses())
            Assert.Equal(0, (await PingFullSize(c1, address)).ExitCode);
        foreach (var address in await c3.GetAddresses())
        {
            Assert.Matches("mtu ?= ?14[35]0", (await PingFullSize(c1, address)).ToString());
            Assert.Equal(1_000_000, await TransferMegabyte(c3, address, from: c1));
        }
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Tunnel_routes_survive_daemon_restarts_and_are_withdrawn_for_a_dead_host()
    {
        var (c1, _, c3) = await Cluster.RunContainers(NetworkArguments);
        var remoteAddress = (await c3.GetAddresses())[0];
        Assert.True(await c1.Namespace.CanReach(remoteAddress, 20));

        await H3.Daemon.Kill();
        await H3.WaitForUnansweredProbes(peers: 2);
        await c1.AssertCanPing(remoteAddress);
        await H1.Daemon.Kill();
        await c1.AssertCanPing(remoteAddress);
        await H1.Daemon.Start();
        await c1.AssertCanPing(remoteAddress);
        await H3.Daemon.Start();
        await Cluster.WaitUntilSettled();
        await c1.AssertCanPing(remoteAddress);

        await Cluster.SetConnected(H3, connected: false);
        await Eventually.Holds(
            async () => Assert.All(await GetRoutesTo("h3", H1), r => Assert.Equal("withdrawn", r.State)),
            seconds: 5,
            H1
        );
        await Cluster.SetConnected(H3, connected: true);
        Assert.True(await c1.Namespace.CanReach(remoteAddress, 20));
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Unresponsive_next_hop_on_an_unnumbered_VLAN_falls_back_to_a_tunnel()
    {
        var (c1, c2, c3) = await Cluster.RunContainers(
            "--subnet=10.62.0.0/16 --subnet=fd62::/48 -o parent=eth0.62 -o ipvlan_mode=l3 tagged"
        );
        foreach (var from in new[] { c1, c2 })
        {
            foreach (var address in await c3.GetAddresses())
            {
                Assert.True(
                    await from.Namespace.CanReach(address, 20),
                    $"{from.Name} to {address}\n{await DumpState()}"
                );
            }
        }

        await c1.AssertCanPing(c2);

        // Add a second network with a different mode and parent.
        var (first, _, third) = await Cluster.RunContainers(
            "--subnet=10.64.0.0/16 -o parent=eth0 -o ipvlan_mode=l3s filtered"
        );
        await first.AssertCanPing(third, seconds: 20);
        await c1.AssertCanPing(c3);
    }

    [LabFact]
    public async Task No_tunnel_is_created_when_the_between_racks_option_is_set_to_routed()
    {
        var (c1, _, c3) = await Cluster.RunContainers(
            "--subnet=10.63.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 -o between_racks=routed routed"
        );
        await Eventually.Holds(async () => Assert.Equal(("router", "-"), await GetPathTo("h3", H1)), seconds: 20, H1);
        Assert.DoesNotContain("ipvland-tunnel", (await H1.Namespace.Run("ip", "link")).Out, StringComparison.Ordinal);

        // Add the routes that the routers would normally learn through BGP.
        var (localAddress, remoteAddress) = ((await c1.GetAddresses())[0], (await c3.GetAddresses())[0]);
        await Cluster
            .Routers[0]
            .Ip($"route add {localAddress} via 10.1.0.1", $"route add {remoteAddress} via 192.0.2.2");
        await Cluster
            .Routers[1]
            .Ip($"route add {remoteAddress} via 10.2.0.3", $"route add {localAddress} via 192.0.2.1");
        Assert.True(await c1.Namespace.CanReach(remoteAddress, 10));
        Assert.Equal(0, (await PingFullSize(c1, remoteAddress)).ExitCode);
    }

    [Nat.NatFact]
    public async Task Probes_of_the_tunnel_are_not_recorded_as_denials()
    {
        await Cluster.RunContainers($"-o policy=closed {NetworkArguments}");

        await WaitForDoctorFinding("TCP packets of full size pass through the tunnel to h3");

        Assert.DoesNotContain("icmp", await H1.Ctl.RunChecked("policy denied"), StringComparison.Ordinal);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Doctor_detects_a_tunnel_that_is_blocked_or_drops_large_packets()
    {
        const string TunnelFilter =
            "filter add dev between egress protocol ip flower ip_proto udp dst_port 4055 action";
        await Cluster.RunContainers(NetworkArguments);
        await WaitForDoctorFinding("TCP packets of full size pass through the tunnel to h3");
        await Cluster
            .Routers[0]
            .Tc("qdisc add dev between clsact", $"{TunnelFilter} police rate 1gbit burst 1m mtu 800 drop");
        try
        {
            await WaitForDoctorFinding("the tunnel to h3 (10.2.0.3) drops or corrupts full-size TCP packets");
            await Cluster.Routers[0].Tc("filter del dev between egress", $"{TunnelFilter} drop");
            await WaitForDoctorFinding("no response through the tunnel to h3 (10.2.0.3)");
        }
        finally
        {
            await Cluster.Routers[0].Tc("qdisc del dev between clsact");
        }

        await WaitForDoctorFinding("TCP packets of full size pass through the tunnel to h3");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Doctor_accepts_a_slow_tunnel()
    {
        await Cluster.RunContainers(NetworkArguments);
        await Cluster.Routers[0].Tc("qdisc add dev between root tbf rate 800kbit burst 8k limit 1m");
        try
        {
            await WaitForDoctorFinding("TCP packets of full size pass through the tunnel to h3");
        }
        finally
        {
            await Cluster.Routers[0].Tc("qdisc del dev between root");
        }
    }

    private Task<string> WaitForDoctorFinding(string finding) => H1.WaitForDoctor(Regex.Escape(finding));

    /// <summary>Dumps the tunnel state of every host, for failure messages.</summary>
    private async Task<string> DumpState()
    {
        const string Script = """
            ip route show proto 213
            ip neigh show nud permanent
            for link in $(ls /sys/class/net); do
              tc -s filter show dev $link egress
              tc -s filter show dev $link ingress
            done 2> /dev/null
            """;
        var output = new List<string>();
        foreach (var host in Cluster.Hosts)
            output.Add((await host.Namespace.Run("ip", "netns", "exec", host.Namespace.Name, "sh", "-c", Script)).Out);
        return string.Join("\n", output);
    }

    private static async Task<(string Path, string Kernel)> GetPathTo(string host, LabHost from)
    {
        return Assert.Single((await GetRoutesTo(host, from)).Select(r => (r.Path, r.Kernel)).Distinct());
    }

    private static async Task<IReadOnlyList<RouteDetail>> GetRoutesTo(string host, LabHost from)
    {
        var routes = (await from.Ctl.Routes()).Where(r => r.Host == host).ToList();
        Assert.NotEmpty(routes);
        return routes;
    }

    /// <summary>Sends a 1,500-byte ping with fragmentation prohibited.</summary>
    private static Task<ShellResult> PingFullSize(Container from, string address)
    {
        var size = address.Contains(':', StringComparison.Ordinal) ? 1452 : 1472;
        return from.Namespace.Run("ping", "-n", "-c", "1", "-W", "1", "-M", "do", "-s", $"{size}", address);
    }

    /// <summary>Sends one million bytes over TCP and returns the number received.</summary>
    internal static Task<int> TransferMegabyte(Container to, string address, Container from) =>
        TransferMegabyte(to, address, from.Namespace);

    /// <param name="via">An address that is translated to <paramref name="address"/>, if any.</param>
    internal static async Task<int> TransferMegabyte(Container to, string address, Netns from, string? via = null)
    {
        const string Listen =
            "import socket,sys; f = socket.AF_INET6 if ':' in sys.argv[1] else socket.AF_INET; s = socket.socket(f); "
            + "s.bind((sys.argv[1], 7000)); s.listen(); c = s.accept()[0]; n = 0\n"
            + "while d := c.recv(65536): n += len(d)\n"
            + "print(n)";
        var received = to.Namespace.Run("timeout", "30", "python3", "-c", Listen, address);
        var sent = await from.Run(
            "timeout",
            "30",
            "bash",
            "-c",
            $"until exec 3<> /dev/tcp/{via ?? address}/7000; do sleep 0.1; done 2> /dev/null; "
                + "head -c 1000000 /dev/zero >&3"
        );
        sent.EnsureSuccess();
        return int.Parse(
            (await received).EnsureSuccess().Out.Trim(),
            System.Globalization.CultureInfo.InvariantCulture
        );
    }
}
