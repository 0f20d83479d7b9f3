using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

/// <summary>Service addresses that move by routes, on three hosts of which h3 is in another rack.</summary>
public sealed class RoutedServiceAddressTests : ServiceTestBase
{
    private const string Network =
        "--subnet=10.7.0.0/24 --subnet=fd07::/64 -o parent=eth0 -o address_probe=off "
        + "-o service_address=10.7.0.3:80@role=db,[fd07::3]:80@role=db";

    private const string Join = "web --label role=db";

    private static readonly string[] Addresses = ["10.7.0.3", "fd07::3"];

    [LabFact]
    public Task Address_moves_between_racks_in_a_closed_and_encrypted_L3S_network() =>
        AssertMoves("-o ipvlan_mode=l3s -o encrypted=on -o policy=closed");

    [LabFact]
    [Trait("run", "full")]
    public Task Address_moves_between_racks_in_a_plain_L3_network() => AssertMoves("-o ipvlan_mode=l3");

    [LabFact]
    [Trait("run", "full")]
    public async Task Standby_whose_link_flaps_and_loses_its_IPv6_address_leaves_the_holder_alone()
    {
        await StartCluster(new(3));
        await CreateNetwork($"{Network} -o ipvlan_mode=l3 web");
        await AddRouter("10.0.0.254/24", "fd00::fe/64");
        await H2.Namespace.Ip("route add default via 10.0.0.254");
        var first = await StartMember(H1, Join);
        await WaitForHolder(H2, first, Addresses);
        await StartStandby(H2, Join, ready: 2);

        await H2.Namespace.Ip("link set eth0 down");
        await WaitForReadyMembers(H2, 0);
        await H2.WaitForUnreachablePeer(seconds: 20);
        await H2.Namespace.Ip("link set eth0 up", "route add default via 10.0.0.254");
        await WaitForWarning(H2, "does not reply to this host");
        Assert.DoesNotContain("ServiceAddressTaken", await H2.Ctl.RunChecked("events"), StringComparison.Ordinal);
    }

    /// <summary>No machine except the holder's host replies on the VLAN.</summary>
    [LabTheory]
    [Trait("run", "full")]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Address_moves_on_a_VLAN_without_addresses_if_a_router_or_another_rack_replies(int hosts)
    {
        await StartCluster(new(hosts) { HasTwoRacks = hosts == 3 });
        await CreateNetwork($"{Network.Replace("eth0", "eth0.10", StringComparison.Ordinal)} -o ipvlan_mode=l3 web");
        if (hosts == 2)
        {
            await AddRouter("10.0.0.254/24");
            await H2.Namespace.Ip("route add default via 10.0.0.254");
        }
        else
        {
            await H2.Namespace.Ip("route del default", "route add 10.2.0.0/24 via 10.1.0.254");
        }

        var client = await H2.RunContainer("web");
        var first = await StartMember(H1, Join);
        await first.WaitUntilServes(client.Namespace, Addresses, seconds: 15);
        var second = await StartStandby(H2, Join, ready: 2);
        await WaitForHolder(H2, first, Addresses);

        await PowerOff(H1);

        await second.WaitUntilServes(client.Namespace, Addresses, seconds: 2);
    }

    private async Task AssertMoves(string options)
    {
        await StartCluster(new(3) { HasTwoRacks = true });
        await CreateNetwork($"{Network} {options} web");
        await H1.Ctl.RunChecked("policy allow web/app web/role=db 80/tcp 80/udp");
        var (near, far) = (await H1.RunContainer("web --alias app"), await H3.RunContainer("web --alias app"));
        var first = await StartMember(H3, Join);
        Assert.Equal(await near.GetAddresses(), await first.WaitUntilServes(near.Namespace, Addresses, seconds: 15));
        await first.WaitUntilServes(far.Namespace, Addresses);
        var second = await StartStandby(H2, Join, ready: 2);
        await WaitForHolder(H2, first, Addresses);
        await H1.AssertJoinRefused("web --ip 10.7.0.3", "a service address");
        Assert.Matches(
            "is held by c2 on h3",
            await H1.Ctl.RunChecked($"trace {(await near.GetAddresses())[0]} 10.7.0.3 --port 80")
        );
        if (options.Contains("closed", StringComparison.Ordinal))
        {
            var stranger = await H1.RunContainer("web");
            Assert.Null(await Member.Query(stranger.Namespace, Addresses[0], ProtocolType.Tcp));
        }

        // The client's host keeps the route while it cannot know the holder.
        await H3.Daemon.Kill();
        await H1.Daemon.Restart();
        await H2.WaitForUnreachablePeer(seconds: 20);
        await first.WaitUntilServes(near.Namespace, Addresses, seconds: 0.5);
        await Recover();

        first.Dispose();
        await second.WaitUntilServes(near.Namespace, Addresses, seconds: 2);
        await second.WaitUntilServes(far.Namespace, Addresses, seconds: 2);
        first.Listen();
        var third = await StartStandby(H2, Join, ready: 3);
        await WaitForHolder(H1, second, Addresses);
        await WaitForHolder(H3, second, Addresses);

        // h2 has two members, and either host may be the first standby.
        second.Dispose();
        await WaitForReadyMembers(H3, 2);
        first.Dispose();
        await third.WaitUntilServes(near.Namespace, Addresses, seconds: 3);
        first.Listen();
        await WaitForReadyMembers(H3, 2);
        await WaitForHolder(H3, third, Addresses);

        await PowerOff(H2);
        await first.WaitUntilServes(near.Namespace, Addresses, seconds: 2);
        await first.WaitUntilServes(far.Namespace, Addresses, seconds: 1);
    }
}
