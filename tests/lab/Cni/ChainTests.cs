using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cni;

/// <summary>Tests chained CNI plugins and the built-in replacement for the bandwidth plugin.</summary>
public class ChainTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private readonly CniRuntime _runtime = new(fixture.Host);

    [LabFact]
    public async Task Kubernetes_bandwidth_limits_are_restored_by_a_repair_and_removed_on_DEL()
    {
        var conf = _runtime.CreateConfig(
            "vlan20",
            """
            { "master": "eth0.20", "ipam": { "type": "ipvland", "subnet": "192.168.20.0/24" },
              "capabilities": { "bandwidth": true },
              "runtimeConfig": { "bandwidth": {
                "ingressRate": 100000000, "ingressBurst": 4294967295, "egressRate": 10000000, "egressBurst": 4294967295 } } }
            """
        );
        var c1 = await Host.NewContainer();
        var result = await _runtime.Add(conf, c1);
        await AssertLimitsInstalled();
        Assert.Contains(
            "ingress 100mbit (burst 25mbit), egress 10mbit (burst 2.5mbit)",
            await Host.Ctl.RunChecked($"endpoint inspect --format table cni.eth0.{c1.Namespace.Name}"),
            StringComparison.Ordinal
        );

        await Host.Daemon.Kill();
        await Tc("qdisc del dev eth0 root");
        await Tc("qdisc del dev eth0 ingress");
        await Host.Daemon.Start();
        Assert.DoesNotContain("rate 10Mbit", await Tc("qdisc show dev eth0 root"), StringComparison.Ordinal);
        await Host.Ctl.RunChecked($"endpoint repair cni.eth0.{c1.Namespace.Name}");
        await AssertLimitsInstalled();
        Assert.Equal((0, ""), await _runtime.Check(conf, result, c1));

        await _runtime.Delete(conf, c1);
        Assert.Equal("", await Tc("actions list action police"));
        await Host.RemoveNetwork("vlan20");

        async Task AssertLimitsInstalled()
        {
            Assert.Contains("rate 10Mbit", await Tc("qdisc show dev eth0 root"), StringComparison.Ordinal);
            Assert.Contains("rate 100Mbit", await Tc("filter show dev eth0 ingress"), StringComparison.Ordinal);
        }

        async Task<string> Tc(string arguments) =>
            (await Shell.Run("tc", ["-n", c1.Namespace.Name, .. arguments.Split(' ')])).EnsureSuccess().Out.Trim();
    }

    /// <summary>
    /// Adds a secondary network with source-based routing. The sbr plugin moves the link's routes out of the main
    /// table.
    /// </summary>
    [CniFact("/usr/lib/cni/tuning", "/usr/lib/cni/sbr")]
    public async Task Changes_by_chained_tuning_and_sbr_plugins_survive_a_restart_and_a_repair()
    {
        var conf = _runtime.CreateConfig(
            "vlan20",
            """
            { "master": "eth0.20",
              "ipam": { "type": "ipvland", "subnet": "192.168.20.0/24", "routes": [{ "dst": "10.99.0.0/16" }] },
              "mtu": 1400 }
            """
        );
        var (c1, c2) = (await Host.NewContainer(), await Host.NewContainer());
        await c1.Namespace.Ip(
            "link add eth0 type dummy",
            "addr add 192.0.2.2/24 dev eth0",
            "link set eth0 up",
            "route add default via 192.0.2.1 dev eth0"
        );
        var before = await c1.Snapshot();
        JsonNode result = await _runtime.Add(conf, c1, "net1");
        var tuning = CreateChainedConfig("tuning", """{"sysctl":{"net.ipv4.conf.net1.log_martians":"1"}}""");
        result = await _runtime.Add(tuning, c1, "net1");
        var sbr = CreateChainedConfig("sbr", "{}");
        result = await _runtime.Add(sbr, c1, "net1");
        var configured = (await c1.Snapshot()).AllState;
        Assert.DoesNotContain(configured, l => l.StartsWith("192.168.20.0/24", StringComparison.Ordinal));
        await _runtime.Add(conf, c2);
        await c2.AssertCanPing("192.168.20.2"); // The reply uses the source-based routing table.

        await Host.Daemon.Kill();
        await Host.Daemon.Start();
        Assert.Equal((0, ""), await _runtime.Check(conf, result, c1, "net1"));
        var repair = $"endpoint repair cni.net1.{c1.Namespace.Name}";
        await c1.Namespace.Ip("link set net1 mtu 1300");
        await Host.Ctl.RunChecked(repair);
        Lines.AssertEquivalent(configured, (await c1.Snapshot()).AllState);

        // A route that no table has returns to the main one, which then needs the subnet's route too.
        await c1.Namespace.Ip("route del 10.99.0.0/16 table 100");
        await Host.Ctl.RunChecked(repair);
        Assert.Equal((0, ""), await _runtime.Check(conf, result, c1, "net1"));

        await _runtime.Delete(sbr, c1, "net1");
        await _runtime.Delete(tuning, c1, "net1");
        await _runtime.Delete(conf, c1, "net1");
        await _runtime.Delete(conf, c2);
        Lines.AssertEquivalent(before.AllState, (await c1.Snapshot()).AllState);
        await Host.RemoveNetwork("vlan20");

        JsonObject CreateChainedConfig(string type, string json)
        {
            var next = _runtime.CreateConfig("vlan20", json, type);
            next["prevResult"] = result.DeepClone();
            return next;
        }
    }
}
