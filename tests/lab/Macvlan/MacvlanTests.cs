using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Dhcp;
using IpvlanActors.Tests.Lab.Slaac;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Macvlan.MacvlanSupport;

namespace IpvlanActors.Tests.Lab.Macvlan;

/// <summary>Tests <c>link=macvlan</c> on one host, together with other features.</summary>
[Trait("run", "full")]
public sealed class MacvlanTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    private const string Lan = "--subnet 192.168.1.0/24 -o parent=eth0 -o link=macvlan";

    [LabTheory]
    [InlineData("bridge", true)]
    [InlineData("private", false)]
    [InlineData("vepa", false)]
    public async Task Mode_decides_whether_siblings_reach_each_other(string mode, bool isConnected)
    {
        await Host.CreateNetwork($"--subnet 192.168.20.0/24 -o parent=eth0.20 -o macvlan_mode={mode} lan");
        var (first, second) = (await Host.RunContainer("lan"), await Host.RunContainer("lan"));

        Assert.NotEqual(await first.GetMac(mode), await second.GetMac(mode));
        await first.AssertCanPing("192.168.20.1");
        Assert.Equal(isConnected, await first.Namespace.PingOnce(await GetAddress(second)));
    }

    [LabFact]
    public async Task Host_reaches_its_containers_and_the_LAN_sees_one_MAC_address_for_it()
    {
        await Host.CreateNetwork($"{Lan} -o host_access=true lan");
        var container = await Host.RunContainer("lan");

        Assert.True(await Host.Namespace.CanReach(await GetAddress(container)));
        await container.AssertCanPing("192.168.1.250");
        var own = (await Host.Ctl.Endpoints()).Single(e => e.Name == "@host");
        await Router.Ip("neigh flush all");
        Assert.True(await Router.CanReach("192.168.1.250"));
        Assert.True(await Router.CanReach(own.Addresses[0].Split('/')[0]));
        Assert.DoesNotContain(own.Mac, (await Router.Run("ip", "neigh")).Out, StringComparison.Ordinal);
    }

    [LabFact]
    public async Task Replay_repair_and_adoption_keep_the_MAC_address()
    {
        await Host.CreateNetwork($"{Lan} lan");
        var container = await Host.RunContainer($"lan --mac-address {Fixed}");

        await Host.Daemon.Kill();
        await container.Namespace.Ip("link del eth0");
        await Host.Daemon.Start();
        Assert.Equal(Fixed, await container.GetMac());

        await container.Namespace.Ip("link set eth0 address 02:00:00:00:00:99");
        await Host.Ctl.RunChecked($"endpoint repair {container.Name}");
        Assert.Equal(Fixed, await container.GetMac());

        await Host.Daemon.Stop();
        await Shell.Run("cp", ["-a", Host.Daemon.Data, $"{Host.Daemon.Data}.old"]);
        await Host.Daemon.Start();
        var later = await Host.RunContainer("lan");
        await Host.Daemon.Stop();
        Directory.Delete(Host.Daemon.Data, recursive: true);
        Directory.Move($"{Host.Daemon.Data}.old", Host.Daemon.Data);
        await Host.Daemon.Start();
        await Host.WaitForOutput("endpoint ls", await later.GetMac());
        await Host.Ctl.RunChecked($"endpoint rm {later.Id}");
        await Host.DeleteNamespace(later);
    }

    [DhcpFact]
    public async Task Lease_is_renewed_and_SLAAC_uses_the_MAC_address()
    {
        await Server.StartDnsmasq($"--dhcp-host={Fixed},192.168.1.53", "--dhcp-option=option:T1,5");
        await Host.CreateNetwork("-o parent=eth0 -o link=macvlan -o addresses=dhcp lan");
        var container = await Host.RunContainer($"lan --mac-address {Fixed}");
        await container.AssertAddresses("192.168.1.53/24");
        await WaitForRenewal(container);
        await Host.RemoveContainer(container);
        await Eventually.IsTrue(() => Server.Leases.Length == 0, "the lease was not released", 10, Host);
        await Host.RemoveNetwork("lan");

        using var advertiser = await Router.StartAdvertising(Host);
        await Host.CreateNetwork($"{Lan} -o addresses6=slaac lan");
        container = await Host.RunContainer($"lan --mac-address {Fixed}");
        Assert.Equal("fd09::5eff:fe00:5302", await Host.WaitForAddress(container.Id));
    }

    [LabFact]
    public async Task Parent_has_one_type_of_link()
    {
        const string Ipvlan = "network create --subnet 10.9.0.0/24 -o parent=eth0 other";
        await Host.Namespace.Ip("link add theirs link eth0 type ipvlan");
        await Host.AssertRefused($"network create {Lan} lan", "cannot have both ipvlan and macvlan links");
        await Host.Namespace.Ip("link del theirs", "link add theirs link eth0 type macvlan");
        await Host.AssertRefused(Ipvlan, "'-o link=macvlan' can share the parent");

        await Host.CreateNetwork($"{Lan} lan");
        await (await Host.RunContainer("lan")).AssertCanPing("192.168.1.1");
        await Host.Namespace.Ip("link del theirs");
        await Host.AssertRefused(Ipvlan, "network lan with link=macvlan");
    }

    [LabFact]
    public async Task Doctor_recognises_a_switch_that_drops_unknown_MAC_addresses()
    {
        await Host.CreateNetwork($"{Lan} lan");
        await Host.RunContainer($"lan --mac-address {Fixed}");
        await Host.WaitForDoctor("192.168.1.1 replies to containers' MAC addresses");

        await Router.Tc("qdisc add dev eth0 clsact", $"filter add dev eth0 ingress flower src_mac {Fixed} action drop");
        await Host.WaitForDoctor($"(?s)but not to {Fixed}.*use link=ipvlan");
        await Router.Tc("qdisc del dev eth0 clsact");
    }

    [LabFact]
    public async Task Configuration_of_the_macvlan_plugin_needs_only_another_type()
    {
        var runtime = new CniRuntime(Host);
        var conf = runtime.CreateConfig(
            "lan",
            $$"""
            {"master":"eth0","mode":"private","runtimeConfig":{"mac":"{{Fixed}}"},
             "ipam":{"type":"ipvland","subnet":"192.168.1.0/24"} }
            """
        );
        var container = await Host.NewContainer();

        var result = await runtime.Add(conf, container);

        Assert.Equal(Fixed, (string?)result["interfaces"]![0]!["mac"]);
        Assert.Equal(Fixed, await container.GetMac("private"));
        Assert.Equal((0, ""), await runtime.Check(conf, result, container));
        await runtime.Delete(conf, container);
        await Host.RemoveNetwork("lan");
    }

    [NetavarkFact]
    public async Task Podman_containers_keep_their_MAC_addresses()
    {
        await using (var podman = new NetavarkPodman(Host))
        {
            await podman.Install();
            await podman.RunChecked(
                "network create -d ipvland --subnet 192.168.1.0/24 -o parent=eth0 -o mode=bridge lan"
            );
            await podman.RunChecked($"run -d --name db --network lan --mac-address {Fixed} alpine sleep 1000");
            await podman.RunChecked("run -d --name web --network lan alpine sleep 1000");
            var mac = await GetMac(await podman.GetPid("web"));

            await podman.RunChecked("network reload web db");
            await podman.RunChecked("restart -t 0 web");

            Assert.Equal(Fixed, await GetMac(await podman.GetPid("db")));
            Assert.Equal(mac, await GetMac(await podman.GetPid("web")));
        }

        await Host.RemoveNetwork("lan");
    }
}
