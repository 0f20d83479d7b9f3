using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>
/// Tests "Ipvlan 802.1q Trunk L2 Mode Example Usage" from Docker's ipvlan documentation, where sub-interfaces are
/// created on demand.
/// </summary>
public class VlanTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string Vlan20 = "--subnet=192.168.20.0/24 --gateway=192.168.20.1 -o parent=eth0.20 ipvlan20";
    private const string Vlan30 =
        "--subnet=192.168.30.0/24 --gateway=192.168.30.1 -o parent=eth0.30 -o ipvlan_mode=l2 ipvlan30";

    [LabFact]
    public async Task Sub_interface_is_created_brought_up_and_deleted_with_its_network()
    {
        var id = await Host.CreateNetwork(Vlan20);
        var link = (await Host.Namespace.Snapshot()).Link("eth0.20");
        Assert.Equal(("vlan", 20, "ipvland:vlan"), (link.Kind, link.Vlan, link.Alias));
        Assert.True(link.IsUp);
        Assert.Equal(("eth0.20", "vlan", true), ToTuple((await Host.Ctl.Network("ipvlan20")).Parent));

        await Host.RemoveNetwork("ipvlan20");

        await Host.WaitForBaseline();
    }

    [LabFact]
    public async Task Containers_of_one_VLAN_ping_each_other_and_their_gateway()
    {
        await Host.CreateNetwork(Vlan30);
        var test3 = await Host.RunContainer("ipvlan30");
        var test4 = await Host.RunContainer("ipvlan30");

        await test3.AssertConfiguration(
            addresses: ["192.168.30.2/24"],
            routes:
            [
                "default via 192.168.30.1 dev eth0",
                "192.168.30.0/24 dev eth0 proto kernel scope link src 192.168.30.2",
            ]
        );
        await test4.AssertCanPing("192.168.30.2", "192.168.30.1");
        await test3.AssertCanPing("192.168.30.3");
    }

    [LabFact]
    public async Task Different_VLANs_reach_each_other_only_through_a_router()
    {
        await Host.CreateNetwork(Vlan20);
        await Host.CreateNetwork(Vlan30);
        var test1 = await Host.RunContainer("ipvlan20");
        await Host.RunContainer("ipvlan30");

        await test1.AssertCanPing("192.168.20.1");
        await test1.AssertCannotPing("192.168.30.2");

        await Router.SetSysctl("ipv4/ip_forward", "1");
        try
        {
            await test1.AssertCanPing("192.168.30.2");
        }
        finally
        {
            await Router.SetSysctl("ipv4/ip_forward", "0");
        }
    }

    [LabFact]
    public async Task Shared_sub_interface_is_deleted_with_its_last_network()
    {
        await Host.CreateNetwork(Vlan20);
        await Host.CreateNetwork("--subnet=192.168.21.0/24 -o parent=eth0.20 ipvlan21");

        await Host.RemoveNetwork("ipvlan20");
        Assert.True((await Host.Namespace.Snapshot()).Link("eth0.20").IsUp);
        var container = await Host.RunContainer("ipvlan21");
        await container.AssertAddresses("192.168.21.2/24");

        await Host.RemoveContainer(container);
        await Host.RemoveNetwork("ipvlan21");
        await Host.WaitForBaseline();
    }

    [LabFact]
    public async Task Two_subnets_on_one_VLAN_have_a_gateway_each()
    {
        await Host.CreateNetwork(
            "--subnet=192.168.114.0/24 --subnet=192.168.116.0/24 --gateway=192.168.114.254 "
                + "--gateway=192.168.116.254 -o parent=eth0.114 -o ipvlan_mode=l2 ipvlan114"
        );
        var ten = await Host.RunContainer("ipvlan114 --ip=192.168.114.10");
        var eleven = await Host.RunContainer("ipvlan114 --ip=192.168.114.11");
        var other = await Host.RunContainer("ipvlan114 --ip=192.168.116.10");

        await ten.AssertConfiguration(
            addresses: ["192.168.114.10/24"],
            routes:
            [
                "default via 192.168.114.254 dev eth0",
                "192.168.114.0/24 dev eth0 proto kernel scope link src 192.168.114.10",
            ]
        );
        await other.AssertConfiguration(
            addresses: ["192.168.116.10/24"],
            routes:
            [
                "default via 192.168.116.254 dev eth0",
                "192.168.116.0/24 dev eth0 proto kernel scope link src 192.168.116.10",
            ]
        );
        await eleven.AssertCanPing("192.168.114.10", "192.168.114.254");
        await other.AssertCanPing("192.168.116.254");
        await other.AssertCannotPing("192.168.114.10");
    }

    [LabFact]
    public async Task First_address_is_allocated_when_it_is_not_the_gateway()
    {
        await Host.CreateNetwork("--subnet=192.168.114.0/24 --gateway=192.168.114.254 -o parent=eth0.114 ipvlan114");
        var container = await Host.RunContainer("ipvlan114");

        await container.AssertAddresses("192.168.114.1/24");
    }

    [LabTheory]
    [InlineData(
        "--subnet=172.16.80.0/24 --gateway=172.16.80.1 -o parent=eth0.10 netops10",
        "172.16.80.2/24",
        "172.16.80.0/24",
        "172.16.80.1"
    )]
    [InlineData(
        "--subnet=172.16.50.0/22 --gateway=172.16.50.1 -o parent=eth0.20 netops20",
        "172.16.48.1/22",
        "172.16.48.0/22",
        "172.16.50.1"
    )]
    [InlineData(
        "--subnet=10.1.100.0/16 --gateway=10.1.100.1 -o parent=eth0.30 netops30",
        "10.1.0.1/16",
        "10.1.0.0/16",
        "10.1.100.1"
    )]
    public async Task Containers_reach_their_gateway_in_each_VLAN_example_of_the_Docker_docs(
        string arguments,
        string address,
        string subnet,
        string gateway
    )
    {
        await Host.CreateNetwork(arguments);
        var container = await Host.RunContainer(arguments.Split(' ')[^1]);

        await container.AssertConfiguration(
            addresses: [address],
            routes:
            [
                $"default via {gateway} dev eth0",
                $"{subnet} dev eth0 proto kernel scope link src {address.Split('/')[0]}",
            ]
        );
        await container.AssertCanPing(gateway);
    }

    private static (string Link, string Kind, bool Created) ToTuple(IpvlanActors.Api.ParentDetail parent) =>
        (parent.Link, parent.Kind, parent.Created);
}
