using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Flows;

/// <summary>Tests <c>ipvlanctl flows</c> and the containers' counters on two hosts.</summary>
public sealed class FlowTests(TwoHostCluster cluster) : ClusterTestBase<TwoHostCluster>(cluster)
{
    [NatFact]
    public async Task Flows_of_a_private_network_have_bytes_from_the_start_and_include_denials()
    {
        await Cluster.CreateNetwork("--subnet 10.7.0.0/16 --subnet fd07::/64 -o parent=eth0 -o nat=on shop");
        var (web, sibling) = (await H1.RunContainer("shop"), await H1.RunContainer("shop --ip 10.7.9.9"));
        var db = await RunOnH2("shop --ip 10.7.8.8 --ip6 fd07::88 --publish 8080:80");
        using AddressEcho remote = new(db.Namespace.Path),
            local = new(sibling.Namespace.Path);
        await web.AssertCanPing(db);

        // By default, the entry of one UDP exchange expires after 30 s, which a busy machine could reach.
        foreach (var container in new[] { web, db })
            await container.Namespace.SetSysctl("netfilter/nf_conntrack_udp_timeout", "600");
        foreach (var server in new[] { "10.7.8.8:80", "[fd07::88]:80", "10.7.9.9:80" })
            await Connect(web.Namespace.Path, server);
        await Connect(web.Namespace.Path, "10.7.8.8:80", ProtocolType.Udp);
        await Connect(H1.Namespace.Path, $"{H2.Address}:8080");

        var (from, to) = ($"shop/{web.Name}", $"shop/{db.Name}");
        await Eventually.Holds(
            async () =>
            {
                var report = await Read(H2, "--network shop");
                Assert.Empty(report.Gaps);
                Lines.AssertEquivalent(
                    [
                        $"{from} {to} 80/tcp answered 2",
                        $"{from} {to} 80/udp answered 1",
                        $"{from} shop/{sibling.Name} 80/tcp answered 1",
                        $"h1 (host) {to} 80/tcp answered 1",
                    ],
                    Describe(report)
                );

                // The query has one byte, the reply has the client's address, and each has 28 bytes of headers.
                var client = (await web.GetAddresses())[0].Split('/')[0];
                Assert.Equal(57 + client.Length, report.Flows.Single(f => f.Port == "80/udp").Bytes);
            },
            10,
            H2
        );

        // A larger table is read in another way, which must give the same rows.
        var small = (await Read(H1, $"--from {web.Name} --to {db.Name}")).Flows.Where(f => f.Port != "icmp").ToList();
        await FillTable(web);
        await FillTable(db);
        Assert.Equal(small, (await Read(H1, $"--from {web.Name} --to {db.Name}")).Flows.Where(f => f.Port != "icmp"));

        var link = JsonDocument.Parse((await db.Namespace.Run("ip", "-s", "-j", "link", "show", "eth0")).Out);
        var received = link.RootElement[0].GetProperty("stats64").GetProperty("rx").GetProperty("bytes").GetInt64();
        var traffic = (await H1.Ctl.Traffic()).Endpoints.Single(e => e.Name == db.Name);
        Assert.Equal(("h2", "shop", 0L), (traffic.Host, traffic.Network, traffic.Drops));
        Assert.InRange(traffic.ReceivedBytes, received, received + 1000);
        Assert.InRange(traffic.SentPackets, 7, 100);
        Assert.Matches($@"{db.Name} +h2 +shop +- +[\d.]+k?B ", await H1.Ctl.RunChecked("top"));

        await H1.Ctl.RunChecked("network update -o policy=closed shop");
        Assert.Equal("AccessDenied", await Connect(web.Namespace.Path, "10.7.8.8:5432", ProtocolType.Udp));
        Assert.Matches($"\n{from} +{to} +5432/udp +denied ", await H2.Ctl.RunChecked($"flows --to {db.Name}"));
        Assert.Contains("is named 'bd'", (await H2.Ctl.Run("flows --to bd")).Err, StringComparison.Ordinal);
    }

