using System.Diagnostics;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>
/// Tests default route selection (by Docker from version 28, otherwise by ipvland), published ports, automatic IPv6
/// subnets and swarm networks.
/// </summary>
[Trait("run", "ci")]
public sealed class PreferencesTests : DockerPluginTestBase
{
    private const string SwarmId = "tx2jbjjb7rnt4utoe3lznziud";
    private const string DefaultByDevice = """{"Destination":"0.0.0.0/0","RouteType":1,"NextHop":""}""";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Second_network_of_a_container_offers_a_default_route_only_from_Docker_28(bool isNew)
    {
        Machine.Kernel.AddLink("eth1", "10.0.1.1/24");
        if (isNew)
            await CallOk("NetworkDriver.GwAllocCheck", Network('a', "10.1.0.0/24", ("ipvlan_mode", "l3")));
        var (firstPool, secondPool) = (
            await CreateNetwork('a', "10.1.0.0/24", ("ipvlan_mode", "l3"), ("parent", "eth0")),
            await CreateNetwork('c', "10.2.0.0/24", ("ipvlan_mode", "l3"), ("parent", "eth1"))
        );
        var first = await StartContainer(firstPool, 'a', 'b', "10.1.0.2/24");
        var second = await StartContainer(secondPool, 'c', 'd', "10.2.0.2/24");
        Assert.All([first, second], joined => Assert.Equal(isNew ? [DefaultByDevice] : [], Routes(joined)));
        Assert.Equal((isNew ? null : "10.1.0.1", null), ((string?)first["Gateway"], (string?)second["Gateway"]));
    }

    [Fact]
    public async Task L3_network_without_a_gateway_offers_another_address_as_one_before_Docker_28()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("ipvlan_mode", "l3"), ("parent", "eth0"), ("gateway", "none"));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.1/24"));
        Assert.Equal("10.1.0.254", Text(await CallOk("NetworkDriver.Join", Join('a', 'b')), "Gateway"));
    }

    /// <summary>
    /// All subnets of a network must stay reachable if Docker chooses another network's default route.
    /// </summary>
    [Fact]
    public async Task Join_returns_routes_to_the_other_subnets_of_the_network_as_well_as_a_gateway()
    {
        await CallOk("NetworkDriver.GwAllocCheck", Network('a', "10.1.0.0/24"));
        var creation = TestNode.BuildCreate("blue", "10.1.0.0/24", ("parent", "eth0"));
        var request = creation.Request with { Subnets = ["10.1.0.0/24", "10.2.0.0/24"] };
        await Node.AssertSuccess<NetworkReply>(creation with { Request = request });
        await CallOk("NetworkDriver.CreateNetwork", Network('a', "10.1.0.0/24", ("network", "blue")));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24"));
        var response = await CallOk("NetworkDriver.Join", Join('a', 'b'));
        Assert.Equal("10.1.0.1", Text(response, "Gateway"));
        Assert.Equal(["""{"Destination":"10.2.0.0/24","RouteType":0,"NextHop":"10.1.0.1"}"""], Routes(response));
    }

    /// <summary>Since Docker 28 the namespace exists at the join, so the first lookup is already captured.</summary>
    [Fact]
    public async Task Join_waits_for_the_DNS_service_but_succeeds_if_it_hangs()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("dns", "on"));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24"));
        Node.Context.ReadModels.Dns.Report(HostView.Empty);
        var started = Stopwatch.GetTimestamp();

        await CallOk("NetworkDriver.Join", Join('a', 'b'));

        Assert.InRange(Stopwatch.GetElapsedTime(started).TotalSeconds, 2.5, double.MaxValue);
    }

    [Fact]
    public void Docker_version_is_persisted_across_restarts()
    {
        var file = Path.GetTempFileName();
        try
        {
            Assert.False(new DockerVersion(file).PicksDefaultRoute);
            new DockerVersion(file).Set(new(1, 55));
            Assert.True(new DockerVersion(file).PicksDefaultRoute);
            new DockerVersion(file).Set(new(1, 45));
            Assert.False(new DockerVersion(file).PicksDefaultRoute);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Theory]
    [InlineData("127.0.0.1", "open", true)]
    [InlineData("::1", "audit", true)]
    [InlineData("127.0.0.1", "closed", false)]
    public async Task Port_on_a_host_address_is_refused_if_the_LAN_would_reach_it(string ip, string policy, bool fails)
    {
        var ports = $$"""
            {"com.docker.network.portmap":[{"Proto":6,"Port":80,"HostIP":"{{ip}}","HostPort":81,"HostPortEnd":81}]}
            """;
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("policy", policy));

        var error = await CallForError(
            "NetworkDriver.CreateEndpoint",
            Endpoint('a', 'b', "10.1.0.2/24", options: ports)
        );

        Assert.Equal(fails, error.Contains("other machines reach every port", StringComparison.Ordinal));
        Assert.Equal(fails, Node.View.Endpoints.Count == 0);
    }

    [Fact]
    public async Task Publishing_ports_adds_a_note_with_the_container_address()
    {
        const string Ports = """
            {"com.docker.network.portmap":[
              {"Proto":6,"IP":"","Port":80,"HostIP":"","HostPort":8080,"HostPortEnd":8080},
              {"Proto":17,"IP":"","Port":53,"HostIP":"0.0.0.0","HostPort":0,"HostPortEnd":0}]}
            """;
        await CreateNetwork('a', "10.1.0.0/24");
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24", options: Ports));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'c', "10.1.0.3/24"));
        var notes = Node.View.Endpoints.Values.Select(PublishedPorts.GetNotice).OfType<string>();
        Assert.StartsWith(
            "-p 8080:80/tcp 0.0.0.0:53/udp has no effect",
            Assert.Single(notes),
            StringComparison.Ordinal
        );
        var finding = Assert.Single(DockerChecks.CheckPublishedPorts(Node.View));
        Assert.Contains("the container's own ports at 10.1.0.2.", finding.Text, StringComparison.Ordinal);
        Assert.Matches(@"'-o nat=on'.* -o host_access=true docker-\w+'", finding.Advice);
    }

    [Fact]
    public async Task IPv6_pool_requests_without_a_subnet_get_distinct_unique_local_prefixes()
    {
        var request = Pool("").Replace("\"V6\":false", "\"V6\":true", StringComparison.Ordinal);
        var (first, second) = (
            Prefix.Parse(Text(await CallOk("IpamDriver.RequestPool", request), "Pool")),
            Prefix.Parse(Text(await CallOk("IpamDriver.RequestPool", request), "Pool"))
        );
        Assert.Equal((true, 64, false), (Prefix.Parse("fd00::/8").Contains(first), first.Length, first == second));
    }

    /// <summary>Recorded with Docker 29: none of the user's options reach the swarm nodes.</summary>
    [Fact]
    public async Task Swarm_network_without_a_node_local_configuration_is_refused()
    {
        var plain = Network('a', "172.18.0.0/16").Replace(Id('a'), SwarmId, StringComparison.Ordinal);
        Assert.Contains(
            "--config-from",
            await CallForError("NetworkDriver.CreateNetwork", plain),
            StringComparison.Ordinal
        );
        Assert.Empty(Node.View.Networks);
        var configured = Network('a', "10.8.0.0/24", ("parent", "eth0"))
            .Replace(Id('a'), SwarmId, StringComparison.Ordinal);
        await CallOk("NetworkDriver.CreateNetwork", configured);
        Assert.Single(Node.View.Networks);
    }

    private static IEnumerable<string> Routes(JsonObject joined) =>
        joined["StaticRoutes"]!.AsArray().Select(r => r!.ToJsonString());
}
