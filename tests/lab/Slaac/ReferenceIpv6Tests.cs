using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Slaac;

/// <summary>Compares containers' IPv6 addresses with those of the reference CNI plugins and Podman's driver.</summary>
[Trait("run", "full")]
public sealed class ReferenceIpv6Tests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    private const string References = CniRuntime.ReferencePluginDirectory;
    private const string WitnessConfig = """
        {"master":"eth0","ipam":{"type":"static","addresses":[{"address":"192.168.1.200/24"}]}}
        """;

    private readonly CniRuntime _runtime = new(fixture.Host);

    [CniFact($"{References}/macvlan", DnsTools.Dnsmasq)]
    public async Task CNI_definitions_give_the_addresses_of_the_reference_plugins()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        foreach (var (mode, isDualStack) in LanIpv6Support.Combine(["l2", "bridge", "private", "vepa"], [false, true]))
        {
            JsonArray addresses = [new JsonObject { ["address"] = "192.168.1.77/24", ["gateway"] = "192.168.1.1" }];
            if (isDualStack)
                addresses.Add(new JsonObject { ["address"] = "fd77::77/64" });
            var mac = mode == "l2" ? "" : $"\"mac\":\"{LanIpv6Support.Mac}\",";
            var json = $$$"""
                {"master":"eth0","mode":"{{{mode}}}",{{{mac}}}
                 "ipam":{"type":"static","addresses":{{{addresses}}},"routes":[{"dst":"0.0.0.0/0"}]}}
                """;

            var expected = await DescribePod(_runtime.CreateConfig("lan", json, mode == "l2" ? "ipvlan" : "macvlan"));

            Assert.Contains(SlaacSupport.Prefix, expected, StringComparison.Ordinal);
            Assert.Equal($"{json} {expected}", $"{json} {await DescribePod(_runtime.CreateConfig("lan", json))}");
            await Host.RemoveNetwork("lan");
        }
    }

    [NetavarkFact(DnsTools.Dnsmasq)]
    public async Task Podman_definitions_give_the_addresses_of_its_own_drivers()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        await using var podman = new NetavarkPodman(Host);
        await podman.Install();
        foreach (var (mode, subnet6) in LanIpv6Support.Combine(["l2", "bridge"], ["", "--subnet=fd77::/64 "]))
        {
            var definition = $"--subnet=192.168.1.0/24 {subnet6}-o parent=eth0 -o mode={mode} lan";
            var options = (mode == "l2" ? "" : $"--mac-address={LanIpv6Support.Mac} ") + "--ip=192.168.1.77";
            var descriptions = new List<string>();
            foreach (var driver in (string[])[mode == "l2" ? "ipvlan" : "macvlan", "ipvland"])
            {
                await podman.RunChecked($"network create -d {driver} {definition}");
                await podman.RunChecked($"run -d --name=web --network=lan {options} alpine sleep 1000");
                var pid = await podman.GetPid("web");
                descriptions.Add($"{definition} {await LanIpv6Support.Describe(() => Netns.SnapshotProcess(pid))}");
                await podman.RunChecked("network rm -f -t 0 lan");
            }

            Assert.Equal(descriptions[0], descriptions[1]);
            await Host.RemoveNetwork("lan");
        }
    }

    [CniFact($"{References}/ipvlan", DnsTools.Dnsmasq)]
    public async Task IPv6_gives_a_pod_no_path_that_its_routes_or_the_policy_deny()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        await Host.CreateNetwork("--subnet=192.168.1.0/24 --ip-range=192.168.1.64/27 -o parent=eth0 lan");
        await Host.CreateNetwork("--subnet=10.8.0.0/24 -o parent=eth0 other");
        var (lan, other) = (Use("lan"), Use("other"));
        other["defaultRoute"] = false;
        var (hub, peer) = (await Add(lan), await Add(other));
        await LanIpv6Support.Describe(peer.Snapshot);
        Assert.DoesNotContain((await peer.Snapshot()).Routes, r => r.Destination == "default");
        var (toHub, toPeer) = (await GetLinkLocal(hub), await GetLinkLocal(peer));
        await peer.AssertCanPing(toHub);
        await hub.AssertCanPing(toPeer, SlaacSupport.RouterAddress);

        await Host.Ctl.RunChecked("network update -o policy=closed lan");
        await Eventually.Holds(async () => Assert.False(await peer.Namespace.PingOnce(toHub)), 10, Host);
        await hub.AssertCannotPing(toPeer, SlaacSupport.RouterAddress);

        var closed = await Add(lan);
        Assert.Equal("1", await closed.Namespace.Sysctl("ipv6/conf/eth0/disable_ipv6"));

        // Source addresses are now checked on this parent, so a pod must not form one that cannot send.
        var late = await Add(other);
        await late.AssertCanPing(toPeer);
        await DescribePod(_runtime.CreateConfig("witness", WitnessConfig, "ipvlan")); // waits for an advertisement
        Assert.Single(await late.GetAddresses());
        foreach (var (config, pod) in new[] { (lan, hub), (other, peer), (other, late), (lan, closed) })
            await _runtime.Delete(config, pod);

        JsonObject Use(string network) => _runtime.CreateConfig(network, $$"""{"network":"{{network}}"}""");
    }

    private static async Task<string> GetLinkLocal(Container pod)
    {
        await LanIpv6Support.Describe(pod.Snapshot);
        var address = (await pod.Snapshot()).Link("eth0").Addresses.Single(a => a.Scope == "link");
        return $"{address.Text.Split('/')[0]}%eth0";
    }

    private async Task<Container> Add(JsonObject config)
    {
        var pod = await Host.NewContainer();
        await _runtime.Add(config, pod);
        return pod;
    }

    private async Task<string> DescribePod(JsonObject config)
    {
        var pod = await Add(config);
        var description = await LanIpv6Support.Describe(pod.Snapshot);
        await _runtime.Delete(config, pod);
        await Host.DeleteNamespace(pod);
        return description;
    }
}

