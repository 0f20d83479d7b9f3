using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public sealed class FirstBlockTests : DockerPluginTestBase
{
    private const string Subnet = "10.1.0.0/16";
    private static readonly (string, string) Parent = ("parent", "eth0");
    private static readonly (string, string) Routed = ("ipvlan_mode", "l3");

    [Fact]
    public async Task Routed_Docker_network_has_a_block_before_its_first_container()
    {
        await AddHost();

        var pool = await CreateNetwork('a', Subnet, Parent, Routed);

        await Eventually.True(() => !Assert.Single(Node.View.Networks).Value.Blocks.IsEmpty, "the host has a block");
        await StartContainer(pool, 'a', 'b', "10.1.0.2/16");
        Assert.Single(Assert.Single((await Node.Catalogue()).Networks).Value.Blocks);
    }

    [Fact]
    public async Task Network_can_be_removed_while_its_first_block_is_being_claimed()
    {
        await AddHost();

        foreach (var id in "abcdef")
        {
            await CreateNetwork(id, Subnet, Parent, Routed);
            await CallOk("NetworkDriver.DeleteNetwork", IdRequest(id));
            Assert.Empty((await Node.Catalogue()).Networks);
        }
    }

    [Theory]
    [InlineData("l3", "26", false, 1)]
    [InlineData("l3", "26", true, 0)]
    [InlineData("l2", "26", false, 0)]
    [InlineData("l3", "32", false, 0)]
    [InlineData("l3", "17", false, 0)]
    public async Task Binding_claims_no_block_for_a_mirror_for_L2_or_if_blocks_are_tiny_or_scarce(
        string mode,
        string blockSize,
        bool isMirroring,
        int expected
    )
    {
        await AddHost();
        Docker = new(Machine, Node, isMirroring: isMirroring);
        var web = await Node.Create("web", Subnet, Parent, ("ipvlan_mode", mode), ("block_size", blockSize));
        await Node.WaitUntilConsistent();
        await CallOk("IpamDriver.RequestPool", Pool(Subnet, "web"));

        await CallOk("NetworkDriver.CreateNetwork", Network('a', Subnet, "ipvland", ("network", "web")));

        // A dry run is answered only after the claim.
        var update = new PrepareUpdateRequest(web, Node.View.Networks[web].Spec!, IsDryRun: true);
        await Node.Networks.Ask<object>(new Surrender(web) { Update = update });
        Assert.Equal(expected, (await Node.Catalogue()).Networks[web].Blocks.Count);
    }

    [Fact]
    public async Task L2_network_is_probed_before_its_first_container_which_skips_a_device_without_waiting()
    {
        Machine.Kernel.SetProbeResponse("10.1.0.2", "02:00:00:00:00:0a");

        var pool = await CreateNetwork('a', Subnet, Parent);

        await Eventually.True(() => Machine.Kernel.AddressProbes.Count == 2, "the device and a proxy are probed");
        Assert.True(Assert.Single(Node.View.Networks).Value.Blocks.IsEmpty);
        await StartContainer(pool, 'a', 'b', "10.1.0.3/16");
        Assert.Single(Machine.Kernel.AddressProbes, probe => probe.Contains(Ip.Parse("10.1.0.3")));
    }

    [Fact]
    public async Task Host_without_a_block_probes_the_lowest_block_that_no_other_host_owns()
    {
        var other = await AddHost();
        var web = await Node.Create("web", Subnet, Parent);
        var claim = new ClaimBlockRequest(other, web, Prefix.Parse(Subnet), null, 0);
        Assert.IsType<BlockGranted>(await Node.Cluster.Ask<object>(claim));
        await Eventually.True(
            () => Node.Context.ReadModels.Catalogue.Current.Networks.GetValueOrDefault(web)?.Blocks.Count == 1,
            "h2 has a block"
        );
        await CallOk("IpamDriver.RequestPool", Pool(Subnet, "web"));

        await CallOk("NetworkDriver.CreateNetwork", Network('a', Subnet, "ipvland", ("network", "web")));

        await Eventually.True(() => Machine.Kernel.AddressProbes.Count > 0, "the first addresses are probed");
        Assert.Equal(Ip.Parse("10.1.0.64"), Machine.Kernel.AddressProbes[0].Min());
    }

    private Task<Stamp> AddHost() => AddHost(Node);

    internal static async Task<Stamp> AddHost(TestNode node)
    {
        var stamp = new Stamp(node.Context.Now().At, new HostId(Guid.NewGuid()));
        Assert.IsType<HostKnown>(await node.Cluster.Ask<object>(new RegisterHostRequest(stamp, "h2", 1)));
        await Eventually.True(() => node.Context.ReadModels.Catalogue.Current.Hosts.Count == 2, "h2 is registered");
        return stamp;
    }
}
