using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests who reaches a NAT network, and what its hosts forward.</summary>
public sealed class OnlyNatTests : OwnClusterTestBase
{
    private const string TimedOut = nameof(SocketError.TimedOut);
    private const string Forwarding = "ipv4/conf/eth0/forwarding";

    /// <summary>The container's own addresses.</summary>
    private static readonly string[] Db = ["10.9.0.9:80", "[fd09::9]:80"];

    private Netns _laptop = null!;

    [NatFact]
    public async Task Running_network_closes_to_everyone_but_the_cluster_and_allowed_prefixes()
    {
        await Start(hosts: 2);
        await H1.Namespace.EnableForwarding();
        await CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09::/64 -o parent=eth0 -o nat=full shop");
        var db = await H1.RunContainer("shop --ip 10.9.0.9 --ip6 fd09::9 --publish 8080:80 --publish 127.0.0.1:81:80");
        var web = await H2.RunContainer("shop --ip 10.9.0.200 --ip6 fd09::200");
        await using var phone = await AddSecondLink();
        using var server = new AddressEcho(db.Namespace.Path);
        await _laptop.Ip("route add 10.9.0.0/24 via 10.0.0.1", "route add fd09::/64 via fd00::1");
        await web.AssertCanPing("10.9.0.9", "fd09::9");
        await AssertReplies(_laptop, "10.0.0.50", "fd00::50");
        await AssertDatagramsArrive(true, true);
        var listing = await db.Namespace.Run("ip", "-6", "-o", "address", "show", "scope", "link");
        var linkLocal = listing.Out.Split(' ', '/').Single(word => word.StartsWith("fe80", StringComparison.Ordinal));
        await _laptop.Ip($"neigh add {linkLocal} lladdr {GetMac(H1)} dev eth0");
        Assert.True(await _laptop.CanReach($"{linkLocal}%eth0"));
        await H1.WaitForDoctor("publishes 127.0.0.1:81:80/tcp, but a machine on the LAN");

        await H1.Ctl.RunChecked("network update -o nat=only shop");
        await AssertClusterAndPublishedPortWork();
        Assert.False(await _laptop.PingOnce($"{linkLocal}%eth0"));
        await Task.WhenAll(
            AssertReplies(_laptop, TimedOut, TimedOut),
            AssertDatagramsArrive(false, false),
            AssertTagsDoNotHelp()
        );

        // The other host stays admitted while neither daemon can tell the other its addresses.
        await H2.Daemon.Stop();
        await H1.Daemon.Kill();
        await H1.Daemon.Start();
        await AssertClusterAndPublishedPortWork();
        await H2.Daemon.Start();
        await WaitUntilSettled();

        await H1.Ctl.RunChecked("network update -o nat_allow=10.0.0.48/29,fd03::2 shop");
        await Task.WhenAll(AssertReplies(_laptop, "10.0.0.50", TimedOut), AssertDatagramsArrive(false, true));

        // Docker's bridge masquerades its containers in this way.
        await Administer(H1, "iptables -t nat -A POSTROUTING -s 203.0.113.0/24 ! -o eth1 -j MASQUERADE");
        Assert.Equal(TimedOut, await Connect(phone.Path, Db[0]));
        await H1.Ctl.RunChecked("network update -o nat_allow=203.0.113.0/24 shop");
        Assert.Equal("10.0.0.1", await Connect(phone.Path, Db[0]));
        await H1.Ctl.RunChecked("network update -o nat=full --opt-rm nat_allow shop");
        await AssertReplies(_laptop, "10.0.0.50", "fd00::50");
        Assert.DoesNotContain(
            "chain 213",
            (await H1.Namespace.Run("tc", "filter", "show", "dev", "eth0", "ingress")).Out,
            StringComparison.Ordinal
        );

        // Replies to an IPv4 client stay on the parent, so only datagrams show what another link reaches.
        async Task AssertDatagramsArrive(params bool[] expected) =>
            Assert.Equal(expected, await Task.WhenAll(Arrives(phone, db, "10.9.0.9"), Arrives(phone, db, "fd09::9")));

        async Task AssertClusterAndPublishedPortWork()
        {
            await AssertReplies(web.Namespace, "10.9.0.200", "fd09::200");
            await AssertReplies(H2.Namespace, "10.0.0.2", "fd00::2");
            Assert.Equal("10.0.0.50", await Connect(_laptop.Path, "10.0.0.1:8080"));
            Assert.Equal("203.0.113.2", await Connect(phone.Path, "203.0.113.1:8080"));
        }
    }

