using IpvlanActors.Tests.Lab.Dhcp;
using IpvlanActors.Tests.Lab.Slaac;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

/// <summary>Service addresses together with the other options of a network.</summary>
[Trait("run", "full")]
public sealed class CombinedServiceAddressTests : ServiceTestBase
{
    private const string Option = "-o parent=eth0 -o service_address=192.168.1.80:80@web,[fd09::80]:80@web";
    private const string Join = "lan --alias web";

    private const string Lan =
        "--subnet=192.168.1.0/24 --ip-range=192.168.1.128/26 --subnet=fd09::/64 --ip-range=fd09::1:0/112";

    private static readonly string[] Addresses = ["192.168.1.80", "fd09::80"];

    [LabFact]
    public async Task Address_moves_in_a_network_with_DHCP_and_SLAAC()
    {
        await StartCluster(new(2) { Subnet = "192.168.1" });
        var router = await AddRouter("192.168.1.254/24");
        await using var server = new DhcpLan(router);
        await server.StartDnsmasq();
        using var advertiser = await router.StartAdvertising(H1, H2);
        await CreateNetwork($"{Option} -o addresses=dhcp -o addresses6=slaac -o host_access=true lan");
        await AssertMoves(Join, router);
        Assert.DoesNotContain("ih-", await H1.Ctl.RunChecked("status"), StringComparison.Ordinal);
    }

    [LabFact]
    public async Task Holder_serves_UDP_when_its_SLAAC_address_is_recorded_after_the_move()
    {
        await StartCluster(new(2) { Subnet = "192.168.1" });
        var router = await AddRouter("192.168.1.254/24");
        await using var server = new DhcpLan(router);
        await server.StartDnsmasq();
        await CreateNetwork($"{Option} -o addresses=dhcp -o addresses6=slaac lan");
        var member = await StartMember(H1, Join);
        await member.Container.Namespace.Ip("address add fd77::1/64 dev eth0 nodad");
        await WaitForHolder(H1, member, Addresses);

        using var advertiser = await router.StartAdvertising(H1, H2);

        await member.WaitUntilServes(router, Addresses);
    }

    [LabFact]
    public async Task Address_moves_in_a_network_with_full_NAT()
    {
        var router = await StartOnLan();
        foreach (var host in Hosts)
            await host.Namespace.SetSysctl("ipv6/conf/all/forwarding", "1");
        await CreateNetwork($"{Option} --subnet=10.9.0.0/24 --subnet=fd0a::/64 -o nat=full lan");
        await AssertMoves($"{Join} --publish 80:80 --publish 80:80/udp", router, H1.Namespace, H2.Namespace);
    }

    [LabFact]
    public async Task Hosts_reach_the_address_of_an_L2_network_with_host_access()
    {
        await StartOnLan();
        await CreateNetwork($"{Option} {Lan} -o host_access=true lan");
        await AssertMoves(Join, H1.Namespace, H2.Namespace);
    }

    [LabFact]
    public async Task Hosts_reach_the_address_of_an_L3_network_with_host_access()
    {
        await StartCluster(new(2));
        await AddRouter("10.0.0.254/24");
        await H1.Namespace.Ip("route add default via 10.0.0.254");
        await CreateNetwork(
            $"{Option} --subnet=192.168.1.0/24 --subnet=fd09::/64 -o ipvlan_mode=l3 -o host_access=true lan"
        );
        await AssertMoves(Join, H1.Namespace, H2.Namespace);
    }

    [LabFact]
    public async Task Holder_that_loses_its_own_IPv6_address_hands_over_in_that_family()
    {
        var router = await StartOnLan();
        await CreateNetwork($"{Option} {Lan} lan");
        var first = await StartMember(H1, Join);
        await first.WaitUntilServes(router, Addresses);
        var second = await StartStandby(H2, Join, ready: 2);

        var own = (await first.Container.GetAddresses()).Single(a =>
            a.StartsWith("fd09::1:", StringComparison.Ordinal)
        );
        await first.Container.Namespace.Ip($"address del {own}/64 dev eth0");
        await second.WaitUntilServes(router, Addresses[1..], seconds: 2);
        await first.WaitUntilServes(router, Addresses[..1]);
    }

    [LabFact]
    public async Task Holder_is_repaired_after_a_flush_and_reported_if_its_server_has_the_wrong_address_or_family()
    {
        var router = await StartOnLan();
        await CreateNetwork($"{Option} {Lan} lan");
        var first = await StartMember(H1, Join);
        await first.WaitUntilServes(router, Addresses);
        await WaitForHolder(H1, first, Addresses);
        (await first.Container.Namespace.Run("nft", "flush ruleset")).EnsureSuccess();
        await first.WaitUntilServes(router, Addresses, seconds: 1);

        var own = (await first.Container.GetAddresses()).First(a => a.Contains('.') && a != Addresses[0]);
        first.Dispose();
        first.Listen(own);
        await WaitForWarning(H1, $"c1 holds it, but its TCP server listens only on {own}");
        await WaitForWarning(H1, "nothing listens on its port 80 for IPv6");

        first.Dispose();
        first.Listen(isV6Only: true);
        var second = await StartMember(H2, Join);
        await second.WaitUntilServes(router, Addresses[..1]);
    }

    /// <summary>Starts two hosts in the subnets of the service addresses, and returns their router.</summary>
    private async Task<Netns> StartOnLan()
    {
        await StartCluster(new(2) { Subnet = "192.168.1" });
        var router = await AddRouter("192.168.1.254/24", "fd09::fe/64");
        foreach (var (index, host) in Hosts.Index())
        {
            await host.Namespace.Ip(
                $"address add fd09::{index + 1}/64 dev eth0 nodad",
                "route add default via 192.168.1.254",
                "route add default via fd09::fe"
            );
        }

        return router;
    }

    private async Task AssertMoves(string arguments, params Netns[] clients)
    {
        var first = await StartMember(H1, arguments);
        foreach (var client in clients)
            await first.WaitUntilServes(client, Addresses, seconds: 15);
        var second = await StartStandby(H2, arguments, ready: 2);
        await WaitForHolder(H2, first, Addresses);

        first.Dispose();
        foreach (var client in clients)
            await second.WaitUntilServes(client, Addresses, seconds: 2);
        first.Listen();
        await WaitForReadyMembers(H1, 2);
        await WaitForHolder(H1, second, Addresses);

        await PowerOff(H2);
        await first.WaitUntilServes(clients[0], Addresses, seconds: 2);
    }
}
