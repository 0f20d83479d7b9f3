using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Lab.TwoRacks;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

public sealed class PodNetworkTests(PodNetworkFixture cluster)
    : PodNetworkTestBase(cluster),
        IClassFixture<PodNetworkFixture>;

[Trait("run", "full")]
public sealed class Ipv6TunnelPodTests(Ipv6PodNetworkFixture cluster)
    : PodNetworkTestBase(cluster),
        IClassFixture<Ipv6PodNetworkFixture>;

/// <summary>Tests host/manual/kubernetes-traffic.md. Rules like kube-proxy's stand in for Services.</summary>
public abstract class PodNetworkTestBase(PodNetworkFixture cluster) : IAsyncLifetime
{
    private const string L3S = """{ "mode": "l3s", "flag": "bridge", "nat": false }""";

    private static readonly string[] Gateway = ["10.244.0.1", "fd00:244::1"];
    private static readonly string[] H1 = ["10.1.0.1", "fd01::1"];
    private static readonly string[] H2 = ["10.1.0.2", "fd01::2"];
    private static readonly string[] H3 = ["10.2.0.3", "fd02::3"];
    private static readonly string[] Outside = ["10.1.0.254", "fd01::fe"];
    private static readonly string[] ClusterIp = ["10.96.0.20", "fd00:96::20"];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => cluster.ClearPods();

