using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests <c>nat=on</c> with the daemon on one host. Each test has its own subnets and host ports.</summary>
public sealed class NatTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>
{
    private const string Web = "/run/netns/web";

    /// <summary>The filter policy and masquerade rule that dockerd installs for its bridge.</summary>
    private static readonly string[] DockerRules =
    [
        "iptables -P FORWARD DROP",
        "iptables -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE",
    ];

    private LabHost Host => fixture.Host;

    [NatFact(needsIpvlan: false)]
    public async Task Dual_stack_container_reaches_the_outside_and_serves_ports_until_it_is_uninstalled()
    {
        await OnHost(DockerRules);
        await fixture.TypeManual("endpoint join", script =>
            script.Replace("-o nat=on", "--subnet fd09::/64 -o nat=on", StringComparison.Ordinal)
        );
        var sibling = await Host.RunContainer("web_net --ip 10.9.0.20 --ip6 fd09::20");
        using (new AddressEcho(Web))
        {
            await AssertOutsideTraffic(Web, 8080);
            await AssertLocalTraffic(sibling.Namespace.Path);
            await AssertStrayPacketStaysInside(sibling.Namespace);
            await AssertGatewayChecksPackets(sibling.Namespace);

            await OnHost("nft flush ruleset");
            await Eventually.Holds(() => OnHost("nft list table inet ipvland"), 10, Host);
            await AssertOutsideTraffic(Web, 8080);

            await Host.Daemon.Kill();
            await AssertOutsideTraffic(Web, 8080);
        }

        await OnHost("nft delete table inet ipvland"); // The settings and iptables' rules remain without it.
        await OnHost($"{Machine.BinDirectory}/ipvland uninstall --data {Host.Daemon.Data}");
        await OnHost("! nft list ruleset | grep -E 'ipvland|ipvnat'");
        Assert.Equal("0", await Host.Namespace.Sysctl("ipv4/conf/eth0/forwarding"));
        Assert.Equal("0", await Host.Namespace.Sysctl("ipv6/conf/all/forwarding"));
        Assert.DoesNotContain("ipvnat", (await Host.Namespace.Run("ip", "link")).Out, StringComparison.Ordinal);

        await Host.Daemon.Start();
        using (new AddressEcho(Web))
            await AssertOutsideTraffic(Web, 8080);
        await Host.Ctl.RunChecked("endpoint rm web");
        await Netns.Batch("netns del web");
    }

    [NatFact(needsIpvlan: false)]
    [Trait("run", "full")]
    public async Task UDP_client_that_keeps_sending_reaches_the_next_owner_of_a_port()
    {
        const string Port = "192.168.1.250:8053";
        await Host.CreateNetwork("--subnet 10.7.0.0/24 -o parent=eth0 -o nat=on udp_net");
        using var client = Open(fixture.Router.Path, ProtocolType.Udp);
        foreach (var address in new[] { "10.7.0.2", "10.7.0.3" })
        {
            Assert.Equal("ConnectionRefused", await Query(client, Port));
            var container = await Host.RunContainer($"udp_net --ip {address} --publish 8053:80/udp");
            using (new AddressEcho(container.Namespace.Path))
                Assert.Equal("192.168.1.1", await Query(client, Port));
            await Host.RemoveContainer(container);
        }
    }

    [NatFact(needsIpvlan: false)]
    public async Task Operators_rules_and_the_option_select_the_outgoing_address()
    {
        const string Option = "com.docker.network.host_ipv4";
        const string Exemption = "POSTROUTING -s 10.6.0.0/24 -m comment --comment 'the office' -j ACCEPT";
        await Host.Namespace.Ip("addr add 192.168.1.25/24 dev eth0", "addr add 192.168.1.26/24 dev eth0");
        await fixture.Router.Ip("route add 10.6.0.0/24 via 192.168.1.250");
        await Host.CreateNetwork($"--subnet 10.6.0.0/24 -o nat=on -o {Option}=192.168.1.24,192.168.1.25 mail");
        var mail = await Host.RunContainer("mail --ip 10.6.0.2");
        await WaitUntilSeenAs("192.168.1.25");

        await OnHost("iptables -t nat -I POSTROUTING -s 10.6.0.0/24 -j SNAT --to-source 192.168.1.26");
        await WaitUntilSeenAs("192.168.1.26");
        await OnHost("iptables -t nat -D POSTROUTING 1", $"iptables -t nat -I {Exemption}");
        await WaitUntilSeenAs("10.6.0.2");
        await OnHost($"iptables -t nat -D {Exemption}");
        await WaitUntilSeenAs("192.168.1.25");

        await Host.Ctl.RunChecked($"network update -o {Option}=192.168.1.24 -o nat_allow=spam mail");
        await WaitUntilSeenAs("192.168.1.250");
        await Host.WaitForDoctor($"(?s)network spam, which does not exist.*no address of {Option}=192.168.1.24");
        await Host.RemoveContainer(mail);
        await Host.RemoveNetwork("mail");

        Task WaitUntilSeenAs(string address) =>
            Eventually.Holds(
                async () => Assert.Equal(address, await Connect(mail.Namespace.Path, "192.168.1.1:80")),
                10,
                Host
            );
    }

