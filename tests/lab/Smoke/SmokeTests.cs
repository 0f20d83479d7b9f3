using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Dhcp;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Encryption;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.ServiceAddresses;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Smoke.SmokeCluster;

namespace IpvlanActors.Tests.Lab.Smoke;

/// <summary>Shows the product's main job with real packets. Every test must leave the kernels clean.</summary>
[Trait("run", "by name")]
public sealed class SmokeTests(SmokeCluster cluster) : ClusterTestBase<SmokeCluster>(cluster)
{
    private const string Routed = "--subnet=10.7.0.0/16 --subnet=fd07::/48 -o parent=eth0 -o ipvlan_mode=l3";

    private LabHost[] Hosts => Cluster.Hosts;

    public override Task DisposeAsync() => Cluster.RemoveEverything();

    [LabFact]
    public async Task L2_containers_reach_each_other_and_the_router_of_their_LAN()
    {
        await Cluster.CreateNetwork(
            "--subnet=10.1.0.0/24 --gateway=10.1.0.254 --ip-range=10.1.0.128/26 -o parent=eth0 lan"
        );
        var (c1, c2) = (await Run(H1, "lan"), await Run(H2, "lan"));

        var link = (await c1.Snapshot()).Link("eth0");
        Assert.Equal(("ipvlan", "l2"), (link.Kind, link.Mode));
        await AssertConnects(c1, c2);
        await c2.AssertCanPing("10.1.0.254");
    }

    [LabFact]
    public async Task L3_routes_reach_every_host_natively_within_a_rack_and_by_tunnel_between_racks()
    {
        var (c1, c2, c3) = await Cluster.RunOnEveryHost($"{Routed} wide");

        var link = (await c1.Snapshot()).Link("eth0");
        Assert.Equal(("ipvlan", "l3"), (link.Kind, link.Mode));
        await AssertConnects(c1, c2);
        await AssertConnects(c2, c3);
        await AssertConnects(c3, c1);
        var paths = (await H1.Ctl.Routes()).Select(r => $"{r.Host} {r.Path}").Distinct().Order();
        Assert.Equal(["h1 -", "h2 native", "h3 tunnel"], paths);
    }

    [LabFact]
    public async Task Address_of_a_container_is_refused_on_another_host()
    {
        await Cluster.CreateNetwork($"{Routed} wide");
        var address = (await (await Run(H1, "wide")).GetAddresses())[0];

        await H2.AssertJoinRefused($"wide --ip {address}", address);
    }

    [LabFact]
    public async Task VLAN_containers_reach_only_the_machines_of_their_VLAN()
    {
        await Cluster.Segments[0].AddRouter((20, "192.168.20.1/24"));
        var untagged = await Cluster.AddRouter("192.168.20.9/24");
        await Cluster.CreateNetwork("--subnet=192.168.20.0/24 --ip-range=192.168.20.128/25 -o parent=eth0.20 vlan");
        var (c1, c2) = (await Run(H1, "vlan"), await Run(H2, "vlan"));

        await AssertConnects(c1, c2);
        await c1.AssertCanPing("192.168.20.1");
        await c1.AssertCannotPing("192.168.20.9");
        Assert.False(await untagged.PingOnce((await c1.GetAddresses())[0]));
    }

    [DockerFact]
    public async Task Docker_network_is_shared_and_its_container_reaches_another_host()
    {
        var docker = H1.Docker!;
        await docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.8.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 shop"
        );
        await docker.RunChecked("run -d --name web --net shop alpine sleep 1d");
        var network = Assert.Single(await H1.Ctl.Networks()).Id;
        await H3.WaitForNetwork(network);
        var peer = await Run(H3, network);

