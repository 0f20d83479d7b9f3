using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Uapi;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Policy.Model;
using Xunit;
using static IpvlanActors.Tests.Lab.Policy.Matrix;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests that policy and NAT stay in force across restarts, firewall reloads and conntrack flushes.</summary>
public sealed class CoexistenceTests(ThreeHostCluster cluster) : IClassFixture<ThreeHostCluster>
{
    private static readonly Party Host1 = new("h1", null, [IPAddress.Parse("10.0.0.1")]);

    [NatFact]
    public async Task Rules_hold_across_a_reload_and_a_restart_while_another_daemon_is_down()
    {
        var (h1, saved) = (cluster.H1, "");
        await using (var lab = await PolicyLab.Create(cluster, "-o nat=on", "-o policy=closed shop"))
        {
            var (web, db) = (await lab.Run(0, "shop", "web", "8080:80", "8081:81"), await lab.Run(1, "shop", "db"));
            await lab.SetRules(0, [new("any", "shop/web", "80"), new("shop/web", "shop/db", "80")]);
            Flow[] allowed = [Tcp(web, db), Tcp(lab.Machine, Host1, 8080)];
            Flow[] denied = [Udp(lab.Machine, web), Tcp(lab.Machine, Host1, 8081)];
            await lab.Matrix.AssertEventually(allowed, denied, lab.Hosts);
            saved = (await h1.Namespace.Run("nft", "list", "ruleset")).EnsureSuccess().Out;
            Assert.Contains("priority dstnat - 1;", saved.Split("table inet ipvland_guard")[1]);

            // The daemon cannot restore anything meanwhile.
            await h1.Daemon.SetSuspended(true);
            await Load("flush ruleset");
            await lab.Matrix.AssertNow([.. allowed, .. denied], allowed.Contains, "after a reload");
            await h1.Daemon.SetSuspended(false);
            await Load($"flush ruleset\n{saved}");

            // The name follows its length.
            var stored = Path.Join(h1.Daemon.Data, "endpoints", "feeds");
            await Eventually.IsTrue(
                () => File.Exists(stored) && File.ReadAllBytes(stored).AsSpan().IndexOf("\u0002db"u8) >= 0,
                "h1 has not stored db",
                30,
                h1
            );
            await cluster.H2.Daemon.Kill();
            await h1.Daemon.Restart();

            // A change of the rules ends the wait for other hosts.
            await Eventually.Holds(() => h1.Ctl.RunChecked("policy allow any shop/web 81"), 60, h1);
            await lab.Matrix.AssertEventually([.. allowed, denied[1]], [denied[0]], lab.Hosts);
        }

        await Eventually.Holds(async () => Assert.Equal("", await ListTables()), 10, h1);
        await h1.Daemon.Stop();
        await Load(saved);
        await h1.Daemon.Start();
        await Eventually.Holds(async () => Assert.Equal("", await ListTables()), 30, h1);
        await cluster.WaitUntilSettled();

        async Task Load(string ruleset) =>
            (await Shell.Run("nsenter", [$"--net={h1.Namespace.Path}", "nft", "-f", "-"], ruleset)).EnsureSuccess();

        async Task<string> ListTables() => (await h1.Namespace.Run("nft", "list", "tables")).Out;
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Idle_connection_survives_closing_its_network_and_a_flush_on_the_host()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o ipvlan_mode=l3s", "shop");
        var web = await lab.Run(0, "shop", "web");
        using var listener = lab.Matrix[lab.Machine].Enter(() => new TcpListener(lab.Machine.Addresses[0], 7001));
        listener.Start();
        using var client = lab.Matrix[web].Enter(() => new TcpClient(AddressFamily.InterNetwork));
        await client.ConnectAsync(lab.Machine.Addresses[0], 7001);
        using var server = await listener.AcceptTcpClientAsync();
        await lab.SetRules(0, [new("shop/web", $"{lab.Machine.Addresses[0]}", "7001")]);

        await cluster.H1.Ctl.RunChecked("network update -o policy=closed shop");
        await AssertServerCanSend();
        Assert.True(cluster.H1.Namespace.Enter(ConntrackFlush.Run));
        await AssertServerCanSend();

        async Task AssertServerCanSend()
        {
            await server.Client.SendAsync(new byte[1]);
            Assert.Equal(1, await client.Client.ReceiveAsync(new byte[1]).WaitAsync(Machine.ScaleTimeout(20)));
        }
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Flush_of_a_translated_connection_is_reported_and_its_client_resumes_it()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o nat=on", "-o policy=closed shop");
        var (h1, web) = (cluster.H1, await lab.Run(0, "shop", "web"));
        await h1.Ctl.RunChecked($"policy allow shop/web {lab.Machine.Addresses[0]} 7001"); // Unlike SetRules, it waits.
        using var listener = lab.Matrix[lab.Machine].Enter(() => new TcpListener(lab.Machine.Addresses[0], 7001));
        listener.Start();
        using var client = lab.Matrix[web].Enter(() => new TcpClient(AddressFamily.InterNetwork));
        await client.ConnectAsync(lab.Machine.Addresses[0], 7001);
        using var server = await listener.AcceptTcpClientAsync();

        // The daemon recognizes a flush only once it has seen the table.
        await Eventually.Holds(
            async () =>
            {
                await Task.Delay(TimeSpan.FromSeconds(6));
                var status = (await h1.Ctl.Run("status")).Out;
                Assert.True(h1.Namespace.Enter(ConntrackFlush.Run));
                Assert.Matches(@"address\s+translations", status);
            },
            30,
            h1
        );
        await client.Client.SendAsync(new byte[1]);
        Assert.Equal(1, await server.Client.ReceiveAsync(new byte[1]).WaitAsync(Machine.ScaleTimeout(20)));
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Rules_of_a_standby_do_not_apply_to_the_holder_on_another_host()
    {
        const string Network = "-o policy=closed -o service_address=10.1.0.250@db shop";
        await using var lab = await PolicyLab.Create(cluster, "-o ipvlan_mode=l3s", Network);
        var service = new Party("service", null, [IPAddress.Parse("10.1.0.250")]);
        await lab.Run(0, new Party("primary", "shop", []) { Aliases = ["db"] });
        var web = await lab.Run(1, "shop", "web");
        await lab.SetRules(0, [new("shop/web", "shop/primary", "80")]);
        Flow[] allowed = [Tcp(web, service), Udp(web, service, 81)];
        await lab.Matrix.AssertEventually([allowed[0]], [allowed[1]], lab.Hosts);

        var standby = await lab.Run(1, new Party("standby", "shop", []) { Aliases = ["db"] });
        await cluster.H2.Ctl.RunChecked("policy allow shop/web shop/primary 81/udp");

        await lab.Matrix.AssertEventually(allowed, [Tcp(web, standby)], lab.Hosts);
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Doctor_and_trace_name_a_full_conntrack_table()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o ipvlan_mode=l3", "-o policy=closed shop");
        await lab.Run(0, "shop", "web");
        var db = await lab.Run(1, "shop", "db");
        await lab.SetRules(0, [new("shop", "shop", "all")]);
        using var socket = lab.Matrix[db].Enter(() => NetlinkSocket.Open(protocol: Netfilter.NETLINK_NETFILTER));
        var (client, server) = (Ip.Parse("172.16.0.0"), new SocketEnd(Ip.Parse("172.31.0.1"), 80));
        while (Conntrack.Create(socket, new(PortProtocol.Tcp, new(client, 1), server)) is null)
            client = client.Offset(1);

        Assert.Matches("broken at conntrack: .* of db on h2 is full", (await cluster.H1.Ctl.Run("trace web db")).Out);
        Assert.Matches("conntrack table of .*db.* is full", (await cluster.H2.Ctl.Run("doctor")).Out);
    }
}
