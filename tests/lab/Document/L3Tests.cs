using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>
/// Tests "IPVlan L3 Mode Example" from Docker's ipvlan documentation: two connected subnets with no parent.
/// </summary>
public class L3Tests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string Ipnet210 = "--subnet=192.168.214.0/24 --subnet=10.1.214.0/24 -o ipvlan_mode=l3 ipnet210";

    [LabFact]
    public async Task Containers_of_different_subnets_ping_each_other()
    {
        await Host.CreateNetwork(Ipnet210);
        var ten = await Host.RunContainer("ipnet210 --ip=192.168.214.10");
        var otherTen = await Host.RunContainer("ipnet210 --ip=10.1.214.10");
        var nine = await Host.RunContainer("ipnet210 --ip=192.168.214.9");
        var otherNine = await Host.RunContainer("ipnet210 --ip=10.1.214.9");

        await ten.AssertAddresses("192.168.214.10/24");
        await otherTen.AssertAddresses("10.1.214.10/24");
        await nine.AssertCanPing("10.1.214.10");
        await otherNine.AssertCanPing("192.168.214.10");
    }

    /// <summary>The routes between the subnets of an isolated L3 network must not provide external access.</summary>
    [LabFact]
    public async Task Network_without_a_parent_has_no_external_connectivity()
    {
        await Host.CreateNetwork(Ipnet210);
        var container = await Host.RunContainer("ipnet210 --ip=192.168.214.10");
        await Host.RunContainer("ipnet210 --ip=10.1.214.10");

        await container.AssertCanPing("10.1.214.10");
        // Without a return route, the router's reply would be lost even if the network were not isolated.
        await Router.Ip("route add 192.168.214.0/24 via 192.168.1.250");
        try
        {
            await container.AssertCannotPing("192.168.1.1", "192.168.1.250");
        }
        finally
        {
            await Router.Ip("route del 192.168.214.0/24");
        }

        Assert.Equal("l3", (await container.Snapshot()).Link("eth0").Mode);
        Assert.Contains("NOARP", (await container.Snapshot()).Link("eth0").Flags);
    }

    [LabFact]
    public async Task L3_uses_a_default_device_route_and_reserves_the_first_address()
    {
        await Host.CreateNetwork("--subnet=192.168.120.0/24 -o parent=eth0 -o ipvlan_mode=l3 ipnet120");
        var container = await Host.RunContainer("ipnet120");

        await container.AssertConfiguration(
            addresses: ["192.168.120.2/24"],
            routes:
            [
                "default dev eth0 scope link",
                "192.168.120.0/24 dev eth0 proto kernel scope link src 192.168.120.2",
            ],
            mode: "l3"
        );
    }

    [LabFact]
    public async Task L3_default_route_ignores_the_configured_gateway()
    {
        await Host.CreateNetwork(
            "--subnet=192.168.120.0/24 --gateway=192.168.120.254 -o parent=eth0 -o ipvlan_mode=l3 ipnet120"
        );
        var container = await Host.RunContainer("ipnet120");

        await container.AssertConfiguration(
            addresses: ["192.168.120.1/24"],
            routes:
            [
                "default dev eth0 scope link",
                "192.168.120.0/24 dev eth0 proto kernel scope link src 192.168.120.1",
            ],
            mode: "l3"
        );
    }

    [LabFact]
    public async Task Different_networks_on_one_parent_ping_each_other()
    {
        await Host.CreateNetwork("--subnet=192.168.121.0/24 -o parent=eth0 -o ipvlan_mode=l3 ipnet121");
        await Host.CreateNetwork("--subnet=192.168.122.0/24 -o parent=eth0 -o ipvlan_mode=l3 ipnet122");
        var container = await Host.RunContainer("ipnet121");
        await Host.RunContainer("ipnet122");

        await container.AssertCanPing("192.168.122.2");
    }

    /// <summary>
    /// Inbound traffic needs a route on the remote machine, a topic that Docker's documentation leaves open.
    /// </summary>
    [LabFact]
    public async Task A_machine_outside_with_a_route_to_the_host_reaches_a_container()
    {
        await Host.CreateNetwork("--subnet=192.168.120.0/24 -o parent=eth0 -o ipvlan_mode=l3 ipnet120");
        var container = await Host.RunContainer("ipnet120");
        await Router.Ip("route add 192.168.120.0/24 via 192.168.1.250");
        try
        {
            Assert.True(await Router.CanReach("192.168.120.2"));
            await container.AssertCanPing("192.168.1.1");
        }
        finally
        {
            await Router.Ip("route del 192.168.120.0/24");
        }
    }
}