    private async Task AssertOutsideTraffic(string container, int port)
    {
        await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
        await AssertSeenAs("fd01::250", container, "[fd01::1]:80");
        await AssertSeenAs("192.168.1.1", fixture.Router.Path, $"192.168.1.250:{port}");
        await AssertSeenAs("fd01::1", fixture.Router.Path, $"[fd01::250]:{port}");
    }

    private async Task AssertLocalTraffic(string sibling)
    {
        await AssertSeenAs("10.9.0.20", sibling, "10.9.0.2:80");
        await AssertSeenAs("192.168.1.250", Host.Namespace.Path, "192.168.1.250:8080");
        await AssertSeenAs("fd01::250", Host.Namespace.Path, "[fd01::250]:8080");
        await AssertSeenAs("10.9.0.1", Host.Namespace.Path, "127.0.0.1:8080");
        foreach (var client in new[] { sibling, Web })
        {
            await AssertSeenAs("10.9.0.1", client, "192.168.1.250:8080");
            await AssertSeenAs("10.9.0.1", client, "10.9.0.1:8080");
            await AssertSeenAs("fd09::1", client, "[fd01::250]:8080");
        }

        using (new AddressEcho(Host.Namespace.Path))
        {
            // This server's UDP reply would come from the gateway's address, as on a bridge.
            Assert.Equal("10.9.0.20", await Connect(sibling, "192.168.1.250:80"));
            await AssertSeenAs("10.9.0.20", sibling, "10.9.0.1:80");
            await AssertSeenAs("fd09::20", sibling, "[fd09::1]:80");
        }
    }

    /// <summary>Conntrack does not translate an echo reply without a request, or a late FIN.</summary>
    private async Task AssertStrayPacketStaysInside(Netns container)
    {
        const string Table = "table ip stray { chain c { type filter hook prerouting priority -400; ";
        (await fixture.Router.Run("nft", Table + "ip saddr 10.9.0.0/24 counter; }; }")).EnsureSuccess();
        using var socket = KernelHost.RunInNamespace(container.Path, () =>
            new Socket(AddressFamily.InterNetwork, SocketType.Raw, ProtocolType.Icmp)
        );
        await socket.SendToAsync(Convert.FromHexString("0000FFFF00000000"), IPEndPoint.Parse("192.168.1.1"));
        await AssertSeenAs("192.168.1.250", container.Path, "192.168.1.1:80");

        var counted = await fixture.Router.Run("sh", "-ec", "nft list table ip stray; nft delete table ip stray");
        Assert.Contains("packets 0 ", counted.Out, StringComparison.Ordinal);
    }

    /// <summary>The host must not see a container's mark, foreign source address or loopback destination.</summary>
    private async Task AssertGatewayChecksPackets(Netns container)
    {
        await OnHost(
            "sysctl -qw net.ipv4.conf.all.rp_filter=2",
            "nft 'table inet marks { chain c { type filter hook input priority 0; meta mark 7 drop; }; }'"
        );
        const string Setup = """
            nft 'table inet marks { chain c { type filter hook output priority 0; meta mark set 7; }; }'
            ip address add 192.168.1.99/32 dev eth0; ip address add fd01::99/128 dev eth0 nodad preferred_lft 0
            sysctl -qw net.ipv4.conf.eth0.route_localnet=1; ip address flush dev lo; ip route add 127.0.0.1 via 10.9.0.1
            """;
        (await container.Run("sh", "-ec", Setup)).EnsureSuccess();
        var arrived = await Task.WhenAll(
            Arrives(container, Host.Namespace, "192.168.1.250"),
            Arrives(container, Host.Namespace, "192.168.1.250", "192.168.1.99"),
            Arrives(container, Host.Namespace, "fd01::250", "fd01::99"),
            Arrives(container, Host.Namespace, "127.0.0.1")
        );
        Assert.Equal([true, false, false, false], arrived);
        await OnHost("sysctl -qw net.ipv4.conf.all.rp_filter=1", "nft delete table inet marks");
    }

    private async Task OnHost(params string[] commands) =>
        (await Host.Namespace.Run("sh", "-ec", string.Join('\n', commands))).EnsureSuccess();
}
