using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests who reaches a NAT network, and what its hosts forward.</summary>
public sealed class NatAccessTests : OwnClusterTestBase
{
    private const string TimedOut = nameof(SocketError.TimedOut);

    private static readonly string[] Forwarding =
    [
        "ipv4/conf/eth0/forwarding",
        "ipv4/conf/eth1/forwarding",
        "ipv6/conf/all/forwarding",
    ];

    /// <summary>The container's own addresses.</summary>
    private static readonly string[] Db = ["10.9.0.9:80", "[fd09::9]:80"];

    private Netns _laptop = null!;

    [NatFact(needsIpvlan: false)]
    public async Task Network_is_closed_to_everyone_but_its_members_the_hosts_and_allowed_clients()
    {
        await Start(hosts: 2);
        await using var phone = await AddSecondLink(H2);
        await CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09::/64 -o parent=eth0 -o nat=on shop");
        await CreateNetwork("--subnet 10.8.0.0/24 --subnet fd08::/64 -o parent=eth0 -o nat=on blog");
        await CreateNetwork("--subnet 10.7.0.0/24 --internal -o parent=eth0 -o nat=on back");
        var db = await H1.RunContainer("shop --ip 10.9.0.9 --ip6 fd09::9 --publish 8080:80 --publish 127.0.0.1:81:80");
        var web = await H2.RunContainer("shop --ip 10.9.0.200 --ip6 fd09::200");
        var blog = await H2.RunContainer("blog --ip 10.8.0.200 --ip6 fd08::200");
        var (vault, job) = (await H1.RunContainer("back --ip 10.7.0.9"), await H2.RunContainer("back --ip 10.7.0.200"));
        using AddressEcho server = new(db.Namespace.Path),
            vaultServer = new(vault.Namespace.Path);
        await _laptop.Ip("route add 10.9.0.0/24 via 10.0.0.1", "route add fd09::/64 via fd00::1");
        await job.Namespace.Ip("route add default via 10.7.0.1");
        await web.AssertCanPing("10.9.0.9", "fd09::9");
        await job.AssertCanPing("10.7.0.9");

        // Rules for Docker and for a drop by default must neither open nor close anything.
        const string Firewall = "iptables -P FORWARD DROP; iptables -t nat -A POSTROUTING -o eth0 -j MASQUERADE";
        await Administer(H2, Firewall);
        await Eventually.Holds(() => Administer(H2, "iptables -C FORWARD -o ipvnat-+ -j ACCEPT"), 10, H2);
        await AssertClusterAndPublishedPortWork();
        Assert.Equal("10.7.0.200", await Connect(job.Namespace.Path, "10.7.0.9:80"));
        Assert.Equal("10.7.0.1", await Connect(H2.Namespace.Path, "10.7.0.9:80"));
        var blocked = await Task.WhenAll([
            .. new[] { _laptop, phone, blog.Namespace }.SelectMany(c =>
                new[] { ToDb(c, "10.9.0.9"), ToDb(c, "fd09::9") }
            ),
            ToDb(job.Namespace, "10.9.0.9"),
            Arrives(job.Namespace, _laptop, "10.0.0.50"),
            Arrives(web.Namespace, vault.Namespace, "10.7.0.9"),
        ]);
        Assert.DoesNotContain(true, blocked);
        await Administer(H2, "iptables -t nat -F");

        // The other host stays admitted while neither daemon can tell the other its addresses.
        await H2.Daemon.Stop();
        await H1.Daemon.Kill();
        await H1.Daemon.Start();
        await AssertClusterAndPublishedPortWork();
        await H2.Daemon.Start();
        await WaitUntilSettled();

        await H1.Ctl.RunChecked("network update -o nat_allow=10.0.0.48/29,203.0.113.0/24,fd03::2,blog shop");
        await AssertReplies(blog.Namespace, "10.8.0.200", "fd08::200");
        await AssertReplies(phone, "10.0.0.2", "fd00::2");
        await AssertSecondNetworkIsReached(blog);
        blocked = await Task.WhenAll(ToDb(_laptop, "fd09::9"), Arrives(db.Namespace, blog.Namespace, "10.8.0.200"));
        Assert.DoesNotContain(true, blocked);
        using var flow = Open(_laptop.Path, ProtocolType.Udp);
        Assert.Equal("10.0.0.50", await Query(flow, Db[0]));

        await H1.Ctl.RunChecked("network update --opt-rm nat_allow shop");
        Assert.Equal(TimedOut, await Query(flow, Db[0]));

        Task<bool> ToDb(Netns client, string address) => Arrives(client, db.Namespace, address);

        async Task AssertClusterAndPublishedPortWork()
        {
            await AssertReplies(web.Namespace, "10.9.0.200", "fd09::200");
            await AssertReplies(H2.Namespace, "10.0.0.2", "fd00::2");
            Assert.Equal("10.0.0.50", await Connect(_laptop.Path, "10.0.0.1:8080"));
            Assert.Equal("10.0.0.2", await Connect(blog.Namespace.Path, "10.0.0.1:8080"));
        }
    }

