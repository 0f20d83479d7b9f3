using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Policy.Model;
using Xunit;
using static IpvlanActors.Tests.Lab.Policy.Matrix;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests network policy with containers on two of three hosts.</summary>
public sealed class PolicyTests(ThreeHostCluster cluster) : IClassFixture<ThreeHostCluster>
{
    private static readonly Party Host1 = new("h1", null, [IPAddress.Parse("10.0.0.1")]);

    [NatFact]
    public async Task Closed_network_passes_only_what_its_rules_allow()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o nat=on", "-o policy=closed shop", "other");
        var (web, db) = (await lab.Run(0, "shop", "web", "8080:80", "8081:81"), await lab.Run(1, "shop", "db"));
        var (sibling, ctl) = (await lab.Run(0, "other", "sibling"), cluster.H1.Ctl);
        Assert.Equal("allowed any shop/web 80/tcp", await ctl.RunChecked("policy allow any shop/web 80"));
        await cluster.H2.Ctl.RunChecked("policy allow shop/web shop/db 80 81/udp");

        await lab.Matrix.AssertEventually(
            [
                Tcp(web, db),
                Udp(web, db, 81),
                Tcp(lab.Machine, Host1, 8080),
                Tcp(sibling, Host1, 8080),
                Tcp(web, Host1, 8081),
                Tcp(sibling, lab.Machine),
                Tcp(sibling, web),
            ],
            [
                Tcp(web, db, 81),
                Tcp(lab.Machine, Host1, 8081),
                Tcp(sibling, Host1, 8081),
                Udp(sibling, db, 81),
                Udp(web, sibling),
                Udp(web, lab.Machine),
            ],
            lab.Hosts
        );
        Assert.Matches(@"shop/web +shop/db +81/tcp +denied", await cluster.H2.Ctl.RunChecked("policy denied"));
        await cluster.H1.WaitForMetric("policy_denials.*denied", @"[1-9]\d*", seconds: 20);
        var trace = await ctl.RunChecked("trace web db --port 80");
        Assert.Contains("allowed by the rule shop/web shop/db 80/tcp", trace, StringComparison.Ordinal);
        Assert.Matches(@"Result: +reachable with small packets.*\nFix: .* icmp.*\nUnverified: +mtu$", trace);
        Assert.Contains(
            "ipvlanctl policy allow shop/web shop/db 22/tcp",
            (await ctl.Run("trace web db --port 22")).Out,
            StringComparison.Ordinal
        );
        Assert.DoesNotMatch("icmp|22/tcp", await ctl.RunChecked("policy denied"));

