using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Policy;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests configurations that share a subnet, span subnets or change over time.</summary>
public sealed class SharedNetworkTests : IAsyncLifetime
{
    private const string DefaultRoute = """{"dst":"0.0.0.0/0","gw":"10.1.0.1"}""";
    private static readonly CniRunResult Success = new(0, "");
    private CniNode _cni = null!;

    private NetworkSpec Network => Assert.Single(_cni.Node.View.Networks).Value.Spec!;

    public async Task InitializeAsync()
    {
        _cni = await CniNode.Start();
        foreach (var n in Enumerable.Range(1, 6))
            _cni.Host.Container($"c{n}");
        // Returns the "result" object in the configuration.
        _cni.InstallPlugin(
            "fixed",
            """[ $CNI_COMMAND != ADD ] || echo "$conf" | sed 's/.*"result"://; s/,"end".*//'"""
        );
    }

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    [Fact]
    public async Task Two_definitions_in_one_subnet_share_a_network_and_never_an_address()
    {
        var (one, two) = (Fixed("one", "10.1.0.5/24"), Fixed("two", "10.1.0.6/24"));
        await _cni.AddOrThrow(one, "c1");
        var result = await _cni.AddOrThrow(two, "c2");

        Assert.Equal("one", Network.Name);
        Assert.Equal(100, (await _cni.Add(Fixed("three", "10.1.0.5/16"), "c3")).Error().Code);
        Assert.Equal(Success, await _cni.Check(two, result, "c2"));
        Assert.Equal(Success, await _cni.Run("STATUS", two));
        Assert.Equal(Success, await _cni.Delete(one, "c2"));
        Assert.Equal(["cni-two.eth0.c2", "cni.eth0.c1"], GetEndpoints());
        Assert.Equal(Success, await _cni.Delete(two, "c2"));
        Assert.Equal(["cni.eth0.c1"], GetEndpoints());
    }

    [Fact]
    public async Task GC_and_deferred_DEL_remove_only_their_own_endpoints_in_a_shared_network()
    {
        var two = Fixed("two", "10.1.0.6/24");
        await _cni.AddOrThrow(Fixed("one", "10.1.0.5/24"), "c1");
        await _cni.AddOrThrow(two, "c2");
        await _cni.AddOrThrow(Fixed("two", "10.1.0.7/24"), "c3");

        two["cni.dev/valid-attachments"] = JsonNode.Parse("""[{"containerID":"c2","ifname":"eth0"}]""");
        Assert.Equal(Success, await _cni.Run("GC", two));
        Assert.Equal(["cni-two.eth0.c2", "cni.eth0.c1"], GetEndpoints());

        await _cni.KillNode();
        Assert.Equal(Success, await _cni.Delete(two, "c2"));
        await _cni.StartNode();
        Assert.Equal(["cni.eth0.c1"], GetEndpoints());
    }

    [Fact]
    public async Task Concurrent_first_pods_of_different_definitions_and_subnets_all_join()
    {
        await Task.WhenAll(
            Enumerable.Range(1, 6).Select(n => _cni.AddOrThrow(Fixed($"n{n % 2}", $"10.1.{n % 3}.{n}/24"), $"c{n}"))
        );
        Assert.Equal(3, _cni.Node.View.Networks.Values.Sum(n => n.Spec!.Subnets.Length));
        await _cni.Node.WaitUntilConsistent();
    }

    [Theory]
    [InlineData("10.2.0.1/24", "10.2.0.0/24")]
    [InlineData("10.1.0.9/32", null)]
    [InlineData("10.1.7.9/16", "10.1.7.9/32")]
    public async Task Pod_keeps_its_prefix_length_and_the_network_gains_what_it_lacks(string address, string? added)
    {
        await _cni.AddOrThrow(Fixed("one", "10.1.0.5/24"), "c1");
        var result = await _cni.AddOrThrow(Fixed("one", address), "c2");

        Assert.Equal(address, (string)result["ips"]![0]!["address"]!);
        Assert.Equal(added, Network.Subnets.Skip(1).SingleOrDefault()?.Prefix.ToString());
        await _cni.KillNode();
        await _cni.StartNode();
        Assert.Equal(Success, await _cni.Check(Fixed("one", address), result, "c2"));
    }