    [NatFact(needsIpvlan: false)]
    public async Task Host_forwards_only_for_NAT_until_someone_else_turns_forwarding_on()
    {
        await Start(hosts: 1);
        await Eventually.Holds(AdvertiseRouter, 10);
        await CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09::/64 -o parent=eth0 -o nat=on shop");
        await AssertHasAdvertisedRoute();
        var web = await H1.RunContainer("shop");
        await using var phone = await AddSecondLink(H1);
        using var server = new AddressEcho(phone.Path);
        await _laptop.Ip("route add 203.0.113.0/24 via 10.0.0.1", "route add fd03::/64 via fd00::1");
        await Eventually.Holds(() => AssertSeenAs("203.0.113.1", web.Namespace.Path, "203.0.113.2:80"), 10, H1);
        await AssertSeenAs("fd03::1", web.Namespace.Path, "[fd03::2]:80");
        var transit = await Task.WhenAll(
            Arrives(_laptop, phone, "203.0.113.2"),
            Arrives(_laptop, phone, "fd03::2"),
            Arrives(phone, _laptop, "10.0.0.50"),
            Arrives(phone, _laptop, "fd00::50")
        );
        Assert.DoesNotContain(true, transit);
        await H1.Namespace.Ip("route del ::/0");
        await Eventually.Holds(AdvertiseRouter, 10);

        await H1.Daemon.Kill();
        await H1.Daemon.Start();
        await H1.RemoveContainer(web);
        await H1.RemoveNetwork("shop");
        Assert.Equal(["0", "0", "0"], await Task.WhenAll(Forwarding.Select(H1.Namespace.Sysctl)));

        await CreateNetwork("--subnet 10.8.0.0/24 --subnet fd08::/64 -o parent=eth0 -o nat=on store");
        await H1.Namespace.EnableForwarding();
        await Eventually.Holds(() => AssertSeenAs("10.0.0.50", _laptop.Path, "203.0.113.2:80"), 10, H1);
        await Eventually.Holds(() => AssertSeenAs("fd00::50", _laptop.Path, "[fd03::2]:80"), 10, H1);
        await H1.RemoveNetwork("store");
        Assert.Equal(["1", "1", "1"], await Task.WhenAll(Forwarding.Select(H1.Namespace.Sysctl)));
    }

    [NatFact(needsIpvlan: false)]
    public async Task IPv6_clients_reach_an_IPv4_network_unless_it_is_closed()
    {
        await Start(hosts: 1);
        await H1.Namespace.Ip("addr add fd00::77/64 dev eth0 nodad");
        await CreateNetwork("--subnet 10.9.0.0/24 -o parent=eth0 -o nat=on shop");
        await CreateNetwork("--subnet 10.8.0.0/24 --subnet fd08::/64 -o parent=eth0 -o nat=on dual");
        var web = await H1.RunContainer("shop --ip 10.9.0.9 --publish 8080:80 --publish 8080:80/udp");
        var app = await H1.RunContainer("dual --ip 10.8.0.9 --ip6 fd08::9 --publish [::1]:8081:80");
        using AddressEcho host = new(H1.Namespace.Path),
            webServer = new(web.Namespace.Path),
            appServer = new(app.Namespace.Path);

        // A UDP reply must come from the address that the client used.
        await AssertSeenAs("10.9.0.1", _laptop.Path, "[fd00::1]:8080");
        await AssertSeenAs("10.9.0.1", _laptop.Path, "[fd00::77]:8080");

        // DNS clients use a new socket for each query, which must not use up the relay.
        const string Queries = "for i in $(seq 2200); do echo > /dev/udp/fd00::1/8080; done";
        (await _laptop.Run("bash", "-c", Queries)).EnsureSuccess();
        await AssertSeenAs("10.9.0.1", _laptop.Path, "[fd00::1]:8080");
        Assert.Equal("10.8.0.1", await Connect(H1.Namespace.Path, "[::1]:8081"));
        Assert.Equal($"{SocketError.ConnectionRefused}", await Connect(_laptop.Path, "[fd00::1]:8081"));

        // Neither the relay nor the gateway may become a way around the rules of a closed network.
        await H1.Ctl.RunChecked("policy allow shop shop");
        await H1.Ctl.RunChecked("network update -o policy=closed shop");
        Assert.Equal($"{SocketError.ConnectionRefused}", await Connect(_laptop.Path, "[fd00::1]:8080"));
        Assert.NotEqual("10.9.0.9", await Connect(web.Namespace.Path, "10.9.0.1:80"));
    }

