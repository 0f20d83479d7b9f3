using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Tests networks with no parent or with <c>--internal</c>, which are isolated on a dummy link.</summary>
public class IsolatedTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabTheory]
    [InlineData("--subnet=192.168.10.0/24 isolated1", "192.168.10")]
    [InlineData("--subnet=192.168.11.0/24 --internal isolated2", "192.168.11")]
    [InlineData("--subnet=192.168.12.0/24 --internal -o parent=eth0 isolated4", "192.168.12")]
    public async Task An_isolated_network_connects_its_containers_with_each_other_and_nothing_else(
        string arguments,
        string prefix
    )
    {
        var id = await Host.CreateNetwork(arguments);
        var name = arguments.Split(' ')[^1];
        await AssertDummyParentExists(id);

        var cid1 = await Host.RunContainer(name);
        var cid2 = await Host.RunContainer(name);

        await cid1.AssertConfiguration(
            addresses: [$"{prefix}.2/24"],
            routes: [$"{prefix}.0/24 dev eth0 proto kernel scope link src {prefix}.2"]
        );
        await cid2.AssertCanPing($"{prefix}.2");
        await cid2.AssertCannotPing("192.168.1.1");
    }

    [LabFact]
    public async Task Network_without_a_subnet_gets_the_first_default_subnet()
    {
        await AssertDummyParentExists(await Host.CreateNetwork("isolated3"));
        var cid3 = await Host.RunContainer("isolated3");

        await cid3.AssertConfiguration(
            addresses: ["10.64.0.2/18"],
            routes: ["10.64.0.0/18 dev eth0 proto kernel scope link src 10.64.0.2"]
        );
        var subnet = Assert.Single((await Host.Ctl.Network("isolated3")).Subnets);
        Assert.Equal(("10.64.0.0/18", true), (subnet.Subnet, subnet.Default));
    }

    [LabFact]
    public async Task A_second_network_without_a_subnet_gets_the_next_default_one()
    {
        await Host.CreateNetwork("isolated3");
        await Host.CreateNetwork("isolated5");

        var cid = await Host.RunContainer("isolated5");
        await cid.AssertAddresses("10.64.64.2/18");
    }

    [LabFact]
    public async Task Isolated_networks_are_isolated_from_each_other()
    {
        await Host.CreateNetwork("--subnet=192.168.10.0/24 isolated1");
        await Host.CreateNetwork("--subnet=192.168.11.0/24 --internal isolated2");
        var cid1 = await Host.RunContainer("isolated1");
        var cid2 = await Host.RunContainer("isolated2");

        await cid1.AssertCannotPing("192.168.11.2");
        await cid2.AssertCannotPing("192.168.10.2");
    }

    [LabFact]
    public async Task Dummy_link_is_deleted_with_its_network()
    {
        var id = await Host.CreateNetwork("--subnet=192.168.10.0/24 isolated1");
        await AssertDummyParentExists(id);

        await Host.RemoveNetwork("isolated1");

        await Host.WaitForBaseline();
    }

    private async Task AssertDummyParentExists(string networkId)
    {
        var dummy = (await Host.Namespace.Snapshot()).Link($"di-{networkId[..12]}");
        Assert.Equal("dummy", dummy.Kind);
        Assert.True(dummy.IsUp);
        Assert.Equal($"ipvland:{networkId}", dummy.Alias);
    }
}
