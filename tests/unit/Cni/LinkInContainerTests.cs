using System.Text.Json.Nodes;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests <c>linkInContainer</c>, where the master is a link that exists in the container before ADD.</summary>
public sealed class LinkInContainerTests : IAsyncLifetime
{
    private static readonly CniRunResult Success = new(0, "");
    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    [Theory]
    [InlineData("l2", "[]", "10.1.0.1")]
    [InlineData("l3", "[]", null)]
    [InlineData("l3s", "[]", null)]
    public async Task ADD_then_DEL_leaves_the_master_in_place(string mode, string routes, string? gateway)
    {
        var conf = Conf(("mode", mode));
        Container("c1", "vif");
        var before = _cni.Host.Kernel.ToString();

        var result = await _cni.AddOrThrow(conf, "c1", ifName: "net1");

        var link = Assert.Single(result["interfaces"]!.AsArray())!;
        Assert.Equal(
            ("net1", "/run/netns/c1", 1500),
            ((string)link["name"]!, (string)link["sandbox"]!, (int)link["mtu"]!)
        );
        Assert.Matches("^(02:)(00:){3}01:[0-9a-f]{2}$", (string)link["mac"]!);
        Assert.Equal(
            ("10.1.0.2/16", gateway),
            ((string)result["ips"]![0]!["address"]!, (string?)result["ips"]![0]!["gateway"])
        );
        Assert.Equal(routes, result["routes"]!.ToJsonString());
        Assert.Contains(
            $"ip -n c1 link add link vif name iv-{_cni.Node.View.Endpoints.Keys.Single().Short} type ipvlan mode "
                + $"{mode} bridge",
            _cni.Host.Kernel.Log
        );
        await _cni.Node.WaitUntilConsistent();

        Assert.Equal(Success, await _cni.Check(conf, result, "c1", "net1"));
        Assert.Equal(Success, await _cni.Run("STATUS", conf));
        Assert.Equal(Success, await _cni.Delete(conf, "c1", "net1"));
        Assert.Equal(Success, await _cni.Delete(conf, "c1", "net1"));
        await _cni.Node.WaitUntilConsistent();
        Assert.Equal(before, _cni.Host.Kernel.ToString());
    }

    [Fact]
    public async Task Master_in_a_container_neither_changes_nor_conflicts_with_host_links()
    {
        Container("c1", "eth0.7");
        var before = GetHostState();
        await _cni.AddOrThrow(Conf(("master", "eth0.7"), ("mode", "l3"), ("flag", "private")), "c1", ifName: "net1");
        Assert.Equal(before, GetHostState());
        // Links named eth0 can use different modes on the host and in each container.
        Container("c2", "eth0");
        await _cni.Node.Create("host", "10.7.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        await _cni.AddOrThrow(
            NamedConf("second", "10.2.0.0/16", ("master", "eth0"), ("mode", "l2")),
            "c2",
            ifName: "net1"
        );
        await _cni.AddOrThrow(
            NamedConf("third", "10.3.0.0/16", ("master", "eth0"), ("mode", "l3")),
            Container("c3", "eth0"),
            ifName: "net1"
        );
        await _cni.Node.WaitUntilConsistent();

        string GetHostState() =>
            string.Join(
                '\n',
                _cni.Host.Kernel.ToString().Split('\n').Where(l => !l.StartsWith("ip -n", StringComparison.Ordinal))
            );
    }

