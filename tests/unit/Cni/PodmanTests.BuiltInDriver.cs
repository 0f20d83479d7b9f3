using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests commands that were written for Podman's own ipvlan driver.</summary>
public sealed partial class PodmanTests
{
    private const string Lan = """{"subnet":"10.1.0.0/24"}""";

    [Theory]
    [InlineData("""{"mode":"l3","mtu":"0"}""", "default dev eth0 proto 3")]
    [InlineData("""{"mode":"l2","metric":"200"}""", "default via 10.1.0.1 dev eth0 proto 3 metric 200")]
    [InlineData("""{"mode":"l3s","metric":"4294967295"}""", "default dev eth0 proto 3 metric 4294967295")]
    [InlineData("""{"no_default_route":"1","metric":"200"}""", "")]
    [InlineData("""{"no_default_route":"T"}""", "")]
    [InlineData("""{"no_default_route":"false"}""", "default via 10.1.0.1 dev eth0 proto 3")]
    [InlineData("""{"gateway":"none","metric":"200"}""", "")]
    [InlineData("""{"default_route":"false","metric":"200"}""", "")]
    public async Task Driver_options_determine_the_default_route(string options, string expected)
    {
        var request = Network(Lan, options);
        request["network_interface"] = "eth0";
        await Connect((await Run(request, "create")).Result());
        Assert.Equal(expected, string.Join('\n', GetContainerRoutes()));
    }