        // The server keeps sending, but the client receives nothing once the rule is gone.
        using var server = lab.Matrix[db].Enter(() => new UdpClient(99));
        using var client = lab.Matrix[web].Enter(() => new UdpClient(99));
        await ctl.RunChecked("policy allow shop/web shop/db 99/udp");
        await Eventually.IsTrue(() => Send(client, db) && server.Available > 0, "no request arrived", 10, lab.Hosts);
        await Eventually.IsTrue(() => Send(server, web) && client.Available > 0, "no reply arrived", 10, lab.Hosts);
        await ctl.RunChecked("policy rm shop/web shop/db");
        await lab.Matrix.AssertEventually([Tcp(sibling, web)], [Tcp(web, db)], lab.Hosts);
        while (client.Available > 0)
            await client.ReceiveAsync();
        Send(server, web);
        await lab.Matrix.AssertEventually([Tcp(db, web)], [], lab.Hosts);
        Assert.Equal(0, client.Available);
        Assert.Empty((await ctl.Status()).Conditions);
    }

    [NatFact]
    public async Task Commands_and_status_name_a_stopped_host_until_its_containers_are_closed()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o nat=on", "shop");
        var (ctl, host2) = (cluster.H1.Ctl, new Party("h2", null, [IPAddress.Parse("10.0.0.2")]));
        await lab.Run(1, "shop", "web", "8080:80");
        await cluster.H2.Daemon.Stop();

        var closed = await ctl.Run("network update --require-all -o policy=closed shop");

        Assert.Matches(@"may not be in force on h2: it is unreachable.*\[change-incomplete\]", closed.Err);
        Assert.Equal(Support.Ctl.Refused, closed.ExitCode);
        Assert.Contains(await GetGaps(), gap =>
            gap.Contains("network shop may not be in force on h2", StringComparison.Ordinal)
        );
        await lab.Matrix.AssertEventually([Tcp(lab.Machine, host2, 8080)], [], lab.Hosts);

        await cluster.H2.Daemon.Start();
        await cluster.WaitUntilSettled();
        await ctl.RunChecked("network update --require-all -o policy=closed shop");

        Assert.Empty(await GetGaps());
        await lab.Matrix.AssertNow([Tcp(lab.Machine, host2, 8080)], _ => false, "the command has returned");

        async Task<IEnumerable<string>> GetGaps() =>
            (await ctl.Status()).Conditions.Where(c => c.Code == "change-pending").Select(c => c.Text);
    }

    [NatFact]
    public async Task Packets_that_the_host_does_not_track_are_listed_when_denied_and_pass_when_allowed()
    {
        await using var lab = await PolicyLab.Create(
            cluster,
            PolicyDifferentialTests.PodOptions,
            "-o policy=closed shop"
        );
        var (web, ctl) = (await lab.Run(0, "shop", "web"), cluster.H1.Ctl);
        const string Untracked = """
            table ip cache {
              chain output { type filter hook output priority raw; udp dport 99 notrack; }
            }
            """;
        using var server = cluster.H1.Namespace.Enter(() => new UdpClient(99));
        using var client = lab.Matrix[web].Enter(() => new UdpClient(99));
        (await cluster.H1.Namespace.Run("nft", Untracked)).EnsureSuccess();
        try
        {
            Send(client, Host1);
            Assert.Matches(@"shop/web +\S+ +99/udp +denied", await ctl.RunChecked("policy denied"));
            Assert.Equal(0, server.Available);

            await ctl.RunChecked("policy allow shop/web 10.0.0.1 99/udp");
            await Eventually.IsTrue(
                () => Send(client, Host1) && server.Available > 0,
                "nothing arrived",
                10,
                lab.Hosts
            );
        }
        finally
        {
            await cluster.H1.Namespace.Run("nft", "delete table ip cache");
        }
    }

    [NatFact]
    public async Task NodePort_of_any_node_admits_only_the_clients_that_a_rule_allows()
    {
        await using var lab = await PolicyLab.Create(
            cluster,
            PolicyDifferentialTests.PodOptions,
            "-o policy=closed shop"
        );
        var (db, ctl) = (await lab.Run(0, "shop", "db"), cluster.H1.Ctl);
        var (own, other) = (AddNode(0), AddNode(1));
        var proxy = $$"""
            table inet proxy {
              chain ports {
                type nat hook prerouting priority -100
                fib daddr type local meta l4proto { tcp, udp } th dport 30080 dnat ip to {{db.Addresses[0]}}:80
                fib daddr type local meta l4proto { tcp, udp } th dport 30080 dnat ip6 to [{{db.Addresses[1]}}]:80
              }
              chain hide { type nat hook postrouting priority 99; ct status dnat masquerade; }
            }
            """;
        foreach (var host in lab.Hosts)
            (await host.Namespace.Run("nft", proxy)).EnsureSuccess();
        var (viaOwn, viaOther) = (Between(lab.Machine, own, 30080), Between(lab.Machine, other, 30080));
        var (fromOwn, fromOther) = (Between(own, db, 80), Between(other, db, 80));
        try
        {
            await lab.Matrix.AssertEventually(fromOwn, [.. viaOwn, .. viaOther, .. fromOther], lab.Hosts);
            var denied = await ctl.RunChecked("policy denied");
            Assert.Matches(@"10\.0\.0\.100 +shop/db +80/tcp +denied", denied);

            await Allow(lab.Machine);
            await lab.Matrix.AssertEventually(viaOwn, [.. viaOther, .. fromOther], lab.Hosts);
            await Allow(lab.Machine, other);
            await lab.Matrix.AssertEventually([.. viaOwn, .. viaOther, .. fromOther], [], lab.Hosts);
            await Allow(other);
            await lab.Matrix.AssertEventually([.. fromOwn, .. fromOther], [.. viaOwn, .. viaOther], lab.Hosts);
        }
        finally
        {
            foreach (var host in lab.Hosts)
                await host.Namespace.Run("nft", "delete table inet proxy");
        }

        Party AddNode(int host) =>
            lab.Matrix.Add(
                new(
                    $"h{host + 1}",
                    null,
                    [IPAddress.Parse($"10.0.0.{host + 1}"), IPAddress.Parse($"fd00::{host + 1}")]
                ),
                lab.Hosts[host].Namespace
            );

        Task Allow(params Party[] clients) =>
            lab.SetRules(0, clients.SelectMany(c => c.Addresses).Select(a => new TypedRule($"{a}", "shop/db", "all")));

        static Flow[] Between(Party client, Party server, int port) =>
            [
                .. from pair in client.Addresses.Zip(server.Addresses)
                from protocol in (string[])["tcp", "udp"]
                select new Flow(client, pair.First, server, pair.Second, protocol, port),
            ];
    }

    [NatFact]
    public Task Random_rules_hold_in_the_kernel() =>
        PolicyDifferentialTests.CheckRules(cluster, "-o ipvlan_mode=l3", 0, 2);

    [NatFact]
    [Trait("run", "full")]
    public async Task Audit_passes_everything_and_suggests_the_rules_for_closing_the_network()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o ipvlan_mode=l3", "-o policy=audit shop");
        var (web, db) = (await lab.Run(0, "shop", "web"), await lab.Run(1, "shop", "db"));
        Flow[] used = [Tcp(web, db), Udp(web, db, 81), Tcp(lab.Machine, web)];
        await lab.Matrix.AssertEventually(used, [], lab.Hosts);

        await cluster.H1.Ctl.RunChecked("trace web db");
        await cluster.H1.Ctl.RunChecked("trace web db --port 81");
        var suggested = await cluster.H1.Ctl.RunChecked("policy suggest");

        Assert.Equal(
            """
            allow:
              - {from: "10.0.0.100", to: "shop/web", ports: [80/tcp]}
              - {from: "shop/web", to: "shop/db", ports: [80/tcp, 81/udp]}
            """,
            suggested
        );
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, suggested);
        await cluster.H1.Ctl.RunChecked($"policy apply -f {file}");
        File.Delete(file);
        await cluster.H1.Ctl.RunChecked("network update -o policy=closed shop");
        await lab.Matrix.AssertEventually(used, [Tcp(db, web), Tcp(web, db, 81)], lab.Hosts);
    }

    /// <summary>Sends a datagram to port 99. Returns false if the sender's own filter drops it.</summary>
    private static bool Send(UdpClient socket, Party to)
    {
        try
        {
            return socket.Send([0], new IPEndPoint(to.Addresses[0], 99)) > 0;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
