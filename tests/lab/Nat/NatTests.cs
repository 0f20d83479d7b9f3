using System.Net.Sockets;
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

    [NatFact]
    public async Task Dual_stack_container_reaches_the_outside_and_serves_ports_until_it_is_uninstalled()
    {
        await OnHost(DockerRules);
        await fixture.TypeManual("endpoint join", script =>
            script.Replace("-o nat=only", "--subnet fd09::/64 -o nat=on", StringComparison.Ordinal)
        );
        var sibling = await Host.RunContainer("web_net --ip 10.9.0.20 --ip6 fd09::20");
        using (new AddressEcho(Web))
        {
            await AssertOutsideTraffic(Web, 8080);
            await AssertLocalTraffic(sibling.Namespace.Path);

            await OnHost("nft flush ruleset");
            await Eventually.Holds(() => OnHost("nft list table inet ipvland"), 10, Host);
            await AssertOutsideTraffic(Web, 8080);

            await Host.Daemon.Kill();
            await AssertOutsideTraffic(Web, 8080);
        }

        await OnHost($"{Machine.BinDirectory}/ipvland uninstall --data {Host.Daemon.Data}");
        Assert.Equal("", (await Host.Namespace.Run("nft", "list", "tables")).EnsureSuccess().Out);
        Assert.DoesNotContain("ipvnat", (await Host.Namespace.Run("ip", "link")).Out, StringComparison.Ordinal);

        await Host.Daemon.Start();
        using (new AddressEcho(Web))
            await AssertOutsideTraffic(Web, 8080);
        await Host.Ctl.RunChecked("endpoint rm web");
        await Netns.Batch("netns del web");
    }

    [NatFact]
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

    [NatFact]
    [Trait("run", "full")]
    public async Task VLAN_parent_uses_the_hosts_default_route_once_forwarding_is_on()
    {
        const string Dropped = "drops traffic from eth0 to 10.6.0.0/24";
        await OnHost("iptables -P FORWARD DROP");
        await Host.CreateNetwork("--subnet 10.6.0.0/24 --subnet fd06::/64 -o parent=eth0.20 -o nat=on vlan_net");
        var container = await Host.RunContainer("vlan_net --publish 8020:80 --publish 8020:80/udp");
        await Eventually.Holds(async () => Assert.Matches(Dropped, (await Host.Ctl.Run("status")).Out), 20, Host);
        await OnHost("iptables -P FORWARD ACCEPT");
        Assert.DoesNotMatch(Dropped, (await Host.Ctl.Run("doctor")).Out);
        await fixture.TypeManual("ip_forward=1");
        using (new AddressEcho(container.Namespace.Path))
            await AssertOutsideTraffic(container.Namespace.Path, 8020);

        await OnHost("sysctl -w net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0");
        var doctor = (await Host.Ctl.Run("doctor --format json")).Out;
        Assert.Contains("vlan_net receive no IPv4 replies", doctor, StringComparison.Ordinal);
        Assert.Contains("vlan_net receive no IPv6 replies", doctor, StringComparison.Ordinal);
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
        foreach (var client in new[] { Host.Namespace.Path, sibling, Web })
        {
            await AssertSeenAs("192.168.1.250", client, "192.168.1.250:8080");
            await AssertSeenAs("fd01::250", client, "[fd01::250]:8080");
        }

        await AssertSeenAs("192.168.1.250", Host.Namespace.Path, "127.0.0.1:8080");
        await AssertSeenAs("ConnectionRefused", Host.Namespace.Path, "[::1]:8080");
        using (new AddressEcho(Host.Namespace.Path))
            await AssertSeenAs("10.9.0.20", sibling, "192.168.1.250:80");
    }

    private async Task OnHost(params string[] commands) =>
        (await Host.Namespace.Run("sh", "-ec", string.Join('\n', commands))).EnsureSuccess();
}