        Assert.True(await docker.CanPing("web", (await peer.GetAddresses())[0], seconds: 20));
        await docker.RunChecked("rm -f web");
        Assert.Empty(await H1.Ctl.Endpoints());
        await docker.RunChecked("network rm shop");
    }

    [LabFact]
    public async Task CNI_container_reaches_another_host_until_it_is_deleted()
    {
        var runtime = new CniRuntime(H2);
        var config = runtime.CreateConfig("pods", """{"master":"eth0","mode":"l3","ipam":{"subnet":"10.9.0.0/16"}}""");
        var pod = await H2.NewContainer();
        await runtime.Add(config, pod);
        await H3.WaitForNetwork("pods");

        await AssertConnects(pod, await Run(H3, "pods"));
        await runtime.Delete(config, pod);
        Assert.Equal(["lo"], (await pod.Snapshot()).Links.Select(l => l.Name));
    }

    [LabFact]
    public async Task Container_reaches_a_container_on_another_host_by_name()
    {
        await Cluster.CreateNetwork($"{Routed} -o dns=on shop");
        var (web, db) = (await Run(H1, "shop", "web"), await Run(H3, "shop", "db"));

        var reply = $"bytes from {(await db.GetAddresses())[0]}:";
        await Eventually.Holds(async () => Assert.Contains(reply, await Ping(), StringComparison.Ordinal), 20, Hosts);

        Task<string> Ping() =>
            web.Namespace.RunWithResolver($"nameserver {DnsTools.Local}", "ping", "-4nc1", "-W1", "db");
    }

    [DhcpFact]
    public async Task Container_leases_its_address_from_the_DHCP_server_of_the_LAN()
    {
        await using var server = new DhcpLan(await Cluster.AddRouter("192.168.1.1/24"));
        await server.StartDnsmasq("--dhcp-host=web,192.168.1.50");
        await H1.CreateNetwork("-o parent=eth0 -o addresses=dhcp lan");

        var web = await Run(H1, "lan", "web");

        await web.AssertAddresses("192.168.1.50/24");
        await web.AssertCanPing("192.168.1.1");
    }

    [NatFact]
    public async Task NAT_container_reaches_the_outside_and_serves_a_published_port()
    {
        await Cluster.CreateNetwork("--subnet=10.7.0.0/16 -o parent=eth0 -o nat=on shop");
        var web = await H1.RunContainer("shop --publish 8080:80 --publish 8080:80/udp");
        var (outside, outsideAddress) = (Cluster.Routers[1], "192.0.2.2");
        using var outsideServer = new AddressEcho(outside.Path);
        using var webServer = new AddressEcho(web.Namespace.Path);

        await web.AssertCanPing(outsideAddress);
        await AddressEcho.AssertSeenAs(H1.Address, web.Namespace.Path, $"{outsideAddress}:80");
        await AddressEcho.AssertSeenAs(outsideAddress, outside.Path, $"{H1.Address}:8080");
    }

    [NatFact]
    public async Task Closed_network_passes_only_the_protocol_that_a_rule_allows()
    {
        await Cluster.CreateNetwork($"{Routed} shop");
        var web = await Run(H1, "shop", "web");
        using var db = await Member.Start(H3, "shop --label role=db");
        var address = (await db.Container.GetAddresses())[0];
        await db.WaitUntilServes(web.Namespace, [address], seconds: 20);

        await H1.Ctl.RunChecked("network update --require-all -o policy=closed shop");
        Assert.Null(await Query(ProtocolType.Tcp));

        await H2.Ctl.RunChecked("policy allow shop/web shop/role=db 80/tcp");
        await Eventually.Holds(async () => Assert.NotNull(await Query(ProtocolType.Tcp)), 20, Hosts);
        Assert.Null(await Query(ProtocolType.Udp));
        await H2.Ctl.RunChecked("policy rm shop/web shop/role=db");

        // A slow reply must not count as a blocked flow.
        Task<string?> Query(ProtocolType protocol) => Member.Query(web.Namespace, address, protocol, seconds: 0.5);
    }

    [EncryptionFact]
    public async Task Switches_see_plaintext_only_from_a_network_that_is_not_encrypted()
    {
        await using var lab = await EncryptionLab.Create(Cluster, "-o ipvlan_mode=l3 -o encrypted=on");

        await lab.AssertConnected();
        Assert.Equal(0, lab.CountPlaintext());

        await lab.AddNetwork("--subnet=10.7.0.0/16 -o ipvlan_mode=l3 plain", H1, H2);
        await lab.AssertArrives(lab.Peers[^2], lab.Peers[^1]);
        Assert.NotEqual(0, lab.CountPlaintext());
    }

    [LabFact]
    public async Task Service_address_moves_to_another_host_when_its_container_is_removed()
    {
        string[] service = ["10.7.0.3"];
        await Cluster.CreateNetwork($"{Routed} -o service_address=10.7.0.3:80@role=db shop");
        var client = await Run(H3, "shop");
        using var first = await Member.Start(H1, "shop --label role=db");
        await first.WaitUntilServes(client.Namespace, service, seconds: 30);
        using var second = await Member.Start(H2, "shop --label role=db");

        await H1.Ctl.RunChecked($"endpoint rm {first.Container.Name}");

        await second.WaitUntilServes(client.Namespace, service, seconds: 30);
    }

    [LabFact]
    public async Task Containers_stay_connected_while_a_killed_daemon_is_down_and_it_replays_its_journal()
    {
        var (c1, c2, c3) = await Cluster.RunOnEveryHost($"{Routed} wide");
        await AssertConnects(c1, c2);
        await AssertConnects(c3, c2);
        var addresses = await c2.GetAddresses();

        await H2.Daemon.Kill();
        await H1.WaitForUnreachablePeer(seconds: 20);
        await AssertConnects(c1, c2, seconds: 0);
        await AssertConnects(c3, c2, seconds: 0);

        await c2.Namespace.Ip("link del eth0");
        await Cluster.Recover();
        await AssertConnects(c1, c2);
        Assert.Equal(addresses, await c2.GetAddresses());
    }

    [LabFact]
    public async Task Remaining_hosts_create_a_network_and_claim_blocks_after_the_registrys_host_dies()
    {
        var lost = Assert.IsType<LabHost>(await FindRegistry(H1));
        var survivors = Hosts.Where(h => h != lost).ToArray();

        await Cluster.SetConnected(lost, connected: false);
        await lost.Daemon.Kill();
        await Eventually.Holds(
            async () =>
            {
                foreach (var host in survivors)
                    Assert.Contains(await FindRegistry(host), survivors);
            },
            30,
            survivors
        );

        await survivors[0].CreateNetwork($"{Routed} late");
        await survivors[1].WaitForNetwork("late");
        await AssertConnects(await Run(survivors[0], "late"), await Run(survivors[1], "late"));
        await Cluster.Recover();
        await lost.WaitForNetwork("late");
    }

    /// <summary>Returns the host that runs the registry according to another, or null if that one knows none.</summary>
    private async Task<LabHost?> FindRegistry(LabHost observer)
    {
        var registry = (await observer.Ctl.Cluster()).Registry;
        return Array.Find(Hosts, h => registry.Contains($"{h.Address}:", StringComparison.Ordinal));
    }

    /// <summary>Asserts that TCP and UDP pass in each address family, and keep the client's own address.</summary>
    /// <param name="seconds">The time that the routes have to arrive.</param>
    private static async Task AssertConnects(Container client, Container server, double seconds = 20)
    {
        using var echo = new AddressEcho(server.Namespace.Path);
        await client.AssertCanPing(server, seconds);
        foreach (var (source, target) in (await client.GetAddresses()).Zip(await server.GetAddresses()))
        {
            Assert.NotEqual(source, target);
            var endpoint = new IPEndPoint(IPAddress.Parse(target), 80);
            await AddressEcho.AssertSeenAs(source, client.Namespace.Path, endpoint.ToString());
        }
    }
}
