using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Tests "Ipvlan L2 Mode Example Usage" from Docker's ipvlan documentation, with eth0 as the parent.</summary>
public class L2Tests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task L2_container_gets_an_address_in_the_LAN_subnet_and_reaches_the_gateway()
    {
        await Host.CreateNetwork(
            "--subnet=192.168.1.0/24 --gateway=192.168.1.1 -o ipvlan_mode=l2 -o parent=eth0 db_net"
        );
        var container = await Host.RunContainer("db_net");

        await container.AssertConfiguration(
            addresses: ["192.168.1.2/24"],
            routes:
            [
                "default via 192.168.1.1 dev eth0",
                "192.168.1.0/24 dev eth0 proto kernel scope link src 192.168.1.2",
            ]
        );
        await container.AssertCanPing("192.168.1.1");
    }

    [LabFact]
    public async Task Create_and_doctor_name_a_subnet_or_gateway_that_does_not_fit_the_LAN()
    {
        await Host.Namespace.Ip("route add default via 192.168.1.254 dev eth0");
        try
        {
            await Check("--subnet=198.51.100.0/24", "'--subnet 192.168.1.0/24 --gateway 192.168.1.254'");
            await Check("--subnet=192.168.1.0/24 --gateway=192.168.1.77", "'--gateway 192.168.1.254'");
            await Check("--subnet=192.168.1.0/24 --gateway=192.168.1.250", "'--gateway 192.168.1.254'");
            await Check("--subnet=192.168.1.0/24 --gateway=192.168.1.254", null);
            await Check("--subnet=192.168.1.0/24 --gateway=192.168.1.1", null); // a second router, which answers
            await Check("--subnet=198.51.100.0/24", null, parent: "eth0.99");
        }
        finally
        {
            await Host.Namespace.Ip("route del default via 192.168.1.254");
        }

        async Task Check(string options, string? fix, string parent = "eth0")
        {
            var created = (await Host.Ctl.Run($"network create {options} -o parent={parent} lan")).EnsureSuccess();
            var findings = (await Host.Ctl.Doctor()).Findings.Where(f => f.Check == "gateway");
            await Host.Ctl.RunChecked("network rm lan");
            Assert.All([created.Err, string.Concat(findings.Select(f => f.Advice))], text =>
                Assert.Matches(fix is null ? "^$" : Regex.Escape(fix), text)
            );
        }
    }

    [LabFact]
    public async Task The_host_itself_is_not_reachable_from_its_containers()
    {
        await Host.CreateNetwork("--subnet=192.168.1.0/24 --gateway=192.168.1.1 -o parent=eth0 db_net");
        var container = await Host.RunContainer("db_net");

        await container.AssertCanPing("192.168.1.1");
        await container.AssertCannotPing("192.168.1.250");
    }

    [LabFact]
    public async Task Mode_defaults_to_L2_and_gateway_to_the_first_usable_address()
    {
        await Host.CreateNetwork("--subnet=192.168.1.0/24 -o parent=eth0 db_net_ipv");
        var ipv1 = await Host.RunContainer("db_net_ipv");
        var ipv2 = await Host.RunContainer("db_net_ipv");

        await ipv1.AssertConfiguration(
            addresses: ["192.168.1.2/24"],
            routes:
            [
                "default via 192.168.1.1 dev eth0",
                "192.168.1.0/24 dev eth0 proto kernel scope link src 192.168.1.2",
            ]
        );
        await ipv2.AssertAddresses("192.168.1.3/24");
        await ipv2.AssertCanPing("192.168.1.2", "192.168.1.1");
        var network = await Host.Ctl.Network("db_net_ipv");
        Assert.Equal(("l2", "192.168.1.1"), (network.Mode, network.Subnets[0].Gateway));
    }

    [LabFact]
    public async Task IPv4_only_endpoint_has_a_broadcast_address_and_IPv6_disabled()
    {
        await Host.CreateNetwork("--subnet=192.168.1.0/24 -o parent=eth0 db_net");
        var container = await Host.RunContainer("db_net");

        var eth0 = (await container.Snapshot()).Link("eth0");
        Assert.Equal("192.168.1.255", Assert.Single(eth0.Addresses).Broadcast);
        Assert.Equal("1", await container.Namespace.Sysctl("ipv6/conf/eth0/disable_ipv6"));
    }

    [LabFact]
    public async Task Gateway_none_allocates_the_first_address_and_adds_no_default_route()
    {
        // Use another subnet, because the LAN's router has 192.168.1.1.
        await Host.CreateNetwork("--subnet=192.168.77.0/24 -o gateway=none -o parent=eth0 db_net");
        var container = await Host.RunContainer("db_net");

        await container.AssertConfiguration(
            addresses: ["192.168.77.1/24"],
            routes: ["192.168.77.0/24 dev eth0 proto kernel scope link src 192.168.77.1"]
        );
    }

    [LabFact]
    public async Task Containers_inherit_the_network_MTU()
    {
        await Host.CreateNetwork("--subnet=192.168.1.0/24 -o mtu=1400 -o parent=eth0 db_net");
        var container = await Host.RunContainer("db_net");

        await container.AssertConfiguration(
            addresses: ["192.168.1.2/24"],
            routes:
            [
                "default via 192.168.1.1 dev eth0",
                "192.168.1.0/24 dev eth0 proto kernel scope link src 192.168.1.2",
            ],
            mtu: 1400
        );
    }

    [LabFact]
    public async Task Ifname_option_sets_the_interface_name_in_the_container()
    {
        await Host.CreateNetwork("--subnet=192.168.1.0/24 -o parent=eth0 db_net");
        var container = await Host.RunContainer("db_net --ifname net7");

        Assert.Equal(["lo", "net7"], (await container.Snapshot()).Links.Select(l => l.Name).Order());
        await container.AssertCanPing("192.168.1.1");
    }

    [LabFact]
    public async Task Private_containers_reach_the_outside_but_not_each_other()
    {
        await Host.CreateNetwork("--subnet=192.168.1.0/24 -o ipvlan_flag=private -o parent=eth0 db_net");
        var first = await Host.RunContainer("db_net");
        var second = await Host.RunContainer("db_net");

        Assert.Equal("private", (await first.Snapshot()).Link("eth0").Isolation);
        await second.AssertCanPing("192.168.1.1");
        await second.AssertCannotPing("192.168.1.2");
        Assert.NotEqual(first.Id, second.Id);
    }
}
