extern alias cni;
using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Runtime;
using Xunit;
using CniEnvironment = cni::IpvlanActors.Cni.CniEnvironment;
using NetavarkPlugin = cni::IpvlanActors.Cni.Netavark.NetavarkPlugin;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests the Podman plugin protocol against a full node.</summary>
[Trait("run", "ci")]
public sealed partial class PodmanTests : IAsyncLifetime
{
    private const string Id = "752947ff91f961eb3cb47ffe9315016979f3ffbec09e4d96a4fae3fb03391697";

    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    [Fact]
    public async Task Setup_then_teardown_leaves_no_state()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        Assert.Equal("""{"driver":"ipvland"}""", network["ipam_options"]!.ToJsonString());
        Assert.False((bool)network["dns_enabled"]!);
        Assert.Equal("""[{"subnet":"10.1.0.0/16","gateway":"10.1.0.1"}]""", network["subnets"]!.ToJsonString());
        Assert.Equal(("db_net", "ipvland"), ((string)network["name"]!, (string)network["driver"]!));
        _cni.Host.Container("c1");
        var before = _cni.Host.Kernel.ToString();

        var response = (await Run(Container(network), "setup", "/run/netns/c1")).Result();
        var link = response["interfaces"]!["eth0"]!;
        Assert.Equal("""[{"ipnet":"10.1.0.2/16","gateway":"10.1.0.1"}]""", link["subnets"]!.ToJsonString());
        Assert.Matches("^(02:)(00:){4}[0-9a-f]{2}$", (string)link["mac_address"]!);
        Assert.Equal("web.752947ff91f9", Assert.Single(_cni.Node.View.Endpoints).Value.Name);
        var names = Assert.Single(_cni.Node.View.Endpoints).Value.Names;
        Assert.Equal(("podman", "web", "db_net"), (names.Runtime, names.Container, names.Network));
        await _cni.Node.WaitUntilConsistent();

