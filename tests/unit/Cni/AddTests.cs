using System.Text.Json.Nodes;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests the results and side effects of ADD and DEL with cluster-allocated addresses.</summary>
public sealed class AddTests : IAsyncLifetime
{
    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    [Theory]
    [InlineData("0.3.1")]
    [InlineData("0.4.0")]
    [InlineData("1.0.0")]
    [InlineData("1.1.0")]
    public async Task ADD_then_DEL_leaves_no_state_in_every_CNI_version(string version)
    {
        var conf = _cni.Conf(version);
        _cni.Host.Container("c1");
        var before = _cni.Host.Kernel.ToString();

        var result = await _cni.AddOrThrow(conf, "c1");

        var isLegacyVersion = version.StartsWith('0');
        Assert.Equal(version, (string)result["cniVersion"]!);
        var link = Assert.Single(result["interfaces"]!.AsArray())!;
        Assert.Equal(("eth0", "/run/netns/c1"), ((string)link["name"]!, (string)link["sandbox"]!));
        Assert.Matches("^(02:)(00:){4}[0-9a-f]{2}$", (string)link["mac"]!);
        Assert.Equal(version == "1.1.0" ? 1500 : null, (int?)link["mtu"]);
        var ip = Assert.Single(result["ips"]!.AsArray())!;
        Assert.Equal(
            (0, "10.1.0.2/16", "10.1.0.1", isLegacyVersion ? "4" : null),
            ((int)ip["interface"]!, (string)ip["address"]!, (string)ip["gateway"]!, (string?)ip["version"])
        );
        Assert.Equal("""[{"dst":"0.0.0.0/0","gw":"10.1.0.1"}]""", result["routes"]!.ToJsonString());
        await _cni.Node.WaitUntilConsistent();

        if (version != "0.3.1")
            Assert.Equal(new CniRunResult(0, ""), await _cni.Check(conf, result, "c1"));
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(conf, "c1"));
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(conf, "c1"));
        Assert.Empty(_cni.Node.View.Endpoints);
        await _cni.Node.WaitUntilConsistent();
        Assert.Equal(before, _cni.Host.Kernel.ToString());
    }

    [Fact]
    public async Task DEL_succeeds_for_an_unknown_attachment_or_without_a_namespace()
    {
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(_cni.Conf(), "c9"));
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        Assert.Equal(
            new CniRunResult(0, ""),
            await CniNode.Run(
                new()
                {
                    ["CNI_COMMAND"] = "DEL",
                    ["CNI_CONTAINERID"] = "c1",
                    ["CNI_IFNAME"] = "eth0",
                },
                _cni.Conf().ToJsonString()
            )
        );
        Assert.Empty(_cni.Node.View.Endpoints);
    }

    [Fact]
    public async Task Parent_defaults_to_the_default_route_interface_when_the_master_key_is_omitted()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(keys: ("master", null)), "c1");
        Assert.Equal("eth0", Assert.Single(_cni.Node.View.Networks).Value.Parent!.Name.Value);
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task VLAN_master_is_created_on_demand()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(keys: ("master", "eth0.10")), "c1");
        Assert.True(Assert.Single(_cni.Node.View.Networks).Value.OwnsParent);
        await _cni.Node.WaitUntilConsistent();
    }

    [Theory]
    [InlineData("l3")]
    [InlineData("l3s")]
    public async Task L3_modes_add_IPv4_and_IPv6_default_routes_without_a_gateway(string mode)
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(
            keys:
            [
                ("mode", mode),
                ("flag", "private"),
                ("mtu", 1400),
                ("ipam", CniNode.ParseObject("""{"subnets":["10.1.0.0/16","2001:db8:1::/64"]}""")),
            ]
        );
        var result = await _cni.AddOrThrow(conf, "c1");
        Assert.Equal("""[{"dst":"0.0.0.0/0"},{"dst":"::/0"}]""", result["routes"]!.ToJsonString());
        Assert.Equal(["10.1.0.2/16", "2001:db8:1::2/64"], result["ips"]!.AsArray().Select(i => (string)i!["address"]!));
        Assert.All(result["ips"]!.AsArray(), i => Assert.Null(i!["gateway"]));
        Assert.Equal(1400, (int)result["interfaces"]![0]!["mtu"]!);
        Assert.Contains("private", _cni.Host.Kernel.ToString(), StringComparison.Ordinal);
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Routes_in_the_ipam_section_replace_the_automatic_default_route()
    {
        _cni.Host.Container("c1");
        var ipam = CniNode.ParseObject(
            """{"type":"ipvland","ranges":[[{"subnet":"10.1.0.0/16","gateway":"10.1.0.254","rangeStart":"10.1.4.0","rangeEnd":"10.1.4.255"}]],"routes":[{"dst":"10.9.0.0/16"},{"dst":"10.8.0.0/16","gw":"10.1.0.7"}]}"""
        );
        var conf = _cni.Conf(keys: ("ipam", ipam));
        var result = await _cni.AddOrThrow(conf, "c1");
        Assert.Equal(
            """[{"dst":"10.9.0.0/16","gw":"10.1.0.254"},{"dst":"10.8.0.0/16","gw":"10.1.0.7"}]""",
            result["routes"]!.ToJsonString()
        );
        Assert.StartsWith("10.1.4.", (string)result["ips"]![0]!["address"]!, StringComparison.Ordinal);
        await _cni.Node.WaitUntilConsistent();

        await _cni.KillNode();
        await _cni.StartNode();
        await _cni.Node.WaitUntilConsistent();
        Assert.Equal(new CniRunResult(0, ""), await _cni.Check(conf, result, "c1"));
    }

    [Theory]
    [InlineData("", "10.1.0.2/16 10.2.0.2/16 2001:db8:1::2/64")]
    [InlineData("IP=10.2.0.9", "10.2.0.9/16 10.1.0.2/16 2001:db8:1::2/64")]
    [InlineData("IP=2001:db8:1::7,10.2.0.9,10.2.0.10", "10.2.0.9/16 10.2.0.10/16 10.1.0.2/16 2001:db8:1::7/64")]
    public async Task Interface_gets_one_address_per_range_set(string args, string addresses)
    {
        _cni.Host.Container("c1");
        var ipam = CniNode.ParseObject(
            """{"subnet":"10.1.0.0/16","ranges":[[{"subnet":"10.2.0.0/16"}],[{"subnet":"2001:db8:1::/64"}]]}"""
        );
        var result = await _cni.AddOrThrow(_cni.Conf(keys: ("ipam", ipam)), "c1", args);
        Assert.Equal(addresses.Split(' '), result["ips"]!.AsArray().Select(i => (string)i!["address"]!));
        Assert.Equal(
            addresses
                .Split(' ')
                .Select(a =>
                    a.StartsWith("10.1", StringComparison.Ordinal) ? "10.1.0.1"
                    : a.StartsWith("10.2", StringComparison.Ordinal) ? "10.2.0.1"
                    : "2001:db8:1::1"
                ),
            result["ips"]!.AsArray().Select(i => (string)i!["gateway"]!)
        );
        await _cni.Node.WaitUntilConsistent();
    }

    [Theory]
    [InlineData("", "10.1.0.2/16 10.2.0.2/16 10.5.0.2/16")]
    [InlineData("IP=10.3.0.9", "10.3.0.9/16 10.1.0.2/16 10.5.0.2/16")]
    public async Task Range_set_with_several_subnets_contributes_one_address(string args, string addresses)
    {
        _cni.Host.Container("c1");
        var ipam = CniNode.ParseObject(
            """{"ranges":[[{"subnet":"10.1.0.0/16"}],[{"subnet":"10.2.0.0/16"},{"subnet":"10.3.0.0/16"}],[{"subnet":"10.5.0.0/16"},{"subnet":"10.6.0.0/16"}]]}"""
        );
        var result = await _cni.AddOrThrow(_cni.Conf(keys: ("ipam", ipam)), "c1", args);
        Assert.Equal(addresses.Split(' '), result["ips"]!.AsArray().Select(i => (string)i!["address"]!));
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task ADD_assigns_several_requested_addresses_and_allocates_the_other_family_automatically()
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(
            keys:
            [
                ("ipam", CniNode.ParseObject("""{"subnets":["10.1.0.0/16","2001:db8:1::/64"]}""")),
                ("runtimeConfig", CniNode.ParseObject("""{"ips":["10.1.0.9/16","10.1.0.8/16"]}""")),
            ]
        );
        var result = await _cni.AddOrThrow(conf, "c1");
        Assert.Equal(
            ["10.1.0.9/16", "10.1.0.8/16", "2001:db8:1::2/64"],
            result["ips"]!.AsArray().Select(i => (string)i!["address"]!)
        );
        Assert.Equal(
            """[{"dst":"0.0.0.0/0","gw":"10.1.0.1"},{"dst":"::/0","gw":"2001:db8:1::1"}]""",
            result["routes"]!.ToJsonString()
        );
        await _cni.Node.WaitUntilConsistent();
        _cni.Host.Container("c2");
        Assert.Contains(
            "Address already in use: 10.1.0.8",
            (
                await _cni.Add(
                    _cni.Conf(keys: ("ipam", CniNode.ParseObject("""{"subnets":["10.1.0.0/16","2001:db8:1::/64"]}"""))),
                    "c2",
                    "IP=10.1.0.7,10.1.0.8"
                )
            )
                .Error()
                .Text,
            StringComparison.Ordinal
        );
        Assert.Single(Assert.Single(_cni.Node.View.Networks).Value.Holders);
    }

    [Fact]
    public async Task A_second_ADD_is_an_error_and_changes_nothing()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        var (kernel, events) = (_cni.Host.Kernel.ToString(), _cni.Node.View.Events);
        var (code, text) = (await _cni.Add(_cni.Conf(), "c1")).Error();
        Assert.Equal(100, code);
        Assert.Contains("already exists in network pods", text, StringComparison.Ordinal);
        Assert.Equal((kernel, events), (_cni.Host.Kernel.ToString(), _cni.Node.View.Events));
    }

    [Fact]
    public async Task Container_can_have_several_interfaces_with_distinct_addresses()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        var second = await _cni.AddOrThrow(
            _cni.Conf(keys: ("ipam", CniNode.ParseObject("""{"routes":[]}"""))),
            "c1",
            ifName: "net1.5"
        );
        Assert.Equal("10.1.0.3/16", (string)second["ips"]![0]!["address"]!);
        Assert.Equal("[]", second["routes"]!.ToJsonString());
        Assert.Equal(["cni.eth0.c1", "cni.net1..5.c1"], _cni.Node.View.Endpoints.Values.Select(e => e.Name).Order());
        await _cni.Delete(_cni.Conf(), "c1");
        Assert.Equal("cni.net1..5.c1", Assert.Single(_cni.Node.View.Endpoints).Value.Name);
    }

    [Fact]
    public async Task ADD_fails_without_side_effects_when_the_interface_name_is_taken()
    {
        _cni.Host.Container("c1");
        var other = _cni.Conf(keys: [("name", "other"), ("ipam", CniNode.ParseObject("""{"subnet":"10.2.0.0/16"}"""))]);
        await _cni.AddOrThrow(other, "c1");
        var before = _cni.Host.Kernel.ToString();
        var (code, text) = (await _cni.Add(_cni.Conf(), "c1")).Error();
        Assert.Equal(100, code);
        Assert.Contains("eth0", text, StringComparison.Ordinal);
        Assert.Single(_cni.Node.View.Endpoints);
        await _cni.Node.WaitUntilConsistent();
        Assert.Equal(before, _cni.Host.Kernel.ToString());
        // The DEL that follows the failed ADD affects only its own network.
        await _cni.Delete(_cni.Conf(), "c1");
        Assert.Single(_cni.Node.View.Endpoints);
    }

    [Theory]
    [InlineData("IP=10.1.0.9", "", "10.1.0.9/16")]
    [InlineData("IgnoreUnknown=1;K8S_POD_NAME=web;IP=10.1.0.9", "", "10.1.0.9/16")]
    [InlineData("", """{"runtimeConfig":{"ips":["10.1.0.9/16"]}}""", "10.1.0.9/16")]
    [InlineData("", """{"args":{"cni":{"ips":["10.1.0.9"]}}}""", "10.1.0.9/16")]
    [InlineData("IP=10.1.0.9", """{"runtimeConfig":{"ips":["10.1.0.9"]}}""", "10.1.0.9/16")]
    public async Task ADD_assigns_a_requested_address(string args, string extraConfig, string address)
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(
            keys: extraConfig.Length == 0 ? [] : [.. CniNode.ParseObject(extraConfig).Select(p => (p.Key, p.Value))]
        );
        Assert.Equal(address, (string)(await _cni.AddOrThrow(conf, "c1", args))["ips"]![0]!["address"]!);
    }

    [Fact]
    public async Task ADD_assigns_a_requested_address_per_family_from_several_ranges()
    {
        _cni.Host.Container("c1");
        const string Ranges =
            """{"ranges":[[{"subnet":"10.1.0.0/16"},{"subnet":"10.2.0.0/16"}],[{"subnet":"2001:db8:1::/64"}]]}""";
        var result = await _cni.AddOrThrow(
            _cni.Conf(keys: ("ipam", CniNode.ParseObject(Ranges))),
            "c1",
            "IP=10.2.0.9,2001:db8:1::9"
        );
        Assert.Equal(["10.2.0.9/16", "2001:db8:1::9/64"], result["ips"]!.AsArray().Select(i => (string)i!["address"]!));
        await _cni.Node.WaitUntilConsistent();
    }

    [Theory]
    [InlineData("10.1.0.0/16", "overlaps")]
    [InlineData("10.1.4.0/24", "overlaps")]
    [InlineData("10.3.0.0", "invalid --subnet 10.3.0.0. Use CIDR notation")]
    [InlineData("224.0.0.0/8", "multicast addresses. Use a unicast prefix")]
    public async Task ADD_with_an_invalid_subnet_fails_without_creating_a_network(string subnet, string text)
    {
        _cni.Host.Container("c1");
        var ipam = new JsonObject { ["subnets"] = new JsonArray("10.1.0.0/16", subnet) };
        var error = (await _cni.Add(_cni.Conf(keys: ("ipam", ipam)), "c1")).Error();
        Assert.Equal(7, error.Code);
        Assert.Contains(text, error.Text, StringComparison.Ordinal);
        Assert.Empty(_cni.Node.View.Networks);
    }

    [Theory]
    [InlineData("IP=10.1.0.2", 100, "Address already in use: 10.1.0.2 is assigned to endpoint cni.eth0.c1")]
    [InlineData("IP=10.9.0.2", 7, "no configured subnet contains IP address 10.9.0.2")]
    [InlineData("IP=10.1.0.1", 100, "is reserved")]
    [InlineData("IP=ten", 7, "invalid IPv4 address")]
    [InlineData("COLOUR=red", 4, "unknown key 'COLOUR'")]
    [InlineData("IP", 4, "not of the form KEY=VALUE")]
    [InlineData("MAC=02:00:00:00:00:09", 2, "share their parent's MAC address")]
    public async Task ADD_with_an_unavailable_address_fails_without_side_effects(string args, int code, string text)
    {
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        await _cni.Node.WaitUntilConsistent();
        var before = (_cni.Host.Kernel.ToString(), _cni.Node.View.Events);
        var error = (await _cni.Add(_cni.Conf(), "c2", args)).Error();
        Assert.Equal(code, error.Code);
        Assert.Contains(text, error.Text, StringComparison.Ordinal);
        Assert.Equal(before, (_cni.Host.Kernel.ToString(), _cni.Node.View.Events));
    }

    [Fact]
    public async Task ADD_preserves_the_results_of_earlier_plugins_in_a_chain()
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(
            keys: (
                "prevResult",
                CniNode.ParseObject(
                    """
                    {"cniVersion":"1.1.0","interfaces":[{"name":"lo","sandbox":"/run/netns/c1"}],"ips":[{"address":"127.0.0.1/8","interface":0}],
                     "routes":[{"dst":"127.0.0.0/8"}],"dns":{"nameservers":["10.0.0.53"]}}
                    """
                )
            )
        );
        var result = await _cni.AddOrThrow(conf, "c1");
        Assert.Equal(["lo", "eth0"], result["interfaces"]!.AsArray().Select(i => (string)i!["name"]!));
        Assert.Equal(
            [("127.0.0.1/8", 0), ("10.1.0.2/16", 1)],
            result["ips"]!.AsArray().Select(i => ((string)i!["address"]!, (int)i["interface"]!))
        );
        Assert.Equal(2, result["routes"]!.AsArray().Count);
        Assert.Equal("""{"nameservers":["10.0.0.53"]}""", result["dns"]!.ToJsonString());
        Assert.Equal(new CniRunResult(0, ""), await _cni.Check(conf, result, "c1"));
    }

    [Fact]
    public async Task ADD_with_a_malformed_prevResult_fails_without_creating_an_endpoint()
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(keys: ("prevResult", CniNode.ParseObject("""{"cniVersion":"1.1.0","interfaces":"lo"}""")));
        Assert.Equal((7, "interfaces: must be a list"), (await _cni.Add(conf, "c1")).Error());
        Assert.Empty(_cni.Node.View.Endpoints);
    }

    [Fact]
    public async Task ADD_without_ipam_takes_the_addresses_and_master_from_prevResult()
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(
            keys:
            [
                ("master", null),
                ("ipam", null),
                (
                    "prevResult",
                    CniNode.ParseObject(
                        """
                        {"cniVersion":"1.1.0","interfaces":[{"name":"eth0"}],"ips":[{"address":"10.1.2.2/24","gateway":"10.1.2.1","interface":0}]}
                        """
                    )
                ),
            ]
        );
        var result = await _cni.AddOrThrow(conf, "c1");
        Assert.Equal("/run/netns/c1", (string)Assert.Single(result["interfaces"]!.AsArray())!["sandbox"]!);
        Assert.Equal("10.1.2.2/24", (string)Assert.Single(result["ips"]!.AsArray())!["address"]!);
        Assert.Equal("eth0", Assert.Single(_cni.Node.View.Networks).Value.Parent!.Name.Value);
        Assert.Equal(new CniRunResult(0, ""), await _cni.Delete(conf, "c1"));

        conf["prevResult"]!["interfaces"]!.AsArray().Add(CniNode.ParseObject("""{"name":"eth1"}"""));
        Assert.Equal(7, (await _cni.Add(conf, "c1")).Error().Code);
    }

    [Fact]
    public async Task ADD_returns_the_configured_DNS_settings()
    {
        _cni.Host.Container("c1");
        var dns = CniNode.ParseObject("""{"nameservers":["10.0.0.53"],"search":["pods.local"]}""");
        Assert.Equal(
            dns.ToJsonString(),
            (await _cni.AddOrThrow(_cni.Conf(keys: ("dns", dns)), "c1"))["dns"]!.ToJsonString()
        );
    }
}