    [NatFact]
    public async Task Node_without_pods_reaches_pods_in_both_racks_and_another_machine_does_not()
    {
        var (webhook, machine) = (await cluster.AddPod(cluster.H1), cluster.Routers[0]);
        foreach (var (node, addresses) in new[] { (cluster.H1, Gateway), (cluster.H2, H2), (cluster.H3, H3) })
        {
            await WaitUntilReachable(node.Namespace, webhook);
            await AssertSource(addresses, node.Namespace, webhook.Addresses);
        }

        await machine.Ip([.. webhook.Addresses.Zip(H1, (pod, node) => $"route add {pod} via {node}")]);
        foreach (var address in webhook.Addresses)
            Assert.False(await machine.PingOnce(address), address);
        await cluster.H1.Ctl.RunChecked($"network update -o nat_allow={string.Join(',', Outside)} pods");
        await AssertSource(Outside, machine, webhook.Addresses);
        await machine.Ip([.. webhook.Addresses.Select(pod => $"route del {pod}")]);
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Service_reaches_a_sibling_in_a_network_without_vepa()
    {
        const string Direct = """{ "mode": "l3s", "flag": "bridge" }""";
        var (client, server) = (await cluster.AddPod(cluster.H1, Direct), await cluster.AddPod(cluster.H1, Direct));
        await AddService(cluster.H1, server);
        await WaitUntilReachable(client.Namespace, server);
        await AssertSource(Gateway, client.Namespace, ClusterIp);
        await Nft(cluster.H1.Namespace, "delete table inet proxy");
    }

    [NatFact]
    public async Task Services_keep_the_clients_address_and_a_pods_own_rules_see_all_traffic()
    {
        var server = await cluster.AddPod(cluster.H1, Publish(8080));
        (LabHost Node, Pod Pod)[] clients =
        [
            (cluster.H1, await cluster.AddPod(cluster.H1)),
            (cluster.H2, await cluster.AddPod(cluster.H2)),
            (cluster.H3, await cluster.AddPod(cluster.H3)),
        ];

        // The server listens only on port 80, so port 15006 responds only to packets that pass this rule.
        await Nft(
            server.Namespace,
            "table inet mesh { chain in { type nat hook prerouting priority -100; "
                + "meta l4proto { tcp, udp } th dport 15006 meta mark 0 redirect to :80; }; }"
        );
        foreach (var (node, client) in clients)
        {
            await AddService(node, server);
            await WaitUntilReachable(client.Namespace, server);
            await AssertSource(client.Addresses, client.Namespace, server.Addresses, 15006);
            await AssertSource(client.Addresses, client.Namespace, ClusterIp, 15006);
        }

        await AssertSource(H1, cluster.H1.Namespace, ClusterIp, 15006);
        await AssertSource(H3, cluster.H3.Namespace, ClusterIp, 15006);
        await AssertSource([Gateway[0], H1[1]], server.Namespace, ClusterIp, 15006);
        await AssertSource(Outside, cluster.Routers[0], H1, 8080);
        await AssertSource(clients[0].Pod.Addresses, clients[0].Pod.Namespace, H1, 8080);
        await AssertSource(Gateway, server.Namespace, H1, 8080);
        await AssertSeenAs(Gateway[0], cluster.H1.Namespace.Path, "127.0.0.1:8080");
        using (new AddressEcho(cluster.Routers[0].Path))
        {
            await AssertSource(H1, server.Namespace, Outside);
            await AssertNestedContainerReaches(server, clients[1].Pod);
        }

        foreach (var (node, _) in clients)
            await Nft(node.Namespace, "delete table inet proxy");
    }

    /// <summary>Both connections would have the same replies, unless the node changes the port of one.</summary>
    [NatFact]
    public async Task Client_can_use_one_source_port_for_a_published_port_and_for_the_pod_behind_it()
    {
        var (server, sibling) = (await cluster.AddPod(cluster.H1, Publish(8080, 80)), await cluster.AddPod(cluster.H1));
        var port = 20000;
        foreach (var (client, sources) in new[] { (cluster.H2.Namespace, H2), (sibling.Namespace, sibling.Addresses) })
        {
            await WaitUntilReachable(client, server);
            foreach (var (source, node, pod) in sources.Zip(H1, server.Addresses))
            {
                IPEndPoint[] paths = [new(IPAddress.Parse(node), 8080), new(IPAddress.Parse(pod), 80)];
                foreach (var protocol in new[] { ProtocolType.Udp, ProtocolType.Tcp })
                {
                    await AssertSharedPort(client, new(IPAddress.Parse(source), port++), protocol, paths);
                    await AssertSharedPort(client, new(IPAddress.Parse(source), port++), protocol, paths[1], paths[0]);
                }
            }
        }
    }

    [NatFact]
    public async Task Doctor_and_trace_name_a_source_check_and_tunnelling_within_the_rack_passes_it()
    {
        var (client, server) = (await cluster.AddPod(cluster.H1), await cluster.AddPod(cluster.H2));
        await WaitUntilReachable(client.Namespace, server);
        Assert.DoesNotContain("source-check", (await cluster.H1.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
        string[] ports = ["p0", "p1"];
        await cluster
            .Segments[0]
            .Switch.Tc([
                .. ports.SelectMany(port =>
                    new[]
                    {
                        $"qdisc add dev {port} clsact",
                        $"filter add dev {port} ingress protocol ip flower src_ip 10.244.0.0/16 action drop",
                        $"filter add dev {port} ingress protocol ipv6 flower src_ip fd00:244::/64 action drop",
                    }
                ),
            ]);
        try
        {
            const string Fix = "network update -o within_rack=tunnel pods";
            await cluster.H1.WaitForDoctor($"(?s)source-check.* on h2.*{Fix}", 30);
            var trace = await cluster.H1.Ctl.Run($"trace {client.Addresses[0]} {server.Addresses[0]}");
            Assert.Matches($"(?s)checks source addresses.*{Fix}", trace.Out);

            await cluster.H1.Ctl.RunChecked(Fix);
            await WaitUntilReachable(client.Namespace, server);
            await WaitUntilReachable(cluster.H1.Namespace, server);
            await AssertSource(client.Addresses, client.Namespace, server.Addresses);
            await AssertSource(H1, cluster.H1.Namespace, server.Addresses);

            await cluster.H1.Ctl.RunChecked("network update -o within_rack=native pods");
            await Eventually.Holds(async () => Assert.False(await client.Namespace.PingOnce(server.Addresses[0])), 30);
            var added = await cluster.AddPod(cluster.H1, """{ "within_rack": "tunnel" }""");
            await WaitUntilReachable(added.Namespace, server);
            foreach (var address in server.Addresses)
                Assert.Equal(1_000_000, await TunnelTests.TransferMegabyte(server.Container, address, added.Namespace));
        }
        finally
        {
            await cluster.Segments[0].Switch.Tc([.. ports.Select(port => $"qdisc del dev {port} clsact")]);
        }
    }

    [NatFact]
    public async Task Doctor_reports_rules_that_L3S_bypasses_and_none_with_NAT()
    {
        const string Firewall =
            "table inet own { chain in { type filter hook input priority 0; tcp dport 22 drop; }; }";
        var (guarded, plain) = (await cluster.AddPod(cluster.H1, L3S), await cluster.AddPod(cluster.H1, L3S));
        await Nft(guarded.Namespace, Firewall);
        await Nft(plain.Namespace, "table inet unused { chain in { type filter hook input priority 0; }; }");
        var findings = (await cluster.H1.Ctl.Run("doctor")).Out.Split('\n');
        Assert.Contains(
            "(own in)",
            Assert.Single(findings, f => f.Contains("container-rules", StringComparison.Ordinal)),
            StringComparison.Ordinal
        );

        await cluster.ClearPods();
        var (client, server) = (await cluster.AddPod(cluster.H1), await cluster.AddPod(cluster.H1));
        await Nft(server.Namespace, Firewall);
        await WaitUntilReachable(client.Namespace, server);
        Assert.DoesNotContain("container-rules", (await cluster.H1.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
        await cluster.H1.Ctl.RunChecked($"trace {client.Addresses[0]} {server.Addresses[0]}");
        await cluster.H1.Ctl.RunChecked($"trace {client.Addresses[1]} {server.Addresses[1]}");
        await Nft(server.Namespace, "add rule inet own in drop");
        var trace = await cluster.H1.Ctl.Run($"trace {client.Addresses[0]} {server.Addresses[0]}");
        Assert.Matches("do not reach .*: a firewall", trace.Out);
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Service_in_another_rack_passes_large_transfers_and_survives_lost_filters_and_a_stopped_daemon()
    {
        var (client, server) = (await cluster.AddPod(cluster.H3), await cluster.AddPod(cluster.H1));
        await AddService(cluster.H3, server);
        await WaitUntilReachable(client.Namespace, server);
        foreach (var (address, via) in server.Addresses.Zip(ClusterIp))
        {
            Assert.Equal(
                1_000_000,
                await TunnelTests.TransferMegabyte(server.Container, address, client.Namespace, via)
            );
        }

        var natLink = (await cluster.H3.Namespace.Snapshot())
            .Links.Single(l => l.Name.StartsWith(PrivateLink.GatewayPrefix, StringComparison.Ordinal))
            .Name;
        foreach (var damage in new[] { "tc qdisc del dev eth0 clsact", $"ip link del {natLink}" })
        {
            (await cluster.H3.Namespace.Run(damage.Split(' '))).EnsureSuccess();
            await Eventually.Holds(() => AssertSource(client.Addresses, client.Namespace, ClusterIp), 90, cluster.H3);
        }

        await cluster.H3.Daemon.Stop();
        await AssertSource(client.Addresses, client.Namespace, ClusterIp);
        await cluster.H3.Daemon.Start();
        await cluster.WaitUntilSettled();
        await Nft(cluster.H3.Namespace, "delete table inet proxy");
    }

    /// <summary>Asserts that a pod can masquerade a container of its own, as Docker in Docker does.</summary>
    private async Task AssertNestedContainerReaches(Pod pod, Pod other)
    {
        var nested = (await cluster.H1.NewContainer()).Namespace;
        await pod.Namespace.Ip(
            $"link add inner up type veth peer name eth0 netns {nested.Name}",
            "addr add 172.17.0.1/16 dev inner"
        );
        await pod.Namespace.SetSysctl("ipv4/ip_forward", "1");
        await Nft(
            pod.Namespace,
            "table ip d { chain o { type nat hook postrouting priority 100; oifname eth0 masquerade; }; }"
        );
        await nested.Ip("link set eth0 up", "addr add 172.17.0.2/16 dev eth0", "route add default via 172.17.0.1");
        await AssertSeenAs(pod.Addresses[0], nested.Path, $"{other.Addresses[0]}:80");
        await AssertSeenAs(H1[0], nested.Path, $"{Outside[0]}:80");
    }

    private static string Publish(int port, int target = 15006) =>
        $$"""
            { "runtimeConfig": { "portMappings": [
              { "hostPort": {{port}}, "containerPort": {{target}}, "protocol": "tcp" },
              { "hostPort": {{port}}, "containerPort": {{target}}, "protocol": "udp" } ] } }
            """;

    private static Task AddService(LabHost node, Pod server) =>
        Nft(
            node.Namespace,
            $$"""
            table inet proxy {
              chain services {
                ip daddr {{ClusterIp[0]}} dnat ip to {{server.Addresses[0]}}
                ip6 daddr {{ClusterIp[1]}} dnat ip6 to {{server.Addresses[1]}}
              }
              chain pods { type nat hook prerouting priority -100; jump services; }
              chain hairpin {
                type nat hook postrouting priority 100
                ct original ip daddr {{ClusterIp[0]}} ip saddr {{server.Addresses[0]}} masquerade
                ct original ip6 daddr {{ClusterIp[1]}} ip6 saddr {{server.Addresses[1]}} masquerade
              }
              chain node { type nat hook output priority -100; jump services; }
            }
            """
        );

    private static async Task Nft(Netns netns, string rules) => (await netns.Run("nft", rules)).EnsureSuccess();

    private async Task WaitUntilReachable(Netns client, Pod server)
    {
        foreach (var address in server.Addresses)
            await Eventually.Holds(async () => Assert.True(await client.PingOnce(address), address), 30, cluster.Hosts);
    }

    private static async Task AssertSharedPort(
        Netns client,
        IPEndPoint source,
        ProtocolType protocol,
        params IPEndPoint[] servers
    )
    {
        using Socket first = Open(client.Path, protocol),
            second = Open(client.Path, protocol);
        foreach (var (socket, server) in new[] { first, second }.Zip(servers))
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            socket.Bind(source);
            var seen = await Query(socket, server.ToString());
            Assert.Equal((server, protocol, source.Address.ToString()), (server, protocol, seen));
        }
    }

    /// <summary>Asserts in both families which address a server sees.</summary>
    private static async Task AssertSource(string[] expected, Netns client, string[] server, int port = 80)
    {
        foreach (var (source, address) in expected.Zip(server))
            await AssertSeenAs(source, client.Path, new IPEndPoint(IPAddress.Parse(address), port).ToString());
    }
}