    /// <summary>Podman connects a container's networks in any order.</summary>
    [Theory]
    [InlineData("300", "200", "10.2.0.1")]
    [InlineData("200", "300", "10.1.0.1")]
    [InlineData(null, "50", "10.2.0.1")]
    [InlineData("50", null, "10.1.0.1")]
    [InlineData("200", null, "10.2.0.1")]
    public async Task Network_with_the_lowest_metric_is_preferred(string? first, string? second, string gateway)
    {
        foreach (var (n, metric) in new[] { first, second }.Index())
        {
            var request = Network($$"""{"subnet":"10.{{n + 1}}.0.0/24"}""", name: $"net{n}");
            if (metric is not null)
                request["options"]!["metric"] = metric;
            await Connect((await Run(request, "create")).Result(), $"eth{n}");
        }

        // The metric is the last field and has three digits or none, so text order is the kernel's order.
        var preferred = GetContainerRoutes().MinBy(r => r[r.IndexOf("proto", StringComparison.Ordinal)..]);
        Assert.StartsWith($"default via {gateway} ", preferred, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Routes_of_every_type_are_added_and_removed()
    {
        var request = Network(Lan);
        request["routes"] = JsonNode.Parse(
            """
            [{"destination":"10.7.0.0/16","gateway":"10.1.0.9","metric":5,"route_type":"unicast"},
             {"destination":"10.7.0.0/16","metric":9,"route_type":"unreachable"},
             {"destination":"10.8.0.0/16","route_type":"blackhole"},
             {"destination":"0.0.0.0/0","gateway":"10.1.0.8"}]
            """
        );
        var network = (await Run(request, "create")).Result();
        await Connect(network);
        Assert.Equal(
            [
                "10.7.0.0/16 via 10.1.0.9 dev eth0 proto 3 metric 5",
                "blackhole 10.8.0.0/16 proto 3",
                "default via 10.1.0.8 dev eth0 proto 3",
                "unreachable 10.7.0.0/16 proto 3 metric 9",
            ],
            GetContainerRoutes().Order(StringComparer.Ordinal)
        );
        await Run(Container(network), "teardown", "/run/netns/c1");
        Assert.Empty(GetContainerRoutes());
    }

    [Fact]
    public async Task Container_gets_the_first_address_of_a_range_that_is_not_a_prefix()
    {
        var network = await CreateNetwork(
            """{"subnet":"10.1.0.0/24","lease_range":{"start_ip":"10.1.0.50","end_ip":"10.1.0.70"}}"""
        );
        Assert.Equal("10.1.0.50/24", (string)(await Connect(network))["ipnet"]!);
    }

    /// <summary>podman-compose passes on the IPAM driver that a Compose file needs for Docker.</summary>
    [Fact]
    public async Task IPAM_driver_ipvland_is_accepted()
    {
        var request = Network("""{"subnet":"10.1.0.0/24"}""");
        request["ipam_options"]!["driver"] = "ipvland";
        var network = (await Run(request, "create")).Result();
        Assert.Equal("10.1.0.2/24", (string)(await Connect(network))["ipnet"]!);
    }

    [Theory]
    [InlineData("""{"ipam_options":{"driver":"dhcp"}}""", "Remove --subnet")]
    [InlineData("""{"ipam_options":{"driver":"dhcp"},"options":{"addresses":"static"}}""", "contradicts --ipam-driver")]
    [InlineData("""{"options":{"lease_dns":"maybe"}}""", "-o lease_dns=maybe: must be yes or no")]
    [InlineData("""{"ipam_options":{"driver":"none"},"subnets":null}""", "--ipam-driver none: not supported")]
    [InlineData("""{"network_dns_servers":["10.1.0.53"]}""", "--dns 10.1.0.53: not supported")]
    [InlineData("""{"subnets":[{"subnet":"10.1.0.0/24","gateway":"10.9.0.1"}]}""", "-o gateway=onlink")]
    [InlineData("""{"routes":[{"destination":"10.7.0.1/16","gateway":"10.1.0.9"}]}""", "without host bits")]
    [InlineData("""{"routes":[{"destination":"fd00::/64","gateway":"10.1.0.9"}]}""", "same address family")]
    [InlineData("""{"routes":[{"destination":"10.7.0.0/16","route_type":"throw"}]}""", "invalid type 'throw'")]
    [InlineData("""{"options":{"metric":"-1"}}""", "-o metric=-1: must be a number")]
    [InlineData("""{"options":{"mode":"l4"}}""", "ipvlan mode 'l4' is not valid")]
    [InlineData("""{"options":{"mode":"l2","ipvlan_mode":"l3"}}""", "contradicts ipvlan_mode=l3")]
    [InlineData("""{"options":{"no_default_route":"maybe"}}""", "must be true or false")]
    [InlineData("""{"options":{"no_default_route":"1","default_route":"yes"}}""", "contradicts default_route=yes")]
    public async Task Invalid_or_unsupported_definition_creates_no_network(string fields, string expected)
    {
        var request = Network(Lan);
        foreach (var (key, value) in CniNode.ParseObject(fields))
            request[key] = value?.DeepClone();
        Assert.Contains(expected, Error(await Run(request, "create")), StringComparison.Ordinal);
        Assert.Empty(_cni.Node.View.Networks);
    }

    [Theory]
    [InlineData("10.1.0.0/24", "10.9.0.1", """{"parent":"eth0","gateway":"onlink"}""")]
    [InlineData("2001:db8::/64", "fe80::1", """{"parent":"eth0"}""")]
    public async Task Off_subnet_gateway_is_used_but_omitted_from_the_network_that_Podman_validates(
        string subnet,
        string gateway,
        string options
    )
    {
        var network = await CreateNetwork($$"""{"subnet":"{{subnet}}","gateway":"{{gateway}}"}""", options);
        Assert.Null(network["subnets"]![0]!["gateway"]);
        Assert.Equal(gateway, (string)(await Connect(network))["gateway"]!);
    }

    [Theory]
    [InlineData("{}", false, "'-o parent=auto'")]
    [InlineData("""{"parent":"eth0"}""", true, "'-o parent=LINK -o no_default_route=1'")]
    public async Task Isolated_network_is_created_with_a_warning(string options, bool isInternal, string advice)
    {
        var request = Network(Lan, options);
        request["internal"] = isInternal;
        Assert.Contains(advice, await GetCreateWarnings(request), StringComparison.Ordinal);
        Assert.True(GetSpec().IsIsolated);
        Assert.Single(PodmanChecks.CheckIsolation(_cni.Node.View, Environment.MachineName));
    }

    [Fact]
    public async Task Joining_an_existing_network_warns_only_about_a_different_range()
    {
        const string Ranged =
            """{"subnet":"10.1.0.0/24","lease_range":{"start_ip":"10.1.0.50","end_ip":"10.1.0.70"}}""";
        Assert.Empty(await GetCreateWarnings(Network(Ranged)));
        Assert.Empty(await GetCreateWarnings(Network(Ranged, "{}")));
        Assert.Contains(
            "--ip-range 10.1.0.50-10.1.0.80 has no effect",
            await GetCreateWarnings(Network(Ranged.Replace(".70", ".80", StringComparison.Ordinal))),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Equivalent_network_with_another_name_is_shared_until_Podman_removes_its_own()
    {
        await _cni.Node.Create("lan", "10.1.0.0/24", ("parent", "eth0"));
        var different = await Run(Network(Lan, """{"parent":"eth0","mtu":"1400"}"""), "create");
        Assert.Contains("cannot be shared", Error(different), StringComparison.Ordinal);

        var network = await CreateNetwork(Lan);
        Assert.Equal(("db_net", "lan"), ((string)network["name"]!, (string)network["options"]!["network"]!));
        await Connect(network);
        Assert.Equal("lan", GetSpec().Name);

        await Eventually.True(() => Findings().Any(), "doctor reports that Podman has no such network");
        Assert.Contains("--label-rm ipvland.user.podman-", Assert.Single(Findings()).Advice, StringComparison.Ordinal);
        var networks = Directory.CreateDirectory(_cni.PluginDirectory + "/etc/containers/networks");
        await File.WriteAllTextAsync(networks.FullName + "/db_net.json", "{}");
        Assert.Empty(Findings());
    }

    [Fact]
    public async Task Setup_waits_for_a_daemon_that_starts_later()
    {
        var network = await CreateNetwork(Lan);
        _cni.Host.Container("c1");
        await _cni.KillNode();
        using var warnings = new MemoryStream();
        var setup = Run(
            Container(network),
            ["setup", "/run/netns/c1"],
            warnings,
            startupTimeout: TimeSpan.FromMinutes(2)
        );
        await Eventually.True(() => warnings.Length > 0, "the plugin reports that it is waiting");
        await _cni.StartNode();
        (await setup).Result();
        Assert.Single(_cni.Node.View.Endpoints);
    }

    private NetworkSpec GetSpec() => Assert.Single(_cni.Node.View.Networks).Value.Spec!;

    private async Task<string> GetCreateWarnings(JsonObject request)
    {
        using var warnings = new MemoryStream();
        (await Run(request, ["create"], warnings)).Result();
        return Encoding.UTF8.GetString(warnings.ToArray());
    }

    /// <returns>The first address in the response.</returns>
    private async Task<JsonNode> Connect(JsonNode network, string link = "eth0")
    {
        if (link == "eth0")
            _cni.Host.Container("c1");
        var container = Container(network);
        container["network_options"]!["interface_name"] = link;
        return (await Run(container, "setup", "/run/netns/c1")).Result()["interfaces"]![link]!["subnets"]![0]!;
    }

    private IEnumerable<string> GetContainerRoutes() =>
        _cni
            .Host.Kernel.ToString()
            .Split('\n')
            .Where(line => line.Contains(" proto 3", StringComparison.Ordinal))
            .Select(line => line.Split("route add ")[1]);
}
