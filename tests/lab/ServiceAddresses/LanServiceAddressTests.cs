using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

/// <summary>Service addresses that move by ARP and NDP, on two hosts, which have no registry failover.</summary>
public sealed class LanServiceAddressTests : ServiceTestBase
{
    private const string Option = "service_address=10.0.0.80:80@web,[fd00::80]:80@web";

    private const string L2 =
        "--subnet=10.0.0.0/24 --ip-range=10.0.0.128/26 --gateway=10.0.0.254 --subnet=fd00::/64 "
        + "--ip-range=fd00::1:0/112 --gateway=fd00::fe -o parent=eth0";

    private static readonly string[] Addresses = ["10.0.0.80", "fd00::80"];
    private static readonly string[] ClientAddresses = ["10.0.0.254", "fd00::fe"];

    private Netns _client = null!;

    [LabFact]
    public async Task L2_address_follows_readiness_and_survives_its_daemon_and_its_host()
    {
        await Start($"{L2} -o {Option} lan");
        await WaitForWarning(H1, "no container matches 'web'");
        var first = await StartMember(H1, "lan --alias web");
        Assert.Equal(ClientAddresses, await first.WaitUntilServes(_client, Addresses));
        var second = await StartStandby(H2, "lan --alias web", ready: 2);
        await WaitForHolder(H2, first, Addresses);
        var sibling = await H2.RunContainer("lan");
        await first.WaitUntilServes(sibling.Namespace, Addresses);

        var beforeMove = DateTimeOffset.UtcNow;
        first.Dispose();
        await second.WaitUntilServes(_client, Addresses, seconds: 2);
        await second.WaitUntilServes(sibling.Namespace, Addresses, seconds: 1);
        first.Listen();
        await WaitForReadyMembers(H1, 2);
        await WaitForHolder(H1, second, Addresses);
        Assert.Matches("ServiceAddressReleased.*nothing listens", await H1.Ctl.RunChecked("events"));
        Assert.Matches("(?s)h2 .*active.*h1 .*released", await H1.Ctl.RunChecked("whois 10.0.0.80"));
        var earlier = $"whois 10.0.0.80 --at {beforeMove:yyyy-MM-ddTHH:mm:ss.fffZ} --format {{{{.host}}}}";
        Assert.Equal("h1", await H2.Ctl.RunChecked(earlier));
        Assert.Contains(
            "is held by c1 on h2",
            await H2.Ctl.RunChecked($"trace {(await sibling.GetAddresses())[0]} 10.0.0.80"),
            StringComparison.Ordinal
        );

        await H2.Daemon.Kill();
        await H1.WaitForUnreachablePeer(seconds: 20);
        await H1.WaitForCondition("service-address-unchecked");
        await second.WaitUntilServes(_client, Addresses, seconds: 0.5);
        await H2.Daemon.Start();
        await WaitForHolder(H1, second, Addresses);
        Assert.Single((await H2.Ctl.RunChecked("events")).Split('\n'), l => l.Contains("service address 10.0.0.80"));

        await H2.Ctl.RunChecked("endpoint leave c1");
        await first.WaitUntilServes(_client, Addresses, seconds: 2);
        await second.Join("lan --alias web");
        await WaitForReadyMembers(H2, 2);
        await WaitForHolder(H2, first, Addresses);
        Assert.Equal("h1\nh2\nh1", await H1.Ctl.RunChecked("whois 10.0.0.80 --format {{.host}}"));
        await PowerOff(H1); // It has the registry.
        await second.WaitUntilServes(_client, Addresses, seconds: 2);
    }

    [LabFact]
    public async Task Host_that_was_cut_off_yields_even_if_the_daemons_cannot_connect()
    {
        await Start($"{L2} -o {Option} -o policy=closed lan");
        await H1.Ctl.RunChecked("policy allow any lan/web 80/tcp 80/udp");
        // The lower MAC address would win a tie.
        var first = await StartMember(H1, "lan --alias web");
        await first.WaitUntilServes(_client, Addresses);
        var second = await StartStandby(H2, "lan --alias web", ready: 2);
        await WaitForHolder(H2, first, Addresses);

        await SetSplit(H2, isSplit: true);
        await WaitForWarning(H2, "so this host may be cut off");
        Assert.False(await second.Has(Addresses[0]));
        await SetSplit(H2, isSplit: false);
        await WaitForHolder(H2, first, Addresses);

        await SetSplit(H1, isSplit: true);
        await second.WaitUntilServes(_client, Addresses, seconds: 2);
        await H2.WaitForCondition("service-address-contested");
        Assert.True(await first.Has(Addresses[0]));
        await SetBrokenPaths([new(H1, H2, Port: 4053), new(H2, H1, Port: 4053)]);
        await SetSplit(H1, isSplit: false);
        await Eventually.Holds(
            async () => Assert.Empty((await first.Container.GetAddresses()).Intersect(Addresses)),
            2,
            H1
        );
        await second.WaitUntilServes(_client, Addresses, seconds: 1);
        await SetBrokenPaths([]);
        await WaitForHolder(H1, second, Addresses, seconds: 60);

        await H1.Ctl.RunChecked("network update --opt-rm service_address lan");
        await Eventually.Holds(async () => Assert.False(await second.Has(Addresses[0])), 5, H2);
        Assert.DoesNotContain("ipvland_udp", (await second.Container.Namespace.Run("nft", "list tables")).Out);
    }