    [NatFact]
    public async Task Network_without_tracking_shows_sockets_until_the_advice_is_followed()
    {
        await Cluster.CreateNetwork("--subnet 10.6.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 plain");
        var (web, db) = (await H1.RunContainer("plain"), await RunOnH2("plain"));
        var server = $"{(await db.GetAddresses())[0].Split('/')[0]}:80";
        using var echo = new AddressEcho(db.Namespace.Path);
        await web.AssertCanPing(db);
        await Connect(web.Namespace.Path, server);
        var ends = $"plain/{web.Name} plain/{db.Name}";

        await Eventually.Holds(
            async () => Assert.Equal([$"{ends} 80/tcp answered 1"], Describe(await Read(H1))),
            10,
            H1
        );
        var report = await Read(H1);
        Assert.Null(report.Flows[0].Bytes);
        await H1.Ctl.RunChecked(Assert.Single(report.Gaps).Split('\'')[1]["ipvlanctl ".Length..]);

        string[] arguments = ["--socket", H1.Daemon.Socket, "flows", "--follow", "--from", web.Name];
        using var follower = Process.Start(
            new ProcessStartInfo(H1.Ctl.Program, arguments) { RedirectStandardOutput = true }
        )!;
        try
        {
            // An earlier line may show the flow between a request and its reply, or before it was tracked.
            var next = ReadUntil(follower, @"80/udp  answered  connections=\d+ bytes=\d");
            await Eventually.Holds(
                async () =>
                {
                    await Connect(web.Namespace.Path, server, ProtocolType.Udp);
                    Assert.True(next.IsCompleted);
                },
                20,
                H1
            );
            Assert.Matches($@"Z  {ends.Split(' ')[0]} -> \S+  80/udp", await next);
        }
        finally
        {
            follower.Kill();
        }
    }

    [NatFact]
    public async Task Host_that_forwards_every_packet_reports_the_real_server()
    {
        await Cluster.CreateNetwork(
            "--subnet 10.5.0.0/16 -o parent=eth0 -o nat=on -o dns=off -o ipvlan_flag=vepa pods"
        );
        var (web, db) = (await H1.RunContainer("pods"), await H1.RunContainer("pods --publish 8081:80"));
        using var echo = new AddressEcho(db.Namespace.Path);
        await Read(H1);

        await Connect(web.Namespace.Path, $"{H1.Address}:8081");

        var report = await Read(H1, "--network pods");
        Assert.Equal([$"pods/{web.Name} pods/{db.Name} 80/tcp answered 1"], Describe(report));
        Assert.InRange(report.Flows[0].Bytes ?? 0, 200, 1000);
    }

    [NatFact]
    public async Task Drops_include_those_by_a_bandwidth_limit()
    {
        await Cluster.CreateNetwork("--subnet 10.4.0.0/16 -o parent=eth0 -o nat=on slow");
        var sender = await H1.RunContainer("slow");
        var limited = await H1.RunContainer("slow --ip 10.4.0.9 --ingress-rate 100kbit");
        await sender.AssertCanPing(limited);
        using var socket = Open(sender.Namespace.Path, ProtocolType.Udp);

        for (var n = 0; n < 1000; n++)
            await socket.SendToAsync(new byte[1400], IPEndPoint.Parse("10.4.0.9:9"));

        Assert.InRange((await H1.Ctl.Traffic()).Endpoints.Single(e => e.Name == limited.Name).Drops, 500, 1010);
    }

    private static async Task<FlowReport> Read(LabHost host, string filter = "") =>
        JsonSerializer.Deserialize<FlowReport>(
            await host.Ctl.RunChecked($"flows --format json {filter}".Trim()),
            JsonSerializerOptions.Web
        )!;

    private static string[] Describe(FlowReport report) =>
        [
            .. report
                .Flows.Where(f => f.Port != "icmp")
                .Select(f => $"{f.From} {f.To} {f.Port} {f.State} {f.Connections}"),
        ];

    private static async Task FillTable(Container container)
    {
        using var socket = Open(container.Namespace.Path, ProtocolType.Udp);
        for (var port = 1000; port < 1600; port++)
            await socket.SendToAsync("?"u8.ToArray(), new IPEndPoint(IPAddress.Loopback, port));
        Assert.InRange(int.Parse(await container.Namespace.Sysctl("netfilter/nf_conntrack_count"), null), 600, 700);
    }

    private static async Task<string?> ReadUntil(Process process, string pattern)
    {
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (Regex.IsMatch(line, pattern))
                return line;
        }

        return null;
    }

    /// <summary>Each host numbers its own containers, and two with one name would share their rows.</summary>
    private async Task<Container> RunOnH2(string arguments)
    {
        var container = await H2.NewContainer();
        return H1.Containers.Any(c => c.Name == container.Name)
            ? await RunOnH2(arguments)
            : await H2.Join(container, arguments);
    }
}
