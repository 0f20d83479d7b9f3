using System.Text.Json.Nodes;
using Akka.Actor;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests CHECK, STATUS, GC and VERSION, which the reference plugin implements partly or not at all.</summary>
public sealed class OperationTests : IAsyncLifetime
{
    private static readonly CniRunResult Success = new(0, "");
    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    [Fact]
    public async Task Journal_records_the_container_ID_as_the_caller_of_ADD_and_DEL()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        await _cni.Delete(_cni.Conf(), "c1");
        // Only root may name the caller.
        var caller = Environment.IsPrivilegedProcess ? "CNI, container c1" : $"user {Environment.UserName}";
        var eventNames = JournalChanges.Load(_cni.Host.Journal, caller).Events.Select(e => e.Name).ToList();
        Assert.All(["NetworkCreated", "AddressAllocated", "EndpointJoined", "EndpointRemoved"], e =>
            Assert.Contains(e, eventNames)
        );
    }

    [Fact]
    public async Task CHECK_detects_missing_container_state_without_repairing_it()
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf();
        var result = await _cni.AddOrThrow(conf, "c1");
        Assert.Equal(Success, await _cni.Check(conf, result, "c1"));

        _cni.Host.Kernel.RemoveLink("eth0");
        Assert.Equal(7, await GetCheckErrorCode(result));
        _cni.Host.Kernel.AddLink("eth0", "10.0.0.1/24");
        await _cni.Node.Reconcile();
        Assert.Equal(0, (await _cni.Check(conf, Without(result, "mac"), "c1")).Exit);
        _cni.Host.EndContainer("c1");
        Assert.NotEqual(0, (await _cni.Check(conf, result, "c1")).Exit);

        async Task<int> GetCheckErrorCode(JsonNode previousResult) =>
            (await _cni.Check(conf, previousResult, "c1")).Error().Code;
    }

    [Fact]
    public async Task CHECK_fails_when_prevResult_differs_from_the_actual_state()
    {
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        var conf = _cni.Conf();
        var result = await _cni.AddOrThrow(conf, "c1");
        (string What, string Was, string Is)[] changes =
        [
            ("the address", "10.1.0.2/16", "10.1.0.3/16"),
            ("the interface", "\"name\":\"eth0\"", "\"name\":\"eth1\""),
            ("the MAC", "\"mac\":\"02", "\"mac\":\"0a"),
        ];
        foreach (var (what, was, @is) in changes)
        {
            var changed = JsonNode.Parse(result.ToJsonString().Replace(was, @is, StringComparison.Ordinal))!;
            Assert.NotEqual(result.ToJsonString(), changed.ToJsonString());
            Assert.Equal((what, 101), (what, (await _cni.Check(conf, changed, "c1")).Error().Code));
        }

        Assert.Equal(101, (await _cni.Check(conf, result, "c2")).Error().Code);
        Assert.Equal(7, (await _cni.Check(_cni.Conf(keys: ("mode", "l3")), result, "c1")).Error().Code);
        Assert.Equal(7, (await _cni.Run("CHECK", conf, "c1")).Error().Code);
    }

    /// <summary>
    /// During CHECK, prevResult is this plugin's own ADD result. The eth0 in it is the container's interface and must
    /// not be used as the parent interface.
    /// </summary>
    [Theory]
    [InlineData(null)]
    [InlineData("""{"subnet":"10.1.0.0/16"}""")]
    public async Task CHECK_succeeds_when_the_configuration_omits_the_master_key(string? ipam)
    {
        _cni.Host.Container("c1");
        var conf = _cni.Conf(keys: [("master", null), ("ipam", ipam is null ? null : CniNode.ParseObject(ipam))]);
        Assert.Equal(Success, await _cni.Check(conf, await _cni.AddOrThrow(conf, "c1"), "c1"));
    }

    [Fact]
    public async Task STATUS_ignores_a_container_ID_that_would_break_the_HTTP_request() =>
        Assert.Equal(Success, await _cni.Run("STATUS", _cni.Conf(), container: "c1\r\nnot a header"));

    [Fact]
    public async Task STATUS_succeeds_before_and_after_the_network_is_created()
    {
        Assert.Empty(await _cni.GetStatusWarnings(_cni.Conf()));
        Assert.Empty(_cni.Node.View.Networks);
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        Assert.Empty(await _cni.GetStatusWarnings(_cni.Conf()));
    }

    [Fact]
    public async Task STATUS_claims_the_first_block_of_a_routed_network_and_another_check_does_not()
    {
        await Docker.FirstBlockTests.AddHost(_cni.Node);
        var pods = await _cni.Node.Create("pods", CniNode.Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        await _cni.Node.WaitUntilConsistent();
        await _cni.Node.AssertSuccess<NetworkReply>(new CheckNetworkCommand("pods", null));
        Assert.Equal(0, await CountBlocks());

        Assert.Empty(await _cni.GetStatusWarnings(_cni.Conf(keys: [("network", "pods"), ("ipam", null)])));

        // Only root may name the caller.
        Assert.Equal(Environment.IsPrivilegedProcess ? 1 : 0, await CountBlocks());

        // A dry run is answered only after the claim.
        async Task<int> CountBlocks()
        {
            var update = new PrepareUpdateRequest(pods, _cni.Node.View.Networks[pods].Spec!, IsDryRun: true);
            await _cni.Node.Networks.Ask<object>(new Surrender(pods) { Update = update });
            return (await _cni.Node.Catalogue()).Networks[pods].Blocks.Count;
        }
    }

    [Fact]
    public async Task STATUS_warns_when_one_of_two_IPv4_range_sets_has_no_free_address()
    {
        var conf = _cni.Conf(
            keys: (
                "ipam",
                CniNode.ParseObject("""{"ranges":[[{"subnet":"10.1.0.0/16"}],[{"subnet":"10.2.0.0/30"}]]}""")
            )
        );
        _cni.Host.Container("c1");
        Assert.Empty(await _cni.GetStatusWarnings(conf));
        await _cni.AddOrThrow(conf, "c1"); // 10.2.0.1 is the gateway, so this takes the only address, 10.2.0.2
        var text = await _cni.GetStatusWarnings(conf);
        Assert.Contains("no free address in 10.2.0.0/30", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task STATUS_warns_only_when_every_subnet_of_a_range_set_is_exhausted()
    {
        var conf = _cni.Conf(
            keys: (
                "ipam",
                CniNode.ParseObject(
                    """{"ranges":[[{"subnet":"10.1.0.0/16"}],[{"subnet":"10.2.0.0/30"},{"subnet":"10.2.0.4/30"}]]}"""
                )
            )
        );
        Assert.Empty(await _cni.GetStatusWarnings(conf));
        foreach (var (container, address) in new[] { ("c1", "10.2.0.2/30"), ("c2", "10.2.0.6/30") })
        {
            _cni.Host.Container(container);
            Assert.Empty(await _cni.GetStatusWarnings(conf));
            Assert.Equal(address, (string)(await _cni.AddOrThrow(conf, container))["ips"]![1]!["address"]!);
        }

        Assert.Contains("no free address in 10.2.0.0/29", await _cni.GetStatusWarnings(conf), StringComparison.Ordinal);
    }

    [Fact]
    public async Task STATUS_reports_a_missing_parent()
    {
        var (code, text) = (await _cni.Run("STATUS", _cni.Conf(keys: ("master", "eth9")))).Error();
        Assert.Equal(51, code);
        Assert.Contains("eth9 was not found", text, StringComparison.Ordinal);

        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        _cni.Host.Kernel.RemoveLink("eth0");
        await _cni.Node.Reconcile();
        Assert.Equal(51, (await _cni.Run("STATUS", _cni.Conf())).Error().Code);
    }

    [Fact]
    public async Task STATUS_warns_until_the_kernel_supports_ipvlan()
    {
        _cni.Host.Kernel.Features = KernelFeatures.Complete with
        {
            IpvlanProblem = "This kernel has no ipvlan links: try `modprobe ipvlan`.",
        };
        var text = await _cni.GetStatusWarnings(_cni.Conf());
        Assert.Contains("modprobe ipvlan", text, StringComparison.Ordinal);

        _cni.Host.Kernel.Features = KernelFeatures.Complete;
        Assert.Empty(await _cni.GetStatusWarnings(_cni.Conf()));
    }

    [Fact]
    public async Task STATUS_and_ADD_report_address_exhaustion()
    {
        var conf = _cni.Conf(keys: ("ipam", CniNode.ParseObject("""{"subnet":"10.1.0.0/30"}""")));
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        await _cni.AddOrThrow(conf, "c1");
        var text = await _cni.GetStatusWarnings(conf);
        Assert.Contains("no free IPv4 address", text, StringComparison.Ordinal);
        var error = (await _cni.Add(conf, "c2")).Error();
        Assert.Equal(100, error.Code);
        Assert.Contains("no available IPv4 addresses", error.Text, StringComparison.Ordinal);
        await _cni.Delete(conf, "c1");
        Assert.Empty(await _cni.GetStatusWarnings(conf));
    }

    [Fact]
    public async Task Network_referenced_by_name_is_used_but_never_created()
    {
        var conf = _cni.Conf(keys: [("network", "db_net"), ("master", null), ("ipam", null)]);
        _cni.Host.Container("c1");
        Assert.Contains(
            "network db_net not found",
            (await _cni.Add(conf, "c1")).Error().Text,
            StringComparison.Ordinal
        );
        Assert.NotEmpty(await _cni.GetStatusWarnings(conf));
        await _cni.Node.Create("db_net", "10.7.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"), ("mtu", "1400"));
        Assert.Empty(await _cni.GetStatusWarnings(conf));
        Assert.Equal("10.7.0.2/24", (string)(await _cni.AddOrThrow(conf, "c1"))["ips"]![0]!["address"]!);
        Assert.Equal("cni-pods.eth0.c1", Assert.Single(_cni.Node.View.Endpoints).Value.Name);
        Assert.Equal(Success, await _cni.Delete(conf, "c1"));
    }

    [Theory]
    [InlineData("mode", "\"l3\"", "has ipvlan_mode=l2, not ipvlan_mode=l3")]
    [InlineData("flag", "\"vepa\"", "has ipvlan_flag=bridge, not ipvlan_flag=vepa")]
    [InlineData("master", "\"eth0.7\"", "has parent eth0 on host h1, but eth0.7 was requested")]
    [InlineData(
        "ipam",
        """{"subnet":"10.1.0.0/16","gateway":"10.1.0.9"}""",
        "has the gateway 10.1.0.1 in 10.1.0.0/16, not 10.1.0.9"
    )]
    public async Task ADD_fails_with_advice_when_the_configuration_differs_from_the_existing_network(
        string key,
        string value,
        string difference
    )
    {
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        var (code, text) = (await _cni.Add(_cni.Conf(keys: (key, JsonNode.Parse(value))), "c2")).Error();
        Assert.Equal(7, code);
        Assert.Contains("network pods " + difference, text, StringComparison.Ordinal);
        Assert.Contains("use a different name", text, StringComparison.Ordinal);
        Assert.Single(_cni.Node.View.Endpoints);
    }

    [Fact]
    public async Task GC_removes_only_stale_attachments_of_its_own_configuration()
    {
        foreach (var n in Enumerable.Range(1, 6))
            _cni.Host.Container($"c{n}");
        var conf = _cni.Conf();
        await _cni.AddOrThrow(conf, "c1");
        await _cni.AddOrThrow(conf, "c2");
        await _cni.AddOrThrow(conf, "c3");
        await _cni.Node.Join("pods", "c4", "by-hand");
        await _cni.AddOrThrow(_cni.Conf(keys: [("name", "others"), ("network", "pods"), ("ipam", null)]), "c5");
        await _cni.AddOrThrow(
            _cni.Conf(keys: [("name", "more"), ("ipam", CniNode.ParseObject("""{"subnet":"10.2.0.0/16"}"""))]),
            "c6"
        );

        conf["cni.dev/valid-attachments"] = JsonNode.Parse(
            """[{"containerID":"c2","ifname":"eth0"},{"containerID":"c9","ifname":"eth0"},{"containerID":"c3","ifname":"eth1"}]"""
        );
        Assert.Equal(Success, await _cni.Run("GC", conf));
        Assert.Equal(
            ["by-hand", "cni-others.eth0.c5", "cni.eth0.c2", "cni.eth0.c6"],
            _cni.Node.View.Endpoints.Values.Select(e => e.Name).Order(StringComparer.Ordinal)
        );
        await _cni.Node.WaitUntilConsistent();

        conf["cni.dev/valid-attachments"] = null; // Go runtimes serialize an empty list as null
        Assert.Equal(Success, await _cni.Run("GC", conf));
        Assert.Equal(3, _cni.Node.View.Endpoints.Count);
        Assert.Equal(7, (await _cni.Run("GC", _cni.Conf())).Error().Code);
        Assert.Equal(3, _cni.Node.View.Endpoints.Count);
    }

    [Fact]
    public async Task GC_ignores_another_configuration_that_shares_its_name_prefix()
    {
        await _cni.Node.Create("blue", "10.7.0.0/24", ("parent", "eth0"));
        var (a, longer) = (CreateConfig("a"), CreateConfig("a.b"));
        _cni.Host.Container("c1");
        _cni.Host.Container("c2");
        await _cni.AddOrThrow(a, "c1");
        await _cni.AddOrThrow(longer, "c2");
        a["cni.dev/valid-attachments"] = new JsonArray();
        Assert.Equal(Success, await _cni.Run("GC", a));
        Assert.Equal("cni-a..b.eth0.c2", Assert.Single(_cni.Node.View.Endpoints).Value.Name);

        JsonObject CreateConfig(string name) =>
            _cni.Conf(keys: [("name", name), ("network", "blue"), ("master", null), ("ipam", null)]);
    }

    /// <summary>
    /// The configuration's network was never created. Users can select a network by ID prefix, but a configuration must
    /// match by name only.
    /// </summary>
    [Fact]
    public async Task GC_and_DEL_do_not_treat_the_configuration_name_as_a_network_ID_prefix()
    {
        _cni.Host.Container("c1");
        await _cni.AddOrThrow(_cni.Conf(), "c1");
        var conf = _cni.Conf(keys: ("name", Assert.Single(_cni.Node.View.Networks).Key.Value[..2]));
        Assert.Equal(Success, await _cni.Delete(conf, "c1"));
        Assert.Single(_cni.Node.View.Endpoints);
        conf["cni.dev/valid-attachments"] = new JsonArray();
        Assert.Equal(Success, await _cni.Run("GC", conf));
        Assert.Single(_cni.Node.View.Endpoints);
    }

    [Fact]
    public async Task VERSION_needs_neither_node_nor_configuration()
    {
        await _cni.KillNode();
        Assert.Equal(
            """{"cniVersion":"1.1.0","supportedVersions":["0.1.0","0.2.0","0.3.0","0.3.1","0.4.0","1.0.0","1.1.0"]}"""
                + "\n",
            (await CniNode.Run(new() { ["CNI_COMMAND"] = "VERSION" }, """{"cniVersion":"0.4.0"}""")).Out
        );
    }

    private static JsonNode Without(JsonNode result, string key)
    {
        var copy = result.DeepClone();
        copy["interfaces"]![0]!.AsObject().Remove(key);
        return copy;
    }
}