    [LabFact]
    public async Task NAT_address_opens_only_published_ports_and_waits_for_a_device_that_has_it()
    {
        await Start($"--subnet=10.9.0.0/24 --subnet=fd09::/64 -o parent=eth0 -o nat=on -o {Option} web");
        await _client.Ip("addr add 10.0.0.80/32 dev eth0");
        var first = await StartMember(H1, "web --alias web --publish 80:80 --publish 80:80/udp");
        await WaitForWarning(H1, "responds at it");
        await _client.Ip("addr del 10.0.0.80/32 dev eth0");
        Assert.Equal(ClientAddresses, await first.WaitUntilServes(_client, Addresses));
        var second = await StartStandby(H2, "web --alias web --publish 80:80 --publish 80:80/udp", ready: 2);
        await WaitForHolder(H2, first, Addresses);
        await first.WaitUntilServes(H1.Namespace, Addresses);
        await first.WaitUntilServes(second.Container.Namespace, Addresses);

        using var own = AddressEcho.Open(H1.Namespace.Path, ProtocolType.Tcp);
        own.Bind(new IPEndPoint(IPAddress.IPv6Any, 22));
        own.Listen();
        foreach (var (address, isOpen) in new[] { ("10.0.0.1", true), ("10.0.0.80", false), ("fd00::80", false) })
            Assert.Equal((address, isOpen), (address, await Connects(address, 22)));

        await PowerOff(H1);
        Assert.Equal(ClientAddresses, await second.WaitUntilServes(_client, Addresses, seconds: 2));
        await second.WaitUntilServes(H2.Namespace, Addresses);
        await H2.Ctl.RunChecked("endpoint rm c1");
        await Eventually.Holds(
            async () => Assert.Equal(GetUplink(H2), (await H2.Namespace.Snapshot()).Link("eth0").GlobalAddresses),
            seconds: 5,
            H2
        );
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Router_on_a_VLAN_without_host_addresses_is_a_witness_and_gets_no_ARP_probe()
    {
        string[] addresses = ["10.20.0.80"];
        await StartCluster(new(2));
        await CreateNetwork(
            "--subnet=10.20.0.0/24 --gateway=10.20.0.254 -o parent=eth0.20 -o service_address=10.20.0.80@web lan"
        );
        await WaitForHolder(H2, await StartMember(H1, "lan --alias web"), addresses);
        var member = await StartStandby(H2, "lan --alias web --ip 10.20.0.7", ready: 2);
        await PowerOff(H1);
        await WaitForWarning(H2, "no gateway or other host replies");

        var router = await Segments[0].AddRouter((20, "10.20.0.254/24"));
        await Eventually.Holds(async () => Assert.True(await member.Has(addresses[0])), seconds: 10, H2);

        // Linux learns nothing from an ARP probe, which a router that is starting can take for a conflict.
        Assert.Contains("10.20.0.7 ", (await router.Run("ip", "-4", "neighbour")).Out, StringComparison.Ordinal);
        await member.WaitUntilServes(router, addresses);
    }

    private async Task Start(string network)
    {
        await StartCluster(new(2));
        _client = await AddRouter("10.0.0.254/24", "fd00::fe/64");
        foreach (var host in Hosts)
            await host.Namespace.Ip("route add default via 10.0.0.254", "route add default via fd00::fe");
        await CreateNetwork(network);
    }

    private async Task<bool> Connects(string address, int port)
    {
        using var socket = AddressEcho.Open(_client.Path, ProtocolType.Tcp);
        var connect = socket.ConnectAsync(IPAddress.Parse(address), port);
        await connect.WaitAsync(Machine.ScaleTimeout(0.2)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connect.IsCompletedSuccessfully;
    }
}