        // The container was renamed after setup.
        var renamed = Container(network, ("container_name", "shop"));
        Assert.Equal(new CniRunResult(0, ""), await Run(renamed, "teardown", "/run/netns/c1"));
        Assert.Equal(new CniRunResult(0, ""), await Run(renamed, "teardown", "/run/netns/c1"));
        Assert.Empty(_cni.Node.View.Endpoints);
        Assert.Equal(before, _cni.Host.Kernel.ToString());
    }

    [Theory]
    [InlineData("752947ff91f9 mqtt", "mqtt")]
    [InlineData("broker 752947ff91f9 mqtt.example.com", "mqtt")]
    [InlineData("broker 752947ff91f9", "systemd-mqtt")]
    [InlineData("752947ff91f9", "systemd-mqtt")]
    public async Task DHCP_server_gets_the_host_name_that_a_quadlet_sets(string aliases, string expected)
    {
        var network = (await Run(Network("", """{"parent":"eth0","addresses":"dhcp"}"""), "create")).Result();
        _cni.Host.Container("c1");
        var container = Container(network, ("container_name", "systemd-mqtt"));
        container["network_options"]!["aliases"] = new JsonArray([.. aliases.Split(' ').Select(a => (JsonNode)a)]);

        (await Run(container, "setup", "/run/netns/c1")).Result();

        var (_, lease) = Assert.Single(Assert.Single(_cni.Node.View.Networks).Value.GetLeases());
        Assert.Equal(expected, lease.Client.HostName);
    }

    [Fact]
    public async Task Enabling_IPv6_without_subnets_allocates_one_subnet_per_family()
    {
        var request = Network("");
        request["ipv6_enabled"] = true;
        var network = (await Run(request, "create")).Result();
        Assert.True((bool)network["ipv6_enabled"]!);
        var subnets = network["subnets"]!.AsArray().Select(s => (string)s!["subnet"]!).ToList();
        Assert.Equal([false, true], subnets.Select(s => s.Contains(':', StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Setup_returns_no_gateway_in_L3_mode()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""", """{"parent":"eth0","ipvlan_mode":"l3"}""");
        _cni.Host.Container("c1");
        var response = (await Run(Container(network), "setup", "/run/netns/c1")).Result();
        Assert.Equal("""[{"ipnet":"10.1.0.2/16"}]""", response["interfaces"]!["eth0"]!["subnets"]!.ToJsonString());
    }

    /// <summary>
    /// The network may have been created by another host, or left over from <c>podman network rm</c>, which does not
    /// notify plugins.
    /// </summary>
    [Fact]
    public async Task Existing_network_is_reused_unless_its_settings_differ()
    {
        await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        Assert.Equal("10.1.0.0/16", (string)(await CreateNetwork(""))["subnets"]![0]!["subnet"]!);
        var other = await Run(Network("""{"subnet":"10.2.0.0/16"}"""), "create");
        Assert.Contains("10.2.0.0/16", Error(other), StringComparison.Ordinal);
        Assert.Single(_cni.Node.View.Networks);

        var named = await CreateNetwork("", """{"network":"db_net"}""", "blue");
        Assert.Equal("10.1.0.0/16", (string)named["subnets"]![0]!["subnet"]!);
        Assert.Single(_cni.Node.View.Networks);
    }

    [Fact]
    public async Task Doctor_reports_a_network_that_Podman_has_removed()
    {
        await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        var networks = Path.Combine(_cni.PluginDirectory, "etc/containers/networks");
        Directory.CreateDirectory(networks);
        await File.WriteAllTextAsync(networks + "/db_net.json", "{}");
        Assert.Empty(Findings());
        File.Delete(networks + "/db_net.json");
        Assert.Contains("ipvlanctl network rm db_net", Assert.Single(Findings()).Advice, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Doctor_reports_a_configuration_that_hides_the_plugin_from_Podman()
    {
        Directory.CreateDirectory(_cni.PluginDirectory + "/etc/containers");
        var file = _cni.PluginDirectory + "/etc/containers/containers.conf";
        await File.WriteAllTextAsync(file, "[network]\nnetavark_plugin_dirs = [\"/opt/plugins\"]\n");
        Assert.Contains("/usr/lib/netavark", Assert.Single(Findings()).Advice, StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, "[network]\nnetavark_plugin_dirs = [\"/usr/lib/netavark\"]\n");
        Assert.Empty(Findings());
    }

    [Fact]
    public async Task Podman_lease_range_is_converted_back_to_a_prefix()
    {
        await CreateNetwork("""{"subnet":"10.1.0.0/16","lease_range":{"start_ip":"10.1.4.1","end_ip":"10.1.4.255"}}""");
        Assert.Equal("10.1.4.0/24", $"{Assert.Single(_cni.Node.View.Networks).Value.Spec!.Subnets[0].Range}");
    }

    /// <summary>
    /// <c>podman network reload</c> passes a container's previous addresses and MAC as static settings.
    /// </summary>
    [Fact]
    public async Task Reload_restores_addresses_and_accepts_only_the_parent_MAC()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        _cni.Host.Container("c1");
        var first = (await Run(Container(network), "setup", "/run/netns/c1")).Result()["interfaces"]!["eth0"]!;
        await Run(Container(network), "teardown", "/run/netns/c1");
        var again = Container(network);
        again["network_options"]!["static_ips"] = new JsonArray("10.1.0.2", "10.1.0.2"); // as with Compose
        again["network_options"]!["static_mac"] = ((string)first["mac_address"]!).ToUpperInvariant();
        var second = (await Run(again, "setup", "/run/netns/c1")).Result()["interfaces"]!["eth0"]!;
        Assert.Equal(first.ToJsonString(), second.ToJsonString());

        await Run(Container(network), "teardown", "/run/netns/c1");
        again["network_options"]!["static_mac"] = "02:aa:aa:aa:aa:aa";
        Assert.Contains(
            "--mac-address 02:aa",
            Error(await Run(again, "setup", "/run/netns/c1")),
            StringComparison.Ordinal
        );
        Assert.Empty(_cni.Node.View.Endpoints);
    }

    [Fact]
    public async Task Setup_replaces_a_stale_endpoint_and_leaks_nothing_on_failure()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        (await Run(Container(network), "setup", "/run/netns/c1")).Result();
        Assert.Single(_cni.Node.View.Endpoints);
        (await Run(Container(network), "setup", "/run/netns/c2")).Result();
        Assert.Equal("/run/netns/c2", Assert.Single(_cni.Node.View.Endpoints).Value.Sandbox!.Path);

        await Run(Container(network), "teardown", "/run/netns/c2");
        Assert.Contains(
            "/run/netns/gone",
            Error(await Run(Container(network), "setup", "/run/netns/gone")),
            StringComparison.Ordinal
        );
        Assert.Empty(_cni.Node.View.Endpoints);
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Teardown_succeeds_while_the_node_is_down_and_completes_at_startup()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        _cni.Host.Container("c1");
        (await Run(Container(network), "setup", "/run/netns/c1")).Result();
        Assert.Single(_cni.Node.View.Endpoints);
        await _cni.KillNode();
        Assert.Contains(
            "Start it",
            Error(await Run(Container(network), "setup", "/run/netns/c1")),
            StringComparison.Ordinal
        );
        Assert.Equal(new CniRunResult(0, ""), await Run(Container(network), "teardown", "/run/netns/c1"));
        await _cni.StartNode();
        Assert.Empty(_cni.Node.View.Endpoints);
    }

    [Theory]
    [InlineData("""{"default_route":"no"}""", 0)]
    [InlineData("""{"default_route":"yes"}""", 1)]
    public async Task Container_default_route_option_overrides_the_network_setting(string options, int routes)
    {
        var network = await CreateNetwork(
            """{"subnet":"10.1.0.0/16"}""",
            """{"parent":"eth0","default_route":"yes"}"""
        );
        _cni.Host.Container("c1");
        (await Run(WithOptions(options), "setup", "/run/netns/c1")).Result();
        var endpoint = Assert.Single(_cni.Node.View.Endpoints).Value;
        Assert.Equal(
            routes,
            IpvlanActors.Runtime.Watching.StateItems.GetRoutes(endpoint, _cni.Node.Context.ReadModels).Length
        );

        Assert.Contains(
            "db_net:default_route=maybe: must be yes or no",
            Error(await Run(WithOptions("""{"default_route":"maybe"}"""), "setup", "/run/netns/c1")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "unknown option 'gateway'",
            Error(await Run(WithOptions("""{"gateway":"10.1.0.1"}"""), "setup", "/run/netns/c1")),
            StringComparison.Ordinal
        );

        JsonObject WithOptions(string all)
        {
            var container = Container(network);
            container["network_options"]!["options"] = JsonNode.Parse(all);
            return container;
        }
    }

    [Fact]
    public async Task Port_on_a_host_address_is_refused_without_NAT()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        _cni.Host.Container("c1");
        var ports = JsonNode.Parse("""[{"host_ip":"127.0.0.1","host_port":81,"container_port":80,"protocol":"tcp"}]""");

        var result = await Run(Container(network, ("port_mappings", ports)), ["setup", "/run/netns/c1"]);

        Assert.Contains("other machines reach every port", $"{result}", StringComparison.Ordinal);
        Assert.Empty(_cni.Node.View.Endpoints);
    }

    [Fact]
    public async Task Publishing_a_port_warns_that_it_has_no_effect()
    {
        var network = await CreateNetwork("""{"subnet":"10.1.0.0/16"}""");
        _cni.Host.Container("c1");
        var ports = JsonNode.Parse("""[{"host_port":8080,"container_port":80,"protocol":"tcp","range":1}]""");
        using var warnings = new MemoryStream();
        (await Run(Container(network, ("port_mappings", ports)), ["setup", "/run/netns/c1"], warnings)).Result();
        Assert.Equal(
            "ipvland: -p 8080:80 has no effect in network db_net. Connect directly to the container's own "
                + "ports at 10.1.0.2\n",
            Encoding.UTF8.GetString(warnings.ToArray())
        );
    }

    [Theory]
    [InlineData("0 1000 1\n1 100000 65536", "0 4294967295 4294967295", true)]
    [InlineData("0 1000 1", "0 4294967295 65536", true)] // A user of an LXC guest.
    [InlineData("0 1000 1", null, true)]
    [InlineData("0 100000 65536", "0 100000 65536", false)] // Root of an LXC guest.
    public async Task Podman_is_rejected_as_rootless_only_in_its_own_user_namespace(
        string own,
        string? init,
        bool isRootless
    )
    {
        var proc = Path.Combine(_cni.PluginDirectory, "proc");
        foreach (var (process, map) in new[] { ("self", own), ("1", init) })
        {
            var directory = Directory.CreateDirectory(Path.Combine(proc, process)).FullName;
            if (map is not null)
                await File.WriteAllTextAsync(Path.Combine(directory, "uid_map"), map);
        }

        var result = await Run(Network(""), ["create"], Stream.Null, proc);

        if (isRootless)
            Assert.Contains("Run Podman with sudo", Error(result), StringComparison.Ordinal);
        else
            Assert.True(result.Exit == 0, result.Out);
    }

    private IEnumerable<HealthCondition> Findings() =>
        PodmanChecks.Check(
            new MachineFiles(_cni.PluginDirectory),
            _cni.Node.View,
            Environment.MachineName,
            _cni.Node.Context.ReadModels.Catalogue.Current.Policy
        );

    private static string Error(CniRunResult result)
    {
        Assert.Equal(1, result.Exit);
        var response = JsonNode.Parse(result.Out)!.AsObject();
        return (string)Assert.Single(response, m => m.Key == "error").Value!;
    }

    private async Task<JsonNode> CreateNetwork(
        string subnet,
        string options = """{"parent":"eth0"}""",
        string name = "db_net"
    ) => (await Run(Network(subnet, options, name), "create")).Result();

    private static JsonObject Network(
        string subnet,
        string options = """{"parent":"eth0"}""",
        string name = "db_net"
    ) =>
        CniNode.ParseObject(
            $$"""
            {"name":"{{name}}","id":"{{Id}}","driver":"ipvland","created":"2026-01-01T00:00:00Z","ipv6_enabled":false,
             "subnets":[{{subnet}}],"internal":false,"dns_enabled":true,"options":{{options}},"ipam_options":{} }
            """
        );

    private static JsonObject Container(JsonNode network, params (string Key, JsonNode? Value)[] keys)
    {
        var container = CniNode.ParseObject(
            $$"""
            {"container_id":"{{Id}}","container_name":"web","port_mappings":null,
             "network_options":{"interface_name":"eth0","static_ips":null,"static_mac":null,"aliases":["752947ff91f9"],"options":null} }
            """
        );
        container["network"] = network.DeepClone();
        foreach (var (key, value) in keys)
            container[key] = value;
        return container;
    }

    private Task<CniRunResult> Run(JsonObject input, params string[] args) => Run(input, args, Stream.Null);

    /// <summary>Runs the plugin on a dedicated thread, because it blocks while waiting for the node.</summary>
    private Task<CniRunResult> Run(
        JsonObject input,
        string[] args,
        Stream warnings,
        string proc = "/proc",
        TimeSpan startupTimeout = default
    ) =>
        Task.Factory.StartNew(
            () =>
            {
                using var output = new MemoryStream();
                var environment = new CniEnvironment(
                    new MemoryStream(Encoding.UTF8.GetBytes(input.ToJsonString())),
                    output,
                    name => name == "IPVLAND_SOCKET" ? _cni.Socket : null
                )
                {
                    Warnings = warnings,
                    ProcPath = proc,
                };
                var code = NetavarkPlugin.Run(environment, args, startupTimeout);
                return new CniRunResult(code, Encoding.UTF8.GetString(output.ToArray()));
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
}
