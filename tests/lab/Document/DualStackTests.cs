using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Tests "Dual Stack IPv4 IPv6 Ipvlan L2 Mode" and "... L3 Mode" from Docker's ipvlan documentation.</summary>
public class DualStackTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string V6Only =
        "--subnet=2001:db8:abc2::/64 --gateway=2001:db8:abc2::22 -o parent=eth0.139 v6ipvlan139";

    private const string DualL2 =
        "--subnet=192.168.140.0/24 --subnet=192.168.142.0/24 --gateway=192.168.140.1 --gateway=192.168.142.1 "
        + "--subnet=2001:db8:abc9::/64 --gateway=2001:db8:abc9::22 -o parent=eth0.140 -o ipvlan_mode=l2 ipvlan140";

    private const string DualL3 =
        "--subnet=192.168.110.0/24 --subnet=192.168.112.0/24 --subnet=2001:db8:abc6::/64 -o parent=eth0 -o "
        + "ipvlan_mode=l3 ipnet110";

    [LabFact]
    public async Task An_IPv6_network_gets_a_default_IPv4_subnet_too()
    {
        await Host.CreateNetwork(V6Only);
        var first = await Host.RunContainer("v6ipvlan139");
        var second = await Host.RunContainer("v6ipvlan139");

        await first.AssertConfiguration(
            addresses: ["10.64.0.2/18", "2001:db8:abc2::1/64"],
            routes:
            [
                "default via 10.64.0.1 dev eth0",
                "10.64.0.0/18 dev eth0 proto kernel scope link src 10.64.0.2",
                "default via 2001:db8:abc2::22 dev eth0 metric 1024",
                "2001:db8:abc2::/64 dev eth0 proto kernel metric 256",
            ]
        );
        await second.AssertAddresses("10.64.0.3/18", "2001:db8:abc2::2/64");
        await second.AssertCanPing("2001:db8:abc2::1", "2001:db8:abc2::22");
        Assert.Equal("0", await first.Namespace.Sysctl("ipv6/conf/eth0/disable_ipv6"));
    }

    [LabFact]
    public async Task IPv6_network_with_IPv4_disabled_assigns_only_IPv6()
    {
        await Host.CreateNetwork($"--ipv4=false {V6Only}");
        var first = await Host.RunContainer("v6ipvlan139");

        await first.AssertConfiguration(
            addresses: ["2001:db8:abc2::1/64"],
            routes:
            [
                "default via 2001:db8:abc2::22 dev eth0 metric 1024",
                "2001:db8:abc2::/64 dev eth0 proto kernel metric 256",
            ]
        );
    }

    [LabFact]
    public async Task IPv6_gateway_defaults_to_the_first_address()
    {
        await Host.CreateNetwork("--ipv4=false --subnet=2001:db8:abc2::/64 -o parent=eth0.139 v6ipvlan139");
        var first = await Host.RunContainer("v6ipvlan139");

        await first.AssertConfiguration(
            addresses: ["2001:db8:abc2::2/64"],
            routes:
            [
                "default via 2001:db8:abc2::1 dev eth0 metric 1024",
                "2001:db8:abc2::/64 dev eth0 proto kernel metric 256",
            ]
        );
    }

    [LabFact]
    public async Task Static_IPv6_address_is_reusable_immediately_after_its_endpoint_is_removed()
    {
        await Host.CreateNetwork(V6Only);
        for (var round = 0; round < 3; round++)
        {
            var container = await Host.RunContainer("v6ipvlan139 --ip6=2001:db8:abc2::51");
            Assert.Contains("2001:db8:abc2::51/64", (await container.Snapshot()).Link("eth0").GlobalAddresses);
            await Host.RemoveContainer(container);
        }
    }

    [LabFact]
    public async Task VLAN_network_supports_two_IPv4_subnets_and_one_IPv6_subnet()
    {
        await Host.CreateNetwork(DualL2);
        var first = await Host.RunContainer("ipvlan140");
        var second = await Host.RunContainer("ipvlan140 --ip=192.168.140.10");
        var other = await Host.RunContainer("ipvlan140 --ip=192.168.142.10");

        await first.AssertConfiguration(
            addresses: ["192.168.140.2/24", "2001:db8:abc9::1/64"],
            routes:
            [
                "default via 192.168.140.1 dev eth0",
                "192.168.140.0/24 dev eth0 proto kernel scope link src 192.168.140.2",
                "default via 2001:db8:abc9::22 dev eth0 metric 1024",
                "2001:db8:abc9::/64 dev eth0 proto kernel metric 256",
            ]
        );
        await second.AssertAddresses("192.168.140.10/24", "2001:db8:abc9::2/64");
        await second.AssertCanPing("192.168.140.2", "192.168.140.1", "2001:db8:abc9::1", "2001:db8:abc9::22");
        Assert.Contains("default via 192.168.142.1 dev eth0", (await other.Snapshot()).RouteTexts);
        await other.AssertCannotPing("192.168.140.2");
        await other.AssertCanPing("2001:db8:abc9::1");
    }

    [LabFact]
    public async Task L3_container_gets_a_default_device_route_for_each_family()
    {
        await Host.CreateNetwork(DualL3);
        var first = await Host.RunContainer("ipnet110");

        await first.AssertConfiguration(
            addresses: ["192.168.110.2/24", "2001:db8:abc6::2/64"],
            routes:
            [
                "default dev eth0 scope link",
                "192.168.110.0/24 dev eth0 proto kernel scope link src 192.168.110.2",
                "default dev eth0 metric 1024",
                "2001:db8:abc6::/64 dev eth0 proto kernel metric 256",
            ],
            mode: "l3"
        );
    }

    [LabFact]
    public async Task L3_addresses_can_be_requested_with_ip_ip6_or_both()
    {
        await Host.CreateNetwork(DualL3);
        var first = await Host.RunContainer("ipnet110");
        var second = await Host.RunContainer("ipnet110 --ip6=2001:db8:abc6::10");
        var third = await Host.RunContainer("ipnet110 --ip=192.168.112.50");
        var conflicting = await Host.NewContainer();

        await second.AssertAddresses("192.168.110.3/24", "2001:db8:abc6::10/64");
        await third.AssertAddresses("192.168.112.50/24", "2001:db8:abc6::3/64");

        // Docker's example gives the fourth container the address of the third, so the third must be removed first.
        var refused = await Host.Ctl.Run(
            LabHost.JoinCommand(conflicting, "ipnet110 --ip6=2001:db8:abc6::50 --ip=192.168.112.50")
        );
        Assert.Equal(Support.Ctl.Refused, refused.ExitCode);
        Assert.Contains("192.168.112.50", refused.Err, StringComparison.Ordinal);
        await Host.RemoveContainer(third);
        var fourth = await Host.Join(conflicting, "ipnet110 --ip6=2001:db8:abc6::50 --ip=192.168.112.50");

        await fourth.AssertAddresses("192.168.112.50/24", "2001:db8:abc6::50/64");
        await fourth.AssertCanPing("192.168.110.2", "2001:db8:abc6::2", "192.168.110.3", "2001:db8:abc6::10");
        await first.AssertCanPing("192.168.112.50", "2001:db8:abc6::50");
    }
}