    [Fact]
    public async Task Edited_MTU_applies_to_new_pods_only()
    {
        foreach (var (container, mtu) in new[] { ("c1", 1400), ("c2", 1300), ("c3", 0) })
        {
            var result = await _cni.AddOrThrow(_cni.Conf(keys: ("mtu", mtu)), container);
            Assert.Equal(mtu == 0 ? 1500 : mtu, (int)result["interfaces"]![0]!["mtu"]!);
        }

        await _cni.KillNode();
        await _cni.StartNode();
        await _cni.Node.WaitUntilConsistent();
        Assert.All(["mtu 1400", "mtu 1300"], mtu =>
            Assert.Contains(mtu, _cni.Host.Kernel.ToString(), StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Network_gets_the_MTU_of_its_first_configuration_and_its_pods_follow_an_update()
    {
        await _cni.AddOrThrow(_cni.Conf(keys: ("mtu", 1400)), "c1");
        Assert.Equal(1400, Network.Settings.Mtu);

        var change = new NetworkChange
        {
            Add = new() { Name = "", Options = Network.Options.Clear().Add("mtu", "1300") },
        };
        await _cni.Node.AssertSuccess<NetworkUpdatedReply>(new UpdateNetworkCommand("pods", change));

        await _cni.Node.WaitUntilConsistent();
        Assert.Contains("mtu 1300", _cni.Host.Kernel.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10.1.9.0/24", true)]
    [InlineData("10.1.0.0/16", false)]
    public async Task Pod_starts_with_a_range_that_its_network_lacks_and_warns_if_outside_it(string range, bool warns)
    {
        await _cni.Node.Create("pods", "10.1.0.0/16", ("parent", "eth0"));
        var ipam = JsonNode.Parse($$"""{"subnet":"10.1.0.0/16","ipRange":"{{range}}"}""");
        using var warnings = new MemoryStream();

        (await _cni.Run("ADD", _cni.Conf(keys: ("ipam", ipam)), "c1", warnings: warnings)).Result();

        var text = Encoding.UTF8.GetString(warnings.ToArray());
        Assert.Equal(warns, text.Contains("outside the configured range", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Network_without_the_label_keeps_its_MTU_and_refuses_another_range()
    {
        await _cni.Node.Create("pods", "10.1.0.0/16", ("parent", "eth0"), ("mtu", "1400"));
        var ipam = JsonNode.Parse("""{"subnet":"10.1.0.0/16","rangeStart":"10.1.9.1","rangeEnd":"10.1.9.9"}""");

        var refused = await _cni.Add(_cni.Conf(keys: ("ipam", ipam)), "c1");
        var result = await _cni.AddOrThrow(_cni.Conf(), "c1");

        Assert.Contains("does not allocate from the range", refused.Error().Text, StringComparison.Ordinal);
        Assert.Equal(1400, (int)result["interfaces"]![0]!["mtu"]!);
    }

    [Fact]
    public async Task Of_two_first_pods_with_one_subnet_on_different_parents_one_joins_its_own_and_one_is_refused()
    {
        _cni.Host.Kernel.AddLink("eth1");
        string[] parents = ["eth0", "eth1"];
        var configurations = parents.Select(parent => _cni.Conf(keys: [("master", parent)])).ToList();
        for (var round = 0; round < 10; round++)
        {
            var results = await Task.WhenAll(configurations.Select((c, n) => _cni.Add(c, $"c{n + 1}")));

            var (winner, _) = Assert.Single(results.Index(), r => r.Item.Exit == 0);
            Assert.Equal(parents[winner], $"{Assert.Single(_cni.Node.View.Networks).Value.Parent!.Name}");
            Assert.Equal(Success, await _cni.Delete(configurations[winner], $"c{winner + 1}"));
        }
    }

    [Fact]
    [Trait("run", "ci")]
    public async Task First_pod_joins_although_a_concurrent_definition_of_its_network_has_a_missing_parent()
    {
        for (var round = 0; round < 30; round++)
        {
            var (invalid, valid) = (_cni.Conf(keys: ("master", "eth9")), _cni.Conf());

            var results = await Task.WhenAll(_cni.Add(invalid, "c1"), _cni.Add(valid, "c2"));

            Assert.True(results is [{ Exit: 1 }, { Exit: 0 }], string.Join('\n', results.AsEnumerable()));
            Assert.Equal(Success, await _cni.Delete(valid, "c2"));
            await _cni.Node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("pods"));
        }
    }

    [Fact]
    public async Task Edited_master_and_mode_apply_once_the_pods_are_gone()
    {
        _cni.Host.Kernel.AddLink("eth1");
        var edited = _cni.Conf(keys: [("master", "eth1"), ("mode", "l3")]);
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        Assert.Equal(7, (await _cni.Add(edited, "c2")).Error().Code);

        await _cni.Delete(_cni.Conf(), "c1");
        await _cni.AddOrThrow(edited, "c2");

        Assert.Equal(
            ("eth0", "eth1", IpvlanMode.L3),
            (Network.Parents.Name, Network.Parents.ForHost("h1"), Network.Mode)
        );
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Edited_mode_is_refused_while_another_runtime_shares_the_network()
    {
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        await _cni.Delete(_cni.Conf(), "c1");
        await _cni.Node.AssertSuccess<NetworkUpdatedReply>(
            new UpdateNetworkCommand("pods", NetworkUsers.Add("docker-1", "h1"))
        );

        Assert.Equal(7, (await _cni.Add(_cni.Conf(keys: ("mode", "l3")), "c2")).Error().Code);
        Assert.Equal(IpvlanMode.L2, Network.Mode);
    }

    [Fact]
    public async Task Built_in_IPAM_allocates_only_from_the_subnets_and_range_of_its_definition()
    {
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        var result = await _cni.AddOrThrow(BuiltIn("pods", """{"subnet":"10.2.0.0/16"}"""), "c2");
        Assert.Equal("10.2.0.2/16", (string)Assert.Single(result["ips"]!.AsArray())!["address"]!);
        result = await _cni.AddOrThrow(BuiltIn("other", """{"subnet":"10.2.0.0/16"}"""), "c3");
        Assert.Equal("10.2.0.3/16", (string)result["ips"]![0]!["address"]!);

        var ranged = BuiltIn("other", """{"subnet":"10.2.0.0/16","ipRange":"10.2.9.0/24"}""");
        Assert.Contains("range 10.2.9.0/24", (await _cni.Add(ranged, "c4")).Error().Text, StringComparison.Ordinal);

        JsonObject BuiltIn(string name, string ipam) =>
            _cni.Conf(keys: [("name", name), ("ipam", JsonNode.Parse(ipam))]);
    }

    [Fact]
    public async Task Closed_configuration_closes_its_own_network_and_is_refused_by_another_open_one()
    {
        await _cni.AddOrThrow(Fixed("one", "10.1.0.5/24"), "c1");
        var (own, other) = (Fixed("one", "10.1.0.6/24"), Fixed("two", "10.1.0.7/24"));
        (own["policy"], other["policy"]) = ("closed", "closed");

        var refused = (await _cni.Add(other, "c3")).Error();
        Assert.Contains("'ipvlanctl network update -o policy=closed one'", refused.Text, StringComparison.Ordinal);

        await _cni.AddOrThrow(own, "c2");
        Assert.Equal(PolicyOption.Closed, PolicyOption.GetValue(Network));
        await _cni.AddOrThrow(other, "c3");
    }

    [Fact]
    public async Task Network_of_an_operator_is_joined_but_never_changed()
    {
        _cni.Host.Kernel.AddLink("eth1");
        await _cni.Node.Create("lan", "10.1.0.0/24", ("parent", "eth0"));
        var before = Network;
        JsonObject[] differing = [Fixed("lan", "10.2.0.5/24"), Fixed("lan", "10.1.0.5/24"), Fixed("b", "10.1.0.5/24")];
        (differing[1]["mode"], differing[2]["master"]) = ("l3", "eth1");

        foreach (var conf in differing)
            Assert.Equal(7, (await _cni.Add(conf, "c1")).Error().Code);
        await _cni.AddOrThrow(Fixed("b", "10.1.0.5/24"), "c1");

        Assert.Equal(before, Network);
    }

    [Theory]
    [InlineData("l3", "", null, "[]")]
    [InlineData("l2", DefaultRoute, null, $"[{DefaultRoute}]")]
    [InlineData("l2", DefaultRoute, false, """[{"dst":"0.0.0.0/0","gw":"10.1.0.1","priority":1}]""")]
    public async Task Second_network_takes_over_the_default_route_only_if_its_routes_ask_for_it(
        string mode,
        string route,
        bool? providesDefault,
        string expected
    )
    {
        _cni.Host.Kernel.AddSandboxLink("/run/netns/c1", "eth0");
        _cni.Host.Kernel.AddSandboxRoute("/run/netns/c1", Route.Default(IpFamily.V4, null, LinkName.Parse("eth0")));
        var conf = Fixed("side", "10.1.0.5/24", route);
        (conf["mode"], conf["defaultRoute"]) = (mode, providesDefault);

        var result = await _cni.AddOrThrow(conf, "c1", ifName: "net1");

        Assert.Equal(expected, result["routes"]!.ToJsonString());
        Assert.Equal(Success, await _cni.Check(conf, result, "c1", "net1"));
    }

    [Fact]
    public async Task IPv6_route_of_a_second_network_gets_the_next_free_metric()
    {
        const string Route = """{"dst":"2001:db8:9::/64"}""";
        await _cni.AddOrThrow(Fixed("one", "2001:db8:1::5/64", Route), "c1");

        var result = await _cni.AddOrThrow(Fixed("two", "2001:db8:2::5/64", Route), "c1", ifName: "net1");

        Assert.Equal(1025, (int?)Assert.Single(result["routes"]!.AsArray())!["priority"]);
    }

    [Fact]
    public async Task Routes_that_cannot_carry_traffic_are_left_out()
    {
        const string Routes = """{"dst":"::/0"},{"dst":"10.9.0.0/16","priority":9},{"dst":"10.9.0.0/16"}""";
        var result = await _cni.AddOrThrow(Fixed("one", "10.1.0.5/24", Routes), "c1");
        Assert.Equal("""[{"dst":"10.9.0.0/16"}]""", result["routes"]!.ToJsonString());
    }

    private JsonObject Fixed(string name, string address, string routes = "")
    {
        var ipam = $$"""{"type":"fixed","result":{"ips":[{"address":"{{address}}"}],"routes":[{{routes}}]},"end":0}""";
        return _cni.Conf(keys: [("name", name), ("ipam", JsonNode.Parse(ipam))]);
    }

    private IEnumerable<string> GetEndpoints() =>
        _cni.Node.View.Endpoints.Values.Select(e => e.Name).Order(StringComparer.Ordinal);
}
