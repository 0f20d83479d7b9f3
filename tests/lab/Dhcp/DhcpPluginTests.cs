using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests <c>addresses=dhcp</c> with real Podman, the CNI plugin's binary and dnsmasq.</summary>
public sealed class DhcpPluginTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    [NetavarkFact(DhcpLan.Dnsmasq)]
    [Trait("run", "full")]
    public async Task Podman_example_applies_the_lease_and_keeps_it_across_a_restart_and_a_reload()
    {
        await Server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await using (var podman = new NetavarkPodman(Host))
        {
            await podman.Install();
            var path = $"PATH={podman.BinDirectory}:{Environment.GetEnvironmentVariable("PATH")}";
            await DhcpRuntimeExamples.Type("Podman", Host, path);
            Assert.Equal(["search example.test", "nameserver 192.168.1.53"], await ReadResolver(podman, "web"));
            Assert.Equal(
                "nameserver 192.168.1.54",
                (await ReadResolver(podman, "db")).Single(line =>
                    line.StartsWith("nameserver", StringComparison.Ordinal)
                )
            );
            foreach (var command in new[] { "restart -t 0 web", "network reload web" })
            {
                await podman.RunChecked(command);
                var web = await Netns.SnapshotProcess(await podman.GetPid("web"));
                DhcpRuntimeExamples.AssertConfigured(web, "192.168.1.50/24");
            }

            await podman.RunChecked("rm -f -t 0 db");
            await podman.RunChecked("run -d --name systemd-db --hostname db --network lan alpine sleep 1000");
            var quadlet = await Netns.SnapshotProcess(await podman.GetPid("systemd-db"));
            DhcpRuntimeExamples.AssertConfigured(quadlet, "192.168.1.51/24");

            var fixedAddress = await podman.Run("run -d --network lan --ip 192.168.1.9 alpine sleep 1000");
            Assert.Contains("reserve it on the server", fixedAddress.Err, StringComparison.Ordinal);
        }

        await Eventually.IsTrue(() => Server.Leases.Length == 0, "the leases were not released", 10, Host);
        await Host.RemoveNetwork("lan");
    }

    [DhcpFact]
    public async Task CNI_example_returns_the_lease_and_releases_it_on_DEL_and_GC()
    {
        await Server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        var runtime = new CniRuntime(Host);
        var conf = JsonNode.Parse(await DhcpRuntimeExamples.Read("CNI"))!.AsObject();
        conf["socket"] = Host.Daemon.Socket;
        var (first, second) = (await Host.NewContainer(), await Host.NewContainer());
        Assert.Equal((0, ""), await runtime.RunForStatus("STATUS", conf));

        var result = await runtime.Add(conf, first);
        await runtime.Add(conf, second);
        var address = (string)result["ips"]![0]!["address"]!;
        DhcpRuntimeExamples.AssertConfigured(await first.Snapshot(), address);
        Assert.Equal("192.168.1.1", (string)result["ips"]![0]!["gateway"]!);
        Assert.Equal(
            ["0.0.0.0/0 192.168.1.1", "10.20.0.0/16 192.0.2.1", "192.0.2.1/32 "],
            result["routes"]!.AsArray().Select(r => $"{r!["dst"]} {r["gw"]}").Order(StringComparer.Ordinal)
        );
        Assert.Equal("""{"nameservers":["192.168.1.53"],"search":["example.test"]}""", result["dns"]!.ToJsonString());
        Assert.Equal((0, ""), await runtime.Check(conf, result, first));
        Assert.Equal((0, ""), await runtime.RunForStatus("STATUS", conf));

        await runtime.Delete(conf, first);
        conf["cni.dev/valid-attachments"] = new JsonArray();
        Assert.Equal((0, ""), await runtime.RunForStatus("GC", conf));
        await Eventually.IsTrue(() => Server.Leases.Length == 0, "the leases were not released", 10, Host);
        await Host.RemoveNetwork("lan");
    }

    private static async Task<string[]> ReadResolver(NetavarkPodman podman, string container) =>
        await File.ReadAllLinesAsync($"/proc/{await podman.GetPid(container)}/root/etc/resolv.conf");
}
