using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Tests networks with no parent or with <c>--internal</c>, which are isolated on a dummy link.</summary>
public class IsolatedTests(OneHost fixture) : OnOneHost(fixture)
{
    [LabTheory]
    [InlineData("--subnet=192.168.10.0/24 isolated1", "192.168.10")]
    [InlineData("--subnet=192.168.11.0/24 --internal isolated2", "192.168.11")]
    [InlineData("--subnet=192.168.12.0/24 --internal -o parent=eth0 isolated4", "192.168.12")]
    public async Task An_isolated_network_connects_its_containers_with_each_other_and_nothing_else(
        string words,
        string prefix
    )
    {
        var id = await Host.Create(words);
        var name = words.Split(' ')[^1];
        await IsDummyOf(id);

        var cid1 = await Host.Run(name);
        var cid2 = await Host.Run(name);

        await cid1.Shows(
            addresses: [$"{prefix}.2/24"],
            routes: [$"{prefix}.0/24 dev eth0 proto kernel scope link src {prefix}.2"]
        );
        await cid2.Pings($"{prefix}.2");
        await cid2.CannotPing("192.168.1.1");
    }

    [LabFact]
    public async Task Network_without_a_subnet_gets_the_first_default_subnet()
    {
        await IsDummyOf(await Host.Create("isolated3"));
        var cid3 = await Host.Run("isolated3");

        await cid3.Shows(
            addresses: ["10.64.0.2/18"],
            routes: ["10.64.0.0/18 dev eth0 proto kernel scope link src 10.64.0.2"]
        );
        var subnet = Assert.Single((await Host.Ctl.Network("isolated3")).Subnets);
        Assert.Equal(("10.64.0.0/18", true), (subnet.Subnet, subnet.Default));
    }

    [LabFact]
    public async Task A_second_network_without_a_subnet_gets_the_next_default_one()
    {
        await Host.Create("isolated3");
        await Host.Create("isolated5");

        var cid = await Host.Run("isolated5");
        await cid.Addresses("10.64.64.2/18");
    }

    [LabFact]
    public async Task Isolated_networks_are_isolated_from_each_other()
    {
        await Host.Create("--subnet=192.168.10.0/24 isolated1");
        await Host.Create("--subnet=192.168.11.0/24 --internal isolated2");
        var cid1 = await Host.Run("isolated1");
        var cid2 = await Host.Run("isolated2");

        await cid1.CannotPing("192.168.11.2");
        await cid2.CannotPing("192.168.10.2");
    }

    [LabFact]
    public async Task Dummy_link_is_deleted_with_its_network()
    {
        var id = await Host.Create("--subnet=192.168.10.0/24 isolated1");
        await IsDummyOf(id);

        await Host.Remove("isolated1");

        await Host.BecomesAsBefore();
    }

    private async Task IsDummyOf(string networkId)
    {
        var dummy = (await Host.Space.Look()).Link($"di-{networkId[..12]}");
        Assert.Equal("dummy", dummy.Kind);
        Assert.True(dummy.IsUp);
        Assert.Equal($"ipvland:{networkId}", dummy.Alias);
    }
}
