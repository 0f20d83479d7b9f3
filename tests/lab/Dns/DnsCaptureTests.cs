using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Dns.DnsTools;

namespace IpvlanActors.Tests.Lab.Dns;

/// <summary>Tests containers that use the router as their DNS server, and know nothing about ipvland.</summary>
public sealed class DnsCaptureTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string Server = "192.168.20.1";
    private const string Settings = $"search test\nnameserver {Server}";
    private const string DbAddress = "192.168.20.10";

    /// <summary>An address of the router on which no server listens.</summary>
    private const string ClosedServer = "192.168.30.1";

    private static readonly byte[] DbQuery = [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 2, .. "db"u8, 0, 0, 1, 0, 1];

    [DnsCaptureFact]
    public async Task Container_resolves_containers_and_external_names_and_the_latter_also_while_ipvland_hangs()
    {
        using var upstream = await Router.StartDnsmasq(Server, "--host-record=db.test,203.0.113.8");
        var web = await CreateShop();
        await AssertDig(
            web,
            $"+search db {ExternalName} +tcp db +search {ExternalName} +tcp",
            DbAddress,
            ExternalAddress,
            DbAddress,
            ExternalAddress
        );
        await AssertDig(web, $"@{Local} {ExternalName} {ExternalName} +tcp", ExternalAddress, ExternalAddress);
        await Eventually.Holds(
            async () =>
                Assert.Matches(
                    "connection refused",
                    (await web.Run(DigProgram, $"@{ClosedServer}", "+tries=1", ExternalName)).Out
                ),
            5,
            Host
        );
        await Host.Daemon.WhileSuspended(() => AssertDig(web, "+search db", "203.0.113.8"));
        await AssertDig(web, "+search db", DbAddress);
    }

    [DnsCaptureFact]
    public async Task Closed_network_answers_a_denied_lookup_and_lets_the_client_try_an_allowed_server()
    {
        using var upstream = await Router.StartDnsmasq(Server);
        await Host.CreateNetwork("--subnet 192.168.20.0/24 -o parent=eth0.20 -o policy=closed shop");
        var web = (await Host.RunContainer("shop --ip 192.168.20.11")).Namespace;
        await Eventually.Holds(() => AssertStatus("NXDOMAIN", $"{ExternalName} +tcp"), 10, Host);
        await AssertStatus("NXDOMAIN", ExternalName);
        Assert.Matches($"{Server} +53/udp +denied", await Host.Ctl.RunChecked("policy denied"));

        await Host.Daemon.Kill();
        var unanswered = await web.Run(DigProgram, $"@{Server}", "+tries=1", "+time=1", ExternalName);
        await Host.Daemon.Start();
        Assert.Contains("timed out", unanswered.Out, StringComparison.Ordinal);

        await Host.Ctl.RunChecked($"policy allow shop {Server} 53/udp");
        await Eventually.Holds(() => AssertDig(web, ExternalName, ExternalAddress), 10, Host);
        await Eventually.Holds(() => AssertStatus("REFUSED", $"@{ClosedServer} {ExternalName}"), 10, Host);
        await Host.Ctl.RunChecked($"policy rm shop {Server} 53/udp");

        async Task AssertStatus(string status, string arguments) =>
            Assert.Matches(
                $"status: {status}",
                await web.RunWithResolver(Settings, [DigProgram, "+tries=1", .. arguments.Split(' ')])
            );
    }

    /// <summary>The relay reuses its sockets, which must neither repeat a port nor keep a namespace alive.</summary>
    [DnsCaptureFact]
    public async Task Each_relayed_query_has_a_new_source_port_and_gets_only_its_own_response()
    {
        await Host.CreateNetwork("--subnet 192.168.20.0/24 -o parent=eth0.20 -o dns=on shop");
        var container = await Host.RunContainer("shop --ip 192.168.20.11");
        await Eventually.Holds(() => AssertQueriesAreRelayedSeparately(container.Namespace), 30, Host);
        await container.Namespace.Ip($"link add witness type veth peer name witness netns {Router.Name}");
        await Host.DeleteNamespace(container);
        await Eventually.Holds(
            async () => Assert.DoesNotContain((await Router.Snapshot()).Links, l => l.Name == "witness"),
            10,
            Host
        );
    }

    [DnsCaptureFact]
    public async Task DNS_server_in_a_container_binds_all_addresses_and_serves_the_LAN_and_its_own_container()
    {
        var web = await CreateShop();
        using var server = await web.StartServer(
            "127.0.0.1",
            [Dnsmasq, "-d", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--host-record=nas.test,192.0.2.9"]
        );
        Assert.Equal(["192.0.2.9"], await Router.Resolve("192.168.20.11", "nas.test"));
        await AssertDig(web, "@127.0.0.1 nas.test db", "192.0.2.9", DbAddress);
    }

    [DnsCaptureFact]
    [Trait("run", "full")]
    public async Task Queries_to_an_IPv6_server_are_captured_and_relayed()
    {
        const string V6Server = "fd00:20::1";
        var link = (await Router.Run("ip", "-br", "address", "show", "to", Server)).Out.Split('@')[0];
        await Router.Ip($"address add {V6Server}/64 dev {link} nodad", $"address add fd00:20::99/64 dev {link} nodad");
        using var upstream = await Router.StartDnsmasq(V6Server);
        var web = await CreateShop("--subnet fd00:20::/64");
        await AssertDig(
            web,
            $"@{V6Server} db {ExternalName} db +tcp {ExternalName} +tcp",
            DbAddress,
            ExternalAddress,
            DbAddress,
            ExternalAddress
        );
        await Eventually.Holds(
            async () =>
                Assert.Matches(
                    "connection refused",
                    (await web.Run(DigProgram, "@fd00:20::99", "+tries=1", ExternalName)).Out
                ),
            5,
            Host
        );
    }

    [DnsCaptureFact]
    [Trait("run", "full")]
    public async Task Internal_network_resolves_its_names_and_fails_other_queries_without_sending_them()
    {
        var log = Path.Combine(Path.GetTempPath(), $"queries-{Guid.NewGuid():N}");
        using var upstream = await Router.StartDnsmasq(Server, "--log-queries", $"--log-facility={log}");
        await Host.CreateNetwork("--internal --subnet 10.8.0.0/24 -o dns=on closed");
        var inside = (await Host.RunContainer("closed --alias db --ip 10.8.0.10")).Namespace;
        await AssertDig(inside, "+search db db +tcp", "10.8.0.10", "10.8.0.10");
        var output = await inside.RunWithResolver(
            Settings,
            "sh",
            "-c",
            $"dig +tries=1 {ExternalName}; dig @{Local} +tries=1 {ExternalName}; true"
        );
        Assert.Equal(2, output.Split("connection refused").Length - 1);
        await Router.Dig(Server, "last.test");
        await Eventually.Holds(
            async () => Assert.Contains("last.test", await File.ReadAllTextAsync(log), StringComparison.Ordinal),
            5
        );
        Assert.DoesNotContain(ExternalName, await File.ReadAllTextAsync(log), StringComparison.Ordinal);
        File.Delete(log);

        await Host.Ctl.RunChecked("network update -o dns=off closed");
        await Eventually.Holds(
            async () =>
                Assert.DoesNotMatch("dport|ipvland", (await inside.Run("sh", "-c", "ip rule; nft list ruleset")).Out),
            5,
            Host
        );
    }

    [DnsCaptureFact]
    [Trait("run", "full")]
    public async Task Failed_capture_is_reported_and_falls_back_to_the_fixed_address_until_a_retry_succeeds()
    {
        using var upstream = await Router.StartDnsmasq(Server);
        await Host.CreateNetwork("--subnet 192.168.20.0/24 -o parent=eth0.20 -o dns=on shop");
        var container = await Host.NewContainer();
        var web = container.Namespace;
        (await web.Run("nft", "add table inet ipvland_dns")).EnsureSuccess();
        using (await web.StartDnsmasq(Local))
        {
            await Host.Join(container, $"shop --alias db --ip {DbAddress}");
            await Eventually.Holds(
                async () => Assert.Matches("already in use", Assert.Single(await GetWarnings("listener-failed"))),
                5,
                Host
            );
        }

        await Eventually.Holds(async () => Assert.Empty(await GetWarnings("listener-failed")), 10, Host);
        await AssertDig(
            web,
            $"@{Local} db {ExternalName} {ExternalName} +tcp",
            DbAddress,
            ExternalAddress,
            ExternalAddress
        );
        await Eventually.Holds(
            async () => Assert.Contains(Local, Assert.Single(await GetWarnings()), StringComparison.Ordinal),
            5,
            Host
        );

        (await web.Run("nft", "delete table inet ipvland_dns")).EnsureSuccess();
        await Eventually.Holds(async () => Assert.Empty(await GetWarnings()), 60, Host);
        await AssertDig(web, "db", DbAddress);
        Assert.DoesNotContain(":53 ", (await web.Run("ss", "-Hltun")).Out, StringComparison.Ordinal);

        async Task<string[]> GetWarnings(string code = "dns-capture-failed") =>
            [.. (await Host.Ctl.Status()).Conditions.Where(c => c.Code == code).Select(c => c.Text)];
    }

    /// <summary>nginx keeps one socket for all queries, so its conntrack entry outlives the daemon.</summary>
    [ConntrackZoneFact]
    [Trait("run", "full")]
    public async Task Reused_socket_works_while_ipvland_is_dead_and_after_it_restarts()
    {
        using var upstream = await Router.StartDnsmasq(Server, "--host-record=db,203.0.113.8");
        var web = await CreateShop();
        using var client = web.Enter(() => new UdpClient(Server, 53));
        await AssertAnswer(DbAddress);
        await Host.Daemon.Kill();
        await AssertAnswer("203.0.113.8");
        await Host.Daemon.Start();
        await AssertAnswer(DbAddress);

        Task AssertAnswer(string expected) =>
            Eventually.Holds(async () => Assert.Equal(expected, await QueryDb(client)), 20, Host);
    }

    /// <summary>Returns the last address in the response to a query for <c>db</c>, or the error.</summary>
    private static async Task<string> QueryDb(UdpClient client)
    {
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(1));
        try
        {
            await client.SendAsync(DbQuery, timeout.Token);
            return new IPAddress((await client.ReceiveAsync(timeout.Token)).Buffer[^4..]).ToString();
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return e.Message;
        }
    }

    /// <summary>Plays a server that precedes each response with one for another ID, and then repeats it.</summary>
    private async Task AssertQueriesAreRelayedSeparately(Netns container)
    {
        const int Count = 20;
        var sources = new HashSet<IPEndPoint>();
        using var server = Router.Enter(() => new UdpClient(new IPEndPoint(IPAddress.Parse(Server), 53)));
        using var client = container.Enter(() => new UdpClient(Server, 53));
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(10));
        for (byte n = 0; n < Count; n++)
        {
            await client.SendAsync(DbQuery, timeout.Token);
            var source = (await server.ReceiveAsync(timeout.Token)).RemoteEndPoint;
            sources.Add(source);
            byte[] response = [.. DbQuery, n];
            await server.SendAsync(new byte[] { 9, 9 }, source, timeout.Token);
            await server.SendAsync(response, source, timeout.Token);
            await server.SendAsync(response, source, timeout.Token);
            Assert.Equal(response, (await client.ReceiveAsync(timeout.Token)).Buffer);
        }

        Assert.InRange(sources.Count, Count - 2, Count);
        Assert.All(sources, source => Assert.Equal("192.168.20.11", source.Address.ToString()));
    }

    /// <summary>Creates the containers <c>db</c> and <c>web</c>, and returns the latter.</summary>
    private async Task<Netns> CreateShop(string options = "")
    {
        await Host.CreateNetwork($"--subnet 192.168.20.0/24 {options} -o parent=eth0.20 -o dns=on shop");
        await Host.RunContainer($"shop --alias db --ip {DbAddress}");
        return (await Host.RunContainer("shop --ip 192.168.20.11")).Namespace;
    }

    private Task AssertDig(Netns client, string arguments, params string[] expected) =>
        Eventually.Holds(
            async () =>
                Assert.Equal(
                    expected,
                    (
                        await client.RunWithResolver(
                            Settings,
                            [DigProgram, "+short", "+tries=1", "+time=1", .. arguments.Split(' ')]
                        )
                    ).Split('\n', StringSplitOptions.RemoveEmptyEntries)
                ),
            15,
            Host
        );

    private sealed class ConntrackZoneFactAttribute : FactAttribute
    {
        public ConntrackZoneFactAttribute() =>
            Skip = new DnsCaptureFactAttribute().Skip
                ?? (
                    Environment.GetEnvironmentVariable("UMLAB") is null
                        ? null
                        : "needs a kernel with conntrack zones. Run 'tests/run nat'."
                );
    }
}