    [NatFact]
    public async Task Host_forwards_only_for_NAT_until_someone_else_turns_forwarding_on()
    {
        await Start(hosts: 1);
        await using var phone = await AddSecondLink();
        using var server = new AddressEcho(phone.Path);
        await H1.Namespace.SetSysctl("ipv4/conf/eth1/forwarding", "1"); // for replies
        await _laptop.Ip("route add 203.0.113.0/24 via 10.0.0.1");
        await CreateNetwork("--subnet 10.9.0.0/24 -o parent=eth0 -o nat=full shop");
        Assert.NotEqual("0", await H1.Namespace.Sysctl(Forwarding));
        Assert.Equal(TimedOut, await Connect(_laptop.Path, "203.0.113.2:80"));

        await H1.Daemon.Kill();
        await H1.Daemon.Start();
        await H1.RemoveNetwork("shop");
        Assert.Equal("0", await H1.Namespace.Sysctl(Forwarding));

        await CreateNetwork("--subnet 10.8.0.0/24 -o parent=eth0 -o nat=only store");
        await H1.Namespace.SetSysctl("ipv4/ip_forward", "1");
        await Eventually.Holds(
            async () => Assert.Equal("10.0.0.50", await Connect(_laptop.Path, "203.0.113.2:80")),
            10,
            H1
        );
        await H1.RemoveNetwork("store");
        Assert.Equal("1", await H1.Namespace.Sysctl(Forwarding));
    }

    [NatFact]
    public async Task Gateway_leads_to_the_host_and_IPv6_clients_reach_an_IPv4_network()
    {
        await Start(hosts: 1);
        await H1.Namespace.Ip("addr add fd00::77/64 dev eth0 nodad");
        await H1.Namespace.SetSysctl("ipv6/conf/all/forwarding", "1");
        await CreateNetwork("--subnet 10.9.0.0/24 -o parent=eth0 -o nat=only shop");
        await CreateNetwork("--subnet 10.8.0.0/24 --subnet fd08::/64 -o parent=eth0 -o nat=full dual");
        var web = await H1.RunContainer("shop --ip 10.9.0.9 --publish 8080:80 --publish 8080:80/udp");
        var app = await H1.RunContainer("dual --ip 10.8.0.9 --ip6 fd08::9 --publish [::1]:8081:80");
        using AddressEcho host = new(H1.Namespace.Path),
            webServer = new(web.Namespace.Path),
            appServer = new(app.Namespace.Path);

        await AssertSeenAs("10.9.0.9", web.Namespace.Path, "10.9.0.1:80");
        Assert.Equal("fd08::9", await Connect(app.Namespace.Path, "[fd08::1]:80"));
        Assert.Equal("10.0.0.1", await Connect(web.Namespace.Path, "10.9.0.1:8080"));

        // A UDP reply must come from the address that the client used.
        await AssertSeenAs("10.0.0.1", _laptop.Path, "[fd00::1]:8080");
        await AssertSeenAs("10.0.0.1", _laptop.Path, "[fd00::77]:8080");

        // DNS clients use a new socket for each query, which must not use up the relay.
        const string Queries = "for i in $(seq 2200); do echo > /dev/udp/fd00::1/8080; done";
        (await _laptop.Run("bash", "-c", Queries)).EnsureSuccess();
        await AssertSeenAs("10.0.0.1", _laptop.Path, "[fd00::1]:8080");
        Assert.Equal("10.0.0.1", await Connect(H1.Namespace.Path, "[::1]:8081"));
        Assert.Equal($"{SocketError.ConnectionRefused}", await Connect(_laptop.Path, "[fd00::1]:8081"));

        // Neither may become a way around the rules of a closed network.
        await H1.Ctl.RunChecked("policy allow shop shop");
        await H1.Ctl.RunChecked("network update -o policy=closed shop");
        Assert.Equal($"{SocketError.ConnectionRefused}", await Connect(_laptop.Path, "[fd00::1]:8080"));
        Assert.NotEqual("10.9.0.9", await Connect(web.Namespace.Path, "10.9.0.1:80"));
    }