    [Fact]
    public async Task Master_defaults_to_the_link_that_has_the_container_default_route_at_ADD_time()
    {
        var conf = Conf(("master", null));
        Container("c1", "vif");
        Assert.Contains(
            "/run/netns/c1 has no default route",
            (await _cni.Add(conf, "c1", ifName: "net1")).Error().Text,
            StringComparison.Ordinal
        );
        _cni.Host.Kernel.AddSandboxLink("/run/netns/c1", "other");
        _cni.Host.Kernel.AddSandboxRoute("/run/netns/c1", Route.Default(IpFamily.V6, null, Link("other")));
        var ipv4Route = Route.Default(IpFamily.V4, null, Link("vif"));
        _cni.Host.Kernel.AddSandboxRoute("/run/netns/c1", ipv4Route);
        await _cni.AddOrThrow(conf, "c1", ifName: "net1");
        Assert.Equal(Link("vif"), _cni.Node.View.Endpoints.Values.Single().Parent);

        _cni.Host.Kernel.RemoveSandboxRoute("/run/netns/c1", ipv4Route);
        _cni.Host.Kernel.RemoveSandboxLink("/run/netns/c1", "net1");
        await _cni.Node.Reconcile();
        await _cni.Node.WaitUntilConsistent();
        Assert.Contains("ip -n c1 link add link vif name net1", _cni.Host.Kernel.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nic", "parent nic of network pods was not found in /run/netns/c1")]
    [InlineData("eth0", "parent eth0 of network pods was not found in /run/netns/c1")]
    [InlineData("lo", "parent=lo: the loopback interface")]
    public async Task ADD_with_a_missing_master_fails_without_side_effects(string master, string text)
    {
        Container("c1", "vif");
        var before = _cni.Host.Kernel.ToString();
        Assert.Contains(
            text,
            (await _cni.Add(Conf(("master", master)), "c1", ifName: "net1")).Error().Text,
            StringComparison.Ordinal
        );
        Assert.Equal(before, _cni.Host.Kernel.ToString());
        Assert.Empty(_cni.Node.View.Endpoints);
        Assert.All(_cni.Node.View.Networks.Values, n => Assert.Empty(n.Holders));
    }

    [Fact]
    public async Task Master_is_rejected_if_it_is_an_ipvlan_link_or_used_in_another_mode()
    {
        Container("c1", "vif");
        await _cni.AddOrThrow(Conf(), "c1", ifName: "net1");
        Assert.Contains(
            "is itself an ipvlan interface",
            (await _cni.Add(NamedConf("on", "10.2.0.0/16", ("master", "net1")), "c1", ifName: "net2")).Error().Text,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "parent vif is in use by network pods in mode l2/bridge",
            (await _cni.Add(NamedConf("three", "10.3.0.0/16", ("mode", "l3")), "c1", ifName: "net2")).Error().Text,
            StringComparison.Ordinal
        );
        await _cni.AddOrThrow(NamedConf("same", "10.4.0.0/16"), "c1", ifName: "net2");
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Manually_deleted_link_is_restored_after_a_restart()
    {
        var conf = Conf();
        Container("c1", "vif");
        var result = await _cni.AddOrThrow(conf, "c1", ifName: "net1");
        var before = _cni.Host.Kernel.ToString();

        _cni.Node.KernelGate.IsReadOnly = true;
        _cni.Host.Kernel.RemoveSandboxLink("/run/netns/c1", "net1");
        Assert.Contains(
            $"link net1 of endpoint {_cni.Node.View.Endpoints.Keys.Single().Short} not found",
            (await _cni.Check(conf, result, "c1", "net1")).Error().Text,
            StringComparison.Ordinal
        );
        await _cni.KillNode();
        await _cni.StartNode();
        await _cni.Node.Reconcile();
        Assert.Equal(before, _cni.Host.Kernel.ToString());
        Assert.Equal(Success, await _cni.Check(conf, result, "c1", "net1"));

        await _cni.Delete(conf, "c1", "net1");
        await _cni.Node.Reconcile();
        await _cni.Node.WaitUntilConsistent();
        Assert.DoesNotContain("net1", _cni.Host.Kernel.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lost_master_is_reported_without_affecting_other_containers()
    {
        var conf = Conf();
        var result = await _cni.AddOrThrow(conf, Container("c1", "vif"), ifName: "net1");
        _cni.Host.Kernel.SetSandboxLink("/run/netns/c1", "vif", up: false);
        Assert.Contains(
            "parent link vif is down in /run/netns/c1. Run 'ip -n c1 link set vif up'",
            AssertSingleProblem(await _cni.Node.Reconcile()),
            StringComparison.Ordinal
        );
        _cni.Host.Kernel.RemoveSandboxLink("/run/netns/c1", "vif");
        Assert.Contains(
            "parent link vif is missing in /run/netns/c1",
            AssertSingleProblem(await _cni.Node.Reconcile()),
            StringComparison.Ordinal
        );
        // The problem stays reported after a reconciliation that does not scan container namespaces.
        AssertSingleProblem(await _cni.Node.Reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: false)));
        Assert.Contains(
            "parent vif does not exist in",
            (await _cni.Check(conf, result, "c1", "net1")).Error().Text,
            StringComparison.Ordinal
        );
        Assert.Equal(Success, await _cni.Run("STATUS", conf));
        await _cni.AddOrThrow(conf, Container("c2", "vif"), ifName: "net1");

        _cni.Host.Kernel.AddSandboxLink("/run/netns/c1", "vif");
        await _cni.Node.Reconcile();
        Assert.Empty((await _cni.Node.Reconcile()).Problems);
        Assert.Equal(101, (await _cni.Check(conf, result, "c1", "net1")).Error().Code); // the new master has a new MAC
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Configured_routes_are_applied_and_GC_removes_stale_attachments()
    {
        var conf = Conf(("ipam", CniNode.ParseObject("""{"subnet":"10.1.0.0/16","routes":[{"dst":"10.9.0.0/16"}]}""")));
        Assert.Equal(
            """[{"dst":"10.9.0.0/16","gw":"10.1.0.1"}]""",
            (await _cni.AddOrThrow(conf, Container("c1", "vif"), ifName: "net1"))["routes"]!.ToJsonString()
        );
        await _cni.AddOrThrow(conf, Container("c2", "vif"), ifName: "net1");
        conf["cni.dev/valid-attachments"] = JsonNode.Parse("""[{"containerID":"c2","ifname":"net1"}]""");
        Assert.Equal(Success, await _cni.Run("GC", conf));
        Assert.Equal("cni.net1.c2", _cni.Node.View.Endpoints.Values.Single().Name);
        await _cni.Node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Configuration_is_rejected_when_linkInContainer_conflicts_with_the_network()
    {
        await _cni.AddOrThrow(Conf(), Container("c1", "vif"), ifName: "net1");
        Assert.Contains(
            "has parent_in=container, not parent_in=host",
            (await _cni.Add(Conf(("linkInContainer", false)), "c1")).Error().Text,
            StringComparison.Ordinal
        );
    }

    private static string AssertSingleProblem(KernelReport report)
    {
        var problem = Assert.Single(report.Problems);
        Assert.NotNull(problem.Endpoint);
        return problem.Text;
    }

    private JsonObject Conf(params (string Key, JsonNode? Value)[] keys) =>
        _cni.Conf(keys: [("linkInContainer", true), ("master", "vif"), .. keys]);

    private JsonObject NamedConf(string name, string subnet, params (string Key, JsonNode? Value)[] keys) =>
        Conf([("name", name), ("ipam", CniNode.ParseObject($$"""{"subnet":"{{subnet}}"}""")), .. keys]);

    private string Container(string name, string link)
    {
        _cni.Host.Container(name);
        _cni.Host.Kernel.AddSandboxLink("/run/netns/" + name, link);
        return name;
    }
}