/// <summary>Compares the IPv6 addresses of containers with those from Docker's own drivers.</summary>
[Trait("run", "full")]
public sealed class ReferenceIpv6DockerTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [DockerFact]
    public async Task Docker_definitions_give_the_addresses_of_its_own_drivers()
    {
        (string Network, string Container)[] variants =
        [
            ("", ""),
            ("", "--sysctl=net.ipv6.conf.all.disable_ipv6=0 "),
            ("--ipv6 --subnet=fd77::/64 ", ""),
        ];
        foreach (var (link, variant) in LanIpv6Support.Combine(["ipvlan", "macvlan"], variants))
        {
            var options = variant.Container + (link == "macvlan" ? $"--mac-address={LanIpv6Support.Mac} " : "");
            var descriptions = new List<string>();
            foreach (var driver in (string[])[link, $"ipvland --ipam-driver=ipvland -o link={link}"])
            {
                await Docker.RunChecked(
                    $"network create -d {driver} --subnet=192.168.1.0/24 {variant.Network}-o parent=eth0 lan"
                );
                await Docker.RunChecked($"run -di --net=lan --name=web --ip=192.168.1.77 {options}alpine /bin/sh");

                // dockerd fails to start a container that gets an advertised default route before dockerd's own.
                using var advertiser = await Router.StartAdvertising(Host);
                var addresses = await LanIpv6Support.Describe(() => Docker.Snapshot("web"), variant != ("", ""));
                descriptions.Add($"{link} {variant} {addresses}");
                await Docker.RunChecked("rm -f web");
                await Docker.RunChecked("network rm lan");
            }

            Assert.Equal(descriptions[0], descriptions[1]);
        }
    }
}

internal static class LanIpv6Support
{
    public const string Mac = "02:00:5e:00:53:77";

    public static IEnumerable<(string, T)> Combine<T>(string[] first, T[] second) =>
        first.SelectMany(a => second.Select(b => (a, b)));

    /// <summary>
    /// Lists a container's addresses, and whether it has an advertised default route. An ipvlan link's interface
    /// identifier depends on the order of creation, so it is omitted.
    /// </summary>
    /// <param name="hasIpv6">Whether to wait until the link has processed a router advertisement.</param>
    public static async Task<string> Describe(Func<Task<NetnsSnapshot>> read, bool hasIpv6 = true)
    {
        var state = await read();
        await Eventually.Holds(
            async () => Assert.Equal(hasIpv6, (state = await read()).Routes.Any(r => r.Destination == "fd09::/64")),
            20
        );
        var link = state.Link("eth0");
        var addresses = link.Addresses.Select(a =>
            link.Kind == "ipvlan" && a.Text.Split(':') is [var prefix and ("fe80" or "fd09"), ..]
                ? $"{prefix}:"
                : a.Text
        );
        return $"{string.Join(' ', addresses.Order(StringComparer.Ordinal))}, "
            + $"router: {state.Routes.Any(r => r is { Destination: "default", Protocol: "ra" })}";
    }
}
