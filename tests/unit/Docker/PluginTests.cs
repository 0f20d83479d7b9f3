using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests Docker plugin API calls that the replays of recorded dockerd traffic do not cover.</summary>
public sealed class PluginTests : DockerPluginTestBase
{
    [Fact]
    public async Task Bound_cluster_network_survives_removal_of_the_Docker_network()
    {
        var blue = await Node.Create("blue", "10.1.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        var pool = await CallOk("IpamDriver.RequestPool", Pool("", "blue"));
        Assert.Equal("10.1.0.0/24", Text(pool, "Pool"));
        Assert.Equal("10.1.0.1/24", Text(await CallOk("IpamDriver.RequestAddress", Gateway(pool)), "Address"));
        await CallOk("NetworkDriver.CreateNetwork", Network('a', "10.1.0.0/24", ("network", "blue")));

        var endpoint = await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        Assert.Empty(endpoint["StaticRoutes"]!.AsArray());
        Assert.Equal("10.1.0.1", Text(endpoint, "Gateway"));
        await StopContainer(pool, 'a', 'b', "10.1.0.2");

        await CallOk("NetworkDriver.DeleteNetwork", IdRequest('a'));
        Assert.Equal([blue], Node.View.Networks.Keys);
        Assert.Null(Node.View.Networks[blue].Binding);
    }

    [Fact]
    public async Task Network_named_only_in_the_IPAM_options_is_refused_with_a_hint()
    {
        await Node.Create("blue", "10.1.0.0/24", ("parent", "eth0"));
        await CallOk("IpamDriver.RequestPool", Pool("10.1.0.0/24", "blue"));
        Assert.Contains(
            "also pass '-o network=NAME'",
            await CallForError("NetworkDriver.CreateNetwork", Network('a', "10.1.0.0/24", "ipvland")),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("false")]
    [InlineData("No")]
    public async Task Default_route_option_must_be_yes_or_no(string value)
    {
        await CreateNetwork('a', "10.1.0.0/24");
        Assert.Contains(
            $"default_route={value} must be yes or no",
            await CallForError(
                "NetworkDriver.CreateEndpoint",
                Endpoint('a', 'b', "10.1.0.2/24", options: $$"""{"default_route":"{{value}}"}""")
            ),
            StringComparison.Ordinal
        );
        Assert.Empty(Node.View.Endpoints);
    }

    /// <summary>A starting dockerd repeats these requests, and crashes if one fails.</summary>
    [Fact]
    public async Task Invalid_pool_or_gateway_is_refused_only_when_its_network_is_created()
    {
        var create = Network('a', "10.1.0.0/24", "ipvland", ("network", "blue"));
        var pool = await CallOk("IpamDriver.RequestPool", Pool("10.1.0.0/24", "blue"));
        await CallOk("IpamDriver.RequestAddress", Gateway(pool));
        Assert.Contains(
            "network blue not found",
            await CallForError("NetworkDriver.CreateNetwork", create),
            StringComparison.Ordinal
        );

        await Node.Create("blue", "10.1.0.0/24", ("parent", "eth0"));
        await CallOk("IpamDriver.RequestPool", Pool("10.1.0.0/24", "blue"));
        await CallOk(
            "IpamDriver.RequestAddress",
            Gateway(pool).Replace("\"\"", "\"10.1.0.9\"", StringComparison.Ordinal)
        );
        Assert.Contains(
            "Omit --gateway",
            await CallForError("NetworkDriver.CreateNetwork", create),
            StringComparison.Ordinal
        );

        await CallOk("IpamDriver.RequestPool", Pool("10.1.0.0/24", "blue"));
        await CallOk("NetworkDriver.CreateNetwork", create);
    }

    [Fact]
    public async Task Docker_network_that_conflicts_with_its_cluster_network_is_rejected_with_the_reason()
    {
        await Node.Create("blue", "10.1.0.0/24", ("parent", "eth0"));
        Assert.Contains(
            "not found",
            await CallForError("IpamDriver.RequestPool", Pool("", "green")),
            StringComparison.Ordinal
        );
        await CallOk("IpamDriver.RequestPool", Pool("10.9.0.0/24", "blue"));
        Assert.Contains(
            "--subnet 10.9.0.0/24 is not a subnet of network blue",
            await CallForError("NetworkDriver.CreateNetwork", Network('a', "10.9.0.0/24", "ipvland")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "172.20.0.0/16 is not a subnet of network blue",
            await CallForError("NetworkDriver.CreateNetwork", Network('a', "172.20.0.0/16", ("network", "blue"))),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "was not created with -o parent=eth1",
            await CallForError(
                "NetworkDriver.CreateNetwork",
                Network('a', "10.1.0.0/24", ("network", "blue"), ("parent", "eth1"))
            ),
            StringComparison.Ordinal
        );
        await CallOk(
            "NetworkDriver.CreateNetwork",
            Network('a', "10.1.0.0/24", ("network", "blue"), ("parent", "eth0"))
        );
        Assert.Contains(
            "is already bound to Docker network aaaaaaaaaaaa on this host",
            await CallForError("NetworkDriver.CreateNetwork", Network('b', "10.1.0.0/24", ("network", "blue"))),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "unknown network option 'foo'",
            await CallForError("NetworkDriver.CreateNetwork", Network('b', "10.2.0.0/24", ("foo", "bar"))),
            StringComparison.Ordinal
        );
        Assert.Single(Node.View.Networks);
    }

    [Fact]
    public async Task Repeated_pool_request_is_refused_with_a_hint_to_specify_the_subnet()
    {
        await Node.Create("blue", "10.1.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        await CallOk("IpamDriver.RequestPool", Pool("", "blue"));
        Assert.Contains(
            "Add '--subnet 10.1.0.0/24'",
            await CallForError("IpamDriver.RequestPool", Pool("", "blue")),
            StringComparison.Ordinal
        );
        await CallOk("Plugin.Activate", ""); // a new dockerd process
        await CallOk("IpamDriver.RequestPool", Pool("", "blue"));
        var first = Text(await CallOk("IpamDriver.RequestPool", Pool("")), "Pool");
        Assert.NotEqual(first, Text(await CallOk("IpamDriver.RequestPool", Pool("")), "Pool"));
    }

    [Fact]
    public async Task Address_chosen_by_Docker_IPAM_is_accepted_unless_it_is_in_use_or_reserved()
    {
        await CallOk(
            "NetworkDriver.CreateNetwork",
            Network('a', "10.1.0.0/24", ("parent", "eth0"), ("network", "blue"))
        );
        await Node.Join("blue", Machine.Container("c1"), ip: "10.1.0.2");
        Assert.Contains(
            "Address already in use: 10.1.0.2 is assigned to endpoint c1",
            await CallForError("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "--ipam-driver ipvland --ipam-opt network=",
            await CallForError("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "is reserved as the gateway",
            await CallForError("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.1/24")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "do not support custom mac address",
            await CallForError("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.3/24", "02:11:22:33:44:55")),
            StringComparison.Ordinal
        );
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.3/24"));
        Assert.Equal(2, Node.View.Endpoints.Count);
    }

    [Fact]
    public async Task Host_access_requires_the_ipvland_IPAM_driver()
    {
        Assert.Contains(
            "Add '--ipam-driver ipvland'",
            await CallForError(
                "NetworkDriver.CreateNetwork",
                Network('a', "10.1.0.0/24", ("parent", "eth0"), ("host_access", "true"))
            ),
            StringComparison.Ordinal
        );
        Assert.Empty(Node.View.Networks);
    }

    [Fact]
    public async Task Second_container_cannot_take_an_address_in_use()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24");
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        Assert.Contains(
            "Address already in use: 10.1.0.2",
            await CallForError("IpamDriver.RequestAddress", Address(pool, "10.1.0.2")),
            StringComparison.Ordinal
        );
        // The address belongs to an endpoint, so the plugin checks with dockerd before releasing it.
        await CallOk("IpamDriver.ReleaseAddress", Address(pool, "10.1.0.2"));
        Assert.Single(Node.View.Endpoints);
    }

    [Fact]
    public async Task Only_the_first_network_of_a_container_provides_the_default_route()
    {
        Machine.Kernel.AddLink("eth1", "10.0.1.1/24");
        var (firstPool, secondPool) = (
            await CreateNetwork('a', "10.1.0.0/24", ("ipvlan_mode", "l3"), ("parent", "eth0")),
            await CreateNetwork('c', "10.2.0.0/24", ("ipvlan_mode", "l2"), ("parent", "eth1"))
        );
        var first = await StartContainer(firstPool, 'a', 'b', "10.1.0.2/24");
        var second = await StartContainer(secondPool, 'c', 'd', "10.2.0.2/24");
        Assert.Equal("10.1.0.1", Text(first, "Gateway"));
        Assert.Empty(second["StaticRoutes"]!.AsArray());
        Assert.Null(second["Gateway"]);
    }

    [Fact]
    public async Task Plugin_rejects_duplicate_subnets_and_address_requests_sent_before_CreateNetwork()
    {
        var pool = await CallOk("IpamDriver.RequestPool", Pool("10.1.0.0/24"));
        Assert.Contains(
            "Add '-d ipvland'",
            await CallForError("IpamDriver.RequestAddress", Address(pool, "")),
            StringComparison.Ordinal
        );
        await CreateNetwork('a', "10.1.0.0/24");
        await CallOk("IpamDriver.RequestPool", Pool("10.1.0.0/24"));
        Assert.Contains(
            "subnet 10.1.0.0/24 overlaps 10.1.0.0/24 of network docker-aaaaaaaaaaaa",
            await CallForError("NetworkDriver.CreateNetwork", Network('b', "10.1.0.0/24", "ipvland")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Next_network_provides_the_default_route_when_the_first_has_no_gateway()
    {
        Machine.Kernel.AddLink("eth1", "10.0.1.1/24");
        await CallOk(
            "NetworkDriver.CreateNetwork",
            Network('a', "10.1.0.0/24", ("gateway", "none"), ("parent", "eth0"))
        );
        await CallOk(
            "NetworkDriver.CreateNetwork",
            Network('c', "10.2.0.0/24", ("ipvlan_mode", "l3"), ("parent", "eth1"))
        );
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24"));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('c', 'd', "10.2.0.2/24"));
        Assert.Null((await CallOk("NetworkDriver.Join", Join('a', 'b')))["Gateway"]);
        Assert.Equal("10.2.0.1", Text(await CallOk("NetworkDriver.Join", Join('c', 'd')), "Gateway"));
    }

    [Fact]
    public async Task L3_skips_gateway_allocation_unless_the_network_already_has_a_gateway()
    {
        var request = Network('a', "10.1.0.0/24", ("ipvlan_mode", "l3"), ("parent", "eth0"));
        Assert.True((await CallOk("NetworkDriver.GwAllocCheck", request))["SkipIPv4"]!.GetValue<bool>());
        await CallOk("NetworkDriver.CreateNetwork", request.Replace("10.1.0.1/24", "", StringComparison.Ordinal));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.1/24"));

        await Node.Create("blue", "10.2.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        request = Network('c', "10.2.0.0/24", ("ipvlan_mode", "l3"), ("network", "blue"));
        Assert.False((await CallOk("NetworkDriver.GwAllocCheck", request))["SkipIPv4"]!.GetValue<bool>());
        request = Network('c', "10.3.0.0/24", ("parent", "eth0"));
        Assert.False((await CallOk("NetworkDriver.GwAllocCheck", request))["SkipIPv4"]!.GetValue<bool>());
    }

    [Fact]
    public async Task Endpoint_option_can_disable_the_default_route()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("ipvlan_mode", "l3"), ("parent", "eth0"));
        await CallOk(
            "NetworkDriver.CreateEndpoint",
            Endpoint('a', 'b', "10.1.0.2/24", options: """{"default_route":"no"}""")
        );
        var joined = await CallOk("NetworkDriver.Join", Join('a', 'b'));
        Assert.Empty(joined["StaticRoutes"]!.AsArray());
        Assert.Null(joined["Gateway"]);
        Assert.False(Node.View.Endpoints.Values.Single().HasDefault);
    }

    [Fact]
    public async Task Docker_cannot_use_a_network_whose_parent_is_in_the_container()
    {
        var request = Network('a', "10.1.0.0/24", ("parent", "eth1"), ("parent_in", "container"));
        Assert.Contains(
            "parent_in=container, which Docker cannot use",
            await CallForError("NetworkDriver.CreateNetwork", request),
            StringComparison.Ordinal
        );
        Assert.Empty(Node.View.Networks);
        await Node.Create("pods", "10.1.0.0/24", ("parent", "eth1"), ("parent_in", "container"));
        Assert.Contains(
            "parent_in=container, which Docker cannot use",
            await CallForError("NetworkDriver.CreateNetwork", Network('a', "10.1.0.0/24", ("network", "pods"))),
            StringComparison.Ordinal
        );
        Assert.Null(Node.View.Networks.Values.Single().Binding);
    }
}
