using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cni;

/// <summary>Tests chained CNI plugins and the built-in replacement for the bandwidth plugin.</summary>
public class ChainTests(OneHost fixture) : OnOneHost(fixture)
{
    private readonly CniRuntime _runtime = new(fixture.Host);

    [LabFact]
    public async Task Kubernetes_bandwidth_limits_are_restored_on_restart_and_removed_on_DEL()
    {
        var conf = _runtime.Conf(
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
        await ShowsLimits();
        Assert.Contains(
            "ingress 100mbit (burst 25mbit), egress 10mbit (burst 2.5mbit)",
            await Host.Ctl.Must($"endpoint inspect --format table cni.eth0.{c1.Space.Name}"),
            StringComparison.Ordinal
        );

        await Host.Daemon.Kill();
        await Tc("qdisc del dev eth0 root");
        await Tc("qdisc del dev eth0 ingress");
        await Host.Daemon.Start();
        await Eventually.Holds(ShowsLimits, 10, Host);
        Assert.Equal((0, ""), await _runtime.Check(conf, result, c1));

        await _runtime.Delete(conf, c1);
        Assert.Equal("", await Tc("actions list action police"));
        await Host.Remove("vlan20");

        async Task ShowsLimits()
        {
            Assert.Contains("rate 10Mbit", await Tc("qdisc show dev eth0 root"), StringComparison.Ordinal);
            Assert.Contains("rate 100Mbit", await Tc("filter show dev eth0 ingress"), StringComparison.Ordinal);
        }

        async Task<string> Tc(string words) =>
            (await Shell.Run("tc", ["-n", c1.Space.Name, .. words.Split(' ')])).Must().Out.Trim();
    }

    /// <summary>
    /// Adds a secondary network with source-based routing. The sbr plugin moves the link's routes out of the main
    /// table.
    /// </summary>
    [CniFact("/usr/lib/cni/tuning", "/usr/lib/cni/sbr")]
    public async Task Changes_by_chained_tuning_and_sbr_plugins_survive_a_restart()
    {
        var conf = _runtime.Conf(
            "vlan20",
            """{"master":"eth0.20","ipam":{"type":"ipvland","subnet":"192.168.20.0/24","routes":[]}}"""
        );
        var (c1, c2) = (await Host.NewContainer(), await Host.NewContainer());
        await c1.Space.Ip(
            "link add eth0 type dummy",
            "addr add 192.0.2.2/24 dev eth0",
            "link set eth0 up",
            "route add default via 192.0.2.1 dev eth0"
        );
        var before = await c1.Look();
        JsonNode result = await _runtime.Add(conf, c1, "net1");
        var tuning = Chained("tuning", """{"sysctl":{"net.ipv4.conf.net1.log_martians":"1"}}""");
        result = await _runtime.Add(tuning, c1, "net1");
        var sbr = Chained("sbr", "{}");
        result = await _runtime.Add(sbr, c1, "net1");
        var made = (await c1.Look()).Everything;
        Assert.DoesNotContain(made, l => l.StartsWith("192.168.20.0/24", StringComparison.Ordinal));
        await _runtime.Add(conf, c2);
        await c2.Pings("192.168.20.2"); // The reply uses the source-based routing table.

        await Host.Daemon.Kill();
        await Host.Daemon.Start();
        Assert.Equal((0, ""), await _runtime.Check(conf, result, c1, "net1"));
        Lines.Same(made, (await c1.Look()).Everything);

        await _runtime.Delete(sbr, c1, "net1");
        await _runtime.Delete(tuning, c1, "net1");
        await _runtime.Delete(conf, c1, "net1");
        await _runtime.Delete(conf, c2);
        Lines.Same(before.Everything, (await c1.Look()).Everything);
        await Host.Remove("vlan20");

        JsonObject Chained(string type, string keys)
        {
            var next = _runtime.Conf("vlan20", keys, type);
            next["prevResult"] = result.DeepClone();
            return next;
        }
    }
}