    [NatFact]
    public async Task Final_reject_does_not_block_ports_and_doctor_names_the_rule_that_does()
    {
        await Start(hosts: 1);
        await H1.Namespace.Ip("route add default via 10.0.0.50");
        await Administer(H1, "iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER; iptables -P FORWARD DROP");
        await CreateNetwork("--subnet 10.9.0.0/24 -o parent=eth0 -o nat=only shop");
        var web = await H1.RunContainer("shop --publish 8080:80");
        await Administer(H1, "iptables -A INPUT -p tcp --dport 8080 -j DROP");
        Assert.Equal(["works", "it"], await GetProbes()); // The container refuses it, and no firewall does.
        using var server = new AddressEcho(web.Namespace.Path);
        await Administer(
            H1,
            "iptables -I FORWARD 2 -m comment --comment 'the end' -j REJECT; iptables -P FORWARD ACCEPT"
        );
        await Eventually.Holds(
            async () => Assert.Equal("10.0.0.50", await Connect(_laptop.Path, "10.0.0.1:8080")),
            10,
            H1
        );
        Assert.Equal(["works", "works"], await GetProbes());

        await Administer(H1, "iptables -A DOCKER-USER -s 10.0.0.50 -p tcp -j REJECT --reject-with tcp-reset");
        Assert.Equal($"{SocketError.ConnectionRefused}", await Connect(_laptop.Path, "10.0.0.1:8080"));
        Assert.Equal(["DOCKER-USER", "DOCKER-USER"], await GetProbes());

        async Task<IEnumerable<string>> GetProbes() =>
            (await H1.Ctl.Doctor()).Findings.Where(f => f.Check == "nat-traffic").Select(f => f.Text.Split(' ')[^1]);
    }

    private static async Task AssertReplies(Netns client, params string[] expected) =>
        Assert.Equal(expected, await Task.WhenAll(Db.Select(server => Connect(client.Path, server))));

    private static async Task<bool> Arrives(Netns client, Container server, string address)
    {
        using Socket sender = Open(client.Path, ProtocolType.Udp),
            receiver = Open(server.Namespace.Path, ProtocolType.Udp);
        receiver.Bind(new IPEndPoint(IPAddress.Parse(address), 0));
        await sender.SendToAsync("?"u8.ToArray(), receiver.LocalEndPoint!);
        return await Task.Run(() => receiver.Poll(Machine.ScaleTimeout(2), SelectMode.SelectRead));
    }

    private Task Start(int hosts) =>
        StartCluster(new(hosts) { Formation = hosts > 1 ? Formation.Enrolled : Formation.None }, async () =>
            _laptop = await AddRouter("10.0.0.50/24", "fd00::50/64")
        );

    private async Task<Netns> AddSecondLink()
    {
        var phone = (await Netns.Create("phone"))[0];
        await H1.Namespace.Ip(
            $"link add eth1 up type veth peer name eth0 netns {phone.Name}",
            "addr add 203.0.113.1/24 dev eth1",
            "addr add fd03::1/64 dev eth1 nodad"
        );
        await phone.Ip(
            "link set eth0 up",
            "addr add 203.0.113.2/24 dev eth0",
            "addr add fd03::2/64 dev eth0 nodad",
            "route add default via 203.0.113.1",
            "route add default via fd03::1"
        );
        return phone;
    }

    /// <summary>The kernel ignores tags with VLAN 0, as the connection to the published port shows.</summary>
    private async Task AssertTagsDoNotHelp()
    {
        string[] tags = ["id 0", "protocol 802.1ad id 0", "id 0 pipe action vlan push id 0"];
        var blocked = new List<Task<string>>();
        foreach (var (index, tag) in tags.Index())
        {
            var machine = await AddRouter($"10.0.0.{60 + index}/24");
            await machine.Ip("route add 10.9.0.0/24 via 10.0.0.1");
            await machine.Tc(
                "qdisc add dev eth0 clsact",
                $"filter add dev eth0 egress protocol ip matchall action vlan push {tag}"
            );
            Assert.Equal($"10.0.0.{60 + index}", await Connect(machine.Path, "10.0.0.1:8080"));
            blocked.Add(Connect(machine.Path, Db[0]));
        }

        Assert.Equal([TimedOut, TimedOut, TimedOut], await Task.WhenAll(blocked));
    }
}
