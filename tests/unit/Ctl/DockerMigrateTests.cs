using System.Text.Json.Nodes;
using IpvlanActors.Api;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

public sealed class DockerMigrateTests : IAsyncLifetime
{
    /// <summary>Store the plan, three disconnects, remove, create, three connects, delete the plan.</summary>
    private const int Steps = 10;

    private FakeEngine _docker = null!;
    private FakeNode _node = null!;

    public static TheoryData<int, bool> Interruptions
    {
        get
        {
            var data = new TheoryData<int, bool>();
            foreach (var step in Enumerable.Range(1, Steps))
            {
                data.Add(step, false);
                data.Add(step, true);
            }

            return data;
        }
    }

    private JsonNode Pool => _docker.Lan["IPAM"]!["Config"]![0]!;

    public async Task InitializeAsync()
    {
        _docker = await FakeEngine.Start();
        _node = (await FakeNode.Start())
            .On("GET /v1/networks", "[]")
            .On("GET /v1/cluster", new ClusterStatus("h1", "h1", []), c => c.ClusterStatus)
            .OnNoContent("POST /v1/networks/lan/check");
    }

    public async Task DisposeAsync()
    {
        await _docker.DisposeAsync();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task Migration_keeps_the_settings_and_reports_the_interruption_of_running_containers()
    {
        var result = await Migrate();

        Assert.Equal((0, Steps), (result.Code, _docker.Changes));
        Assert.Matches("^ipvlanctl: note: if Docker created eth0.20, .*\n$", result.Error);
        AssertUses("ipvland");
        Assert.Matches(@"\nweb +running +10\.1\.0\.2 +www +\d+\.\d\d s\n", result.Out);
        Assert.Matches(@"\njob +stopped +10\.1\.0\.7 +cron +-\n", result.Out);
        Assert.Equal("Network lan already uses driver ipvland.\n", (await Migrate()).Out);
    }

    [Fact]
    public async Task Dry_run_lists_the_containers_and_changes_nothing()
    {
        var result = await Migrate("--dry-run --format json");
        var report = JsonNode.Parse(result.Out)!;

        Assert.Contains("if Docker created eth0.20, it deletes that link", result.Error, StringComparison.Ordinal);
        Assert.Equal(("planned", 0), ((string?)report["result"], _docker.Changes));
        Assert.Equal(["db", "job", "web"], report["containers"]!.AsArray().Select(c => (string?)c!["name"]));
        Assert.Single(_docker.Networks);
    }

    [Theory]
    [MemberData(nameof(Interruptions))]
    public async Task Interrupted_migration_is_resumed_or_rolled_back(int step, bool rollBack)
    {
        _docker.BreakAfter = step;
        Assert.Equal(3, (await Migrate()).Code);
        _docker.BreakAfter = int.MaxValue;

        Assert.Equal(0, (await Migrate(rollBack ? "--rollback" : "")).Code);

        AssertUses(rollBack ? "ipvlan" : "ipvland");
    }

    [Fact]
    public async Task Failed_connect_rolls_every_container_back()
    {
        _docker.Rejected = "db";

        var result = await Migrate();

        Assert.Equal(1, result.Code);
        Assert.Contains("failed to connect container db: rejected", result.Error, StringComparison.Ordinal);
        Assert.StartsWith("Network lan was rolled back", result.Out, StringComparison.Ordinal);
        AssertUses("ipvlan");
    }

    [Fact]
    public async Task Resume_handles_containers_that_were_removed_or_got_another_address()
    {
        _docker.BreakAfter = 6; // The new network exists, and no container is connected.
        await Migrate();
        _docker.BreakAfter = int.MaxValue;
        _docker.Containers.RemoveAll(c => (string?)c["Id"] == "job");
        _docker.GetConnections("db")["lan"] = new JsonObject { ["IPAddress"] = "10.1.0.2" };

        var result = await Migrate();

        Assert.Matches(@"\njob +removed ", result.Out);
        Assert.Matches(@"\nweb +running .* at most \d", result.Out);
        Assert.Equal("10.1.0.9", (string?)_docker.GetConnections("db")["lan"]!["IPAddress"]);
    }

    [Fact]
    public async Task Container_connected_after_the_start_is_not_left_without_a_network()
    {
        _docker.BreakAfter = 1;
        await Migrate();
        _docker.BreakAfter = int.MaxValue;
        _docker.Add("late", "exited", "{}");

        Assert.Contains("container late was connected after", (await Migrate()).Error, StringComparison.Ordinal);

        Assert.Equal(FakeEngine.OriginalId, (string?)Assert.Single(_docker.Networks)["Id"]);
    }

    [Fact]
    public async Task Last_address_of_a_container_that_lost_power_does_not_become_fixed()
    {
        _docker.Add("old", "exited", """{"IPAddress":"10.1.0.2"}""");

        Assert.Equal(0, (await Migrate()).Code);

        Assert.Null(_docker.GetConnections("old")["lan"]!["IPAMConfig"]?["IPv4Address"]);
    }

    [Fact]
    public async Task Refusal_lists_every_problem_and_changes_nothing()
    {
        _docker.Lan["Internal"] = true;
        _docker.Lan["IPAM"]!["Driver"] = "dhcp";
        _docker.Containers[0]["HostConfig"]!["NetworkMode"] = FakeEngine.OriginalId;
        _docker.Add("loop", "restarting", """{"IPAMConfig":{"IPv4Address":"10.1.0.254"}}""");
        _docker.Add("typo", "exited", """{"IPAMConfig":{"IPv4Address":"10.7.0.1"}}""");
        _node
            .On("GET /v1/cluster", new ClusterStatus("h1", "", []), c => c.ClusterStatus)
            .Refuse("POST /v1/networks/lan/check", 409, new ProblemReason("parent-in-use", "eth0.20 is in L3 mode"));

        var result = await Migrate();

        Assert.Equal((1, "", 0), (result.Code, result.Out, _docker.Changes));
        Assert.All(
            [
                "is internal",
                "IPAM driver dhcp",
                "web refers to",
                "loop is restarting",
                "the gateway",
                "typo is outside",
                "registry",
                "L3 mode",
            ],
            text => Assert.Contains(text, result.Error, StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("10.1.0.1/24", "10.1.0.100/28", "10.1.0.96/28")]
    [InlineData("10.1.0.0/24", "10.1.0.0/16", "10.1.0.0/24")]
    public async Task Pool_of_an_older_Docker_is_rewritten_in_both_definitions(string subnet, string range, string kept)
    {
        (Pool["Subnet"], Pool["IPRange"]) = (subnet, range);
        _docker.Rejected = "db";

        var result = await Migrate();

        Assert.Contains($"--ip-range {range} becomes {kept}", result.Error, StringComparison.Ordinal);
        Assert.Equal($"ipvlan 10.1.0.0/24 {kept}", $"{_docker.Lan["Driver"]} {Pool["Subnet"]} {Pool["IPRange"]}");
        _docker.Rejected = null;
        (Pool["Subnet"], Pool["IPRange"]) = (subnet, range);
        await Migrate();
        Assert.Equal($"ipvland 10.1.0.0/24 {kept}", $"{_docker.Lan["Driver"]} {Pool["Subnet"]} {Pool["IPRange"]}");
    }

    [Theory]
    [InlineData("", "ipvland")]
    [InlineData("--rollback", "ipvlan")]
    public async Task Network_that_an_earlier_release_lost_to_host_bits_is_restored(string options, string driver)
    {
        _docker.BreakAfter = 5; // The network is removed.
        await Migrate();
        _docker.BreakAfter = int.MaxValue;
        var plan = Assert.Single(_docker.Networks)["Labels"]!["ipvland.migration"]!;
        plan.ReplaceWith($"{plan}".Replace("10.1.0.0/24", "10.1.0.1/24", StringComparison.Ordinal));
        _docker.IsInvalid = n => $"{n["IPAM"]}".Contains("10.1.0.1/24", StringComparison.Ordinal);

        Assert.Equal(0, (await Migrate(options)).Code);

        AssertUses(driver);
    }

    [Theory]
    [InlineData("", true, "could not create network lan with driver ipvland: rejected by the test.")]
    [InlineData("", false, "could not restore network lan with driver ipvlan: rejected by the test.")]
    [InlineData("--dry-run", true, "could not create network lan")]
    [InlineData("--dry-run", false, "could not restore network lan")]
    public async Task Definition_that_Docker_rejects_is_refused_before_any_change(
        string options,
        bool isNew,
        string text
    )
    {
        _docker.IsInvalid = n => n["Options"] is JsonObject o && o.ContainsKey("network") == isNew;

        var result = await Migrate(options);

        Assert.Equal((1, "", 0), (result.Code, result.Out, _docker.Changes));
        Assert.Contains(text, result.Error, StringComparison.Ordinal);
        AssertUses("ipvlan");
    }

    [Theory]
    [InlineData("10.1.0.0/24", null, 1)]
    [InlineData("10.1.0.0/16", "10.1.0.0/25", 1)]
    [InlineData("10.1.0.0/24", "10.1.0.0/25", 0)]
    [InlineData("10.2.0.0/24", null, 0)]
    public async Task Overlap_that_would_prevent_the_rollback_is_refused(string otherSubnet, string? range, int code)
    {
        var other = _docker.Lan.DeepClone().AsObject();
        (other["Name"], other["Id"], other["IPAM"]!["Config"]![0]!["Subnet"]) = ("other", "other", otherSubnet);
        _docker.Networks.Add(other);
        Pool["IPRange"] = range;

        var result = await Migrate("--dry-run");

        Assert.Equal(
            (code, code == 1),
            (result.Code, result.Error.Contains("network other", StringComparison.Ordinal))
        );
    }

    [Fact]
    public async Task Trial_network_is_removed_only_if_it_has_the_label()
    {
        var trial = new JsonObject
        {
            ["Name"] = FakeEngine.Trial,
            ["Id"] = "trial",
            ["Driver"] = "null",
        };
        _docker.Networks.Add(trial);
        Assert.Equal((1, 2), ((await Migrate()).Code, _docker.Networks.Count));

        trial["Labels"] = new JsonObject { ["ipvland.migration.check"] = "lan" };
        await Migrate();

        AssertUses("ipvland");
    }

    [Fact]
    public async Task Failed_rollback_of_a_finished_migration_returns_to_ipvland()
    {
        await Migrate();
        (_docker.Rejected, _docker.RejectingDriver) = ("db", "ipvlan");

        Assert.Equal(1, (await Migrate("--rollback")).Code);

        AssertUses("ipvland");
    }

    /// <summary>Without the flag, Compose 5 reconnects the containers without their ipv4_address.</summary>
    [Fact]
    public async Task Compose_project_is_advised_to_re_create_its_containers()
    {
        _docker.Lan["Labels"]!["com.docker.compose.project"] = "home";

        Assert.Matches("in project home.* --force-recreate", (await Migrate()).Error);
    }

    [Fact]
    public async Task Network_from_a_configuration_network_is_migrated_with_its_settings()
    {
        _docker.Lan["ConfigFrom"] = new JsonObject { ["Network"] = "template" };

        Assert.Contains("configuration network template", (await Migrate()).Error, StringComparison.Ordinal);

        AssertUses("ipvland");
        Assert.Null(_docker.Lan["ConfigFrom"]);
    }

    [Theory]
    [InlineData("running", "all", "0", "", 1)]
    [InlineData("running", "eth0", "0", "", 1)]
    [InlineData("running", "eth0", "0", "net.ipv6.conf.IFNAME.disable_ipv6=0", 0)]
    [InlineData("running", "all", "1", "", 0)]
    [InlineData("running", "lo", "0", "", 0)]
    [InlineData("exited", "all", "0", "", 0)]
    public async Task Running_container_that_would_lose_IPv6_is_refused(
        string state,
        string link,
        string value,
        string endpointSysctls,
        int code
    )
    {
        _docker.Add(
            "hub",
            state,
            $$$"""{"DriverOpts":{"com.docker.network.endpoint.sysctls":"{{{endpointSysctls}}}"}}"""
        );
        _docker.Containers[^1]["HostConfig"]!["Sysctls"] = new JsonObject
        {
            [$"net.ipv6.conf.{link}.disable_ipv6"] = value,
        };

        var result = await Migrate("--dry-run");

        Assert.Equal((code, code == 1), (result.Code, result.Error.Contains("stop hub", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Options_that_Docker_ignores_are_reported()
    {
        const string Own = "com.docker.network.advertise_addr_nmsgs";
        _docker.Lan["Options"] = new JsonObject
        {
            ["parent"] = "eth0",
            ["mtu"] = "1400",
            ["mode"] = "l3",
            [Own] = "1",
        };

        var result = await Migrate();

        Assert.Contains("mtu=1400. ipvland applies it", result.Error, StringComparison.Ordinal);
        Assert.Contains("mode=l3. ipvland does not know it", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Own, result.Error, StringComparison.Ordinal);
        Assert.Equal([Own, "mtu", "network", "parent"], _docker.Lan["Options"]!.AsObject().Select(o => o.Key).Order());
    }

    [Theory]
    [InlineData("", "", "10.1.0.1")]
    [InlineData("10.1.0.128/25", "", "10.1.0.128")]
    [InlineData("10.1.0.128/25", "10.1.0.129", "10.1.0.129")]
    public async Task Gateway_that_Docker_chose_is_kept(string range, string inContainer, string expected)
    {
        _docker.Lan["IPAM"]!["Config"]![0] = new JsonObject { ["Subnet"] = "10.1.0.0/24", ["IPRange"] = range };
        _docker.GetConnections("web")["lan"]!["Gateway"] = inContainer;
        await Migrate();
        Assert.Equal(expected, (string?)_docker.Lan["IPAM"]!["Config"]![0]!["Gateway"]);
    }

    [Theory]
    [InlineData("other --docker-socket SOCKET", 1, "Docker has no network named other")]
    [InlineData("lan --docker-socket tcp://h2:2375", 1, "is not the path of a Unix socket")]
    [InlineData("lan --docker-socket SOCKET.missing", 3, "cannot reach dockerd")]
    public async Task Bad_argument_is_named(string arguments, int code, string text)
    {
        var result = await Tool.Run(
            _node,
            $"docker migrate {arguments.Replace("SOCKET", _docker.Socket, StringComparison.Ordinal)}"
        );
        Assert.Equal(code, result.Code);
        Assert.Contains(text, result.Error, StringComparison.Ordinal);
    }

    private Task<CtlRunResult> Migrate(string options = "") =>
        Tool.Run(_node, $"docker migrate lan --docker-socket unix://{_docker.Socket} {options}");

    private void AssertUses(string driver)
    {
        var lan = Assert.Single(_docker.Networks);
        Assert.Equal(
            $"{driver} {(driver == "ipvlan" ? "default" : driver)} eth0.20 a 10.1.0.254",
            $"{lan["Driver"]} {lan["IPAM"]!["Driver"]} {lan["Options"]!["parent"]} {lan["Labels"]!["team"]} "
                + $"{lan["IPAM"]!["Config"]![0]!["Gateway"]}"
        );
        var (web, db, job) = (Endpoint("web"), Endpoint("db"), Endpoint("job"));
        Assert.Equal("10.1.0.2 www 5", $"{web["IPAddress"]} {web["Aliases"]![0]} {web["GwPriority"]}");
        Assert.Equal("10.1.0.9", (string?)db["IPAddress"]);
        Assert.Equal("10.1.0.7 cron", $"{job["IPAMConfig"]!["IPv4Address"]} {job["Aliases"]![0]}");

        JsonNode Endpoint(string container) => _docker.GetConnections(container)["lan"]!;
    }
}