    [NatFact(needsIpvlan: false)]
    public async Task Final_reject_does_not_block_ports_and_doctor_names_the_rule_that_does()
    {
        await Start(hosts: 1);
        await H1.Namespace.Ip("route add default via 10.0.0.50");
        await Administer(H1, "iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER; iptables -P FORWARD DROP");
        await CreateNetwork("--subnet 10.9.0.0/24 -o parent=eth0 -o nat=on shop");
        var web = await H1.RunContainer("shop --publish 8080:80");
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
        Assert.Equal(["DOCKER-USER", "works"], await GetProbes());

        async Task<IEnumerable<string>> GetProbes() =>
            (await H1.Ctl.Doctor()).Findings.Where(f => f.Check == "nat-traffic").Select(f => f.Text.Split(' ')[^1]);
    }

    /// <summary>The server replies through the default route of its first network.</summary>
    private async Task AssertSecondNetworkIsReached(Container client)
    {
        await CreateNetwork("--subnet 10.6.0.0/24 -o parent=eth0 -o nat=on front");
        var app = await H1.RunContainer("front");
        await H1.Ctl.RunChecked($"endpoint join shop --ip 10.9.0.10 --netns {app.Namespace.Path} --name b --ifname b");
        using var server = new AddressEcho(app.Namespace.Path);

        // Only TCP, because an unbound UDP socket replies from the address of the default route.
        Assert.Equal("10.8.0.200", await Connect(client.Namespace.Path, "10.9.0.10:80"));
        await H1.Ctl.RunChecked("endpoint rm b");
        await H1.RemoveContainer(app);
    }

    private static async Task AssertReplies(Netns client, params string[] expected) =>
        Assert.Equal(expected, await Task.WhenAll(Db.Select(server => Connect(client.Path, server))));

    /// <summary>Makes the laptop the host's IPv6 router. It fails while link-local addresses are tentative.</summary>
    private async Task AdvertiseRouter()
    {
        // Otherwise its neighbour advertisements would say that it is no router, and the host would delete the route.
        await _laptop.SetSysctl("ipv6/conf/eth0/forwarding", "1");
        await H1.Namespace.SetSysctl("ipv6/conf/eth0/accept_ra", "1");
        using var socket = _laptop.Enter(() =>
            new Socket(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6)
        );
        socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.MulticastTimeToLive, 255);
        var allNodes = _laptop.Enter(() => IPAddress.Parse("ff02::1%eth0"));
        await socket.SendToAsync(
            Convert.FromHexString("86000000400007080000000000000000"),
            new IPEndPoint(allNodes, 0)
        );
        await AssertHasAdvertisedRoute();
    }

    private Task AssertHasAdvertisedRoute() => Administer(H1, "ip -6 route show default | grep 'proto ra'");

    private Task Start(int hosts) =>
        StartCluster(
            new(hosts) { Formation = hosts > 1 ? Formation.Enrolled : Formation.None, SkipReason = null },
            async () => _laptop = await AddRouter("10.0.0.50/24", "fd00::50/64")
        );

    private static async Task<Netns> AddSecondLink(LabHost host)
    {
        var phone = (await Netns.Create("phone"))[0];
        await host.Namespace.Ip(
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
}
