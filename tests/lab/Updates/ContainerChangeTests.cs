using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Updates;

/// <summary>Tests changes that containers and other programs make to links that ipvland uses.</summary>
public class ContainerChangeTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Changes_inside_a_container_survive_updates_and_restarts_until_they_are_repaired()
    {
        await Host.CreateNetwork("--subnet=192.168.20.0/24 -o parent=eth0.20 lan");
        var web = await Host.RunContainer("lan");
        await web.Namespace.Ip("route replace default via 192.168.20.99");
        await web.Namespace.SetSysctl("ipv6/conf/eth0/disable_ipv6", "0");

        await Host.Ctl.RunChecked("network update -o mtu=1400 lan");
        await Host.Daemon.Kill();
        await Host.Daemon.Start();
        Assert.Contains("mtu 1400", await Show(web, "link"), StringComparison.Ordinal);
        Assert.Contains("default via 192.168.20.99 ", await Show(web, "route"), StringComparison.Ordinal);
        var endpoint = await Host.Ctl.Endpoint(web.Id);
        Assert.Equal("joined", endpoint.State);
        Assert.StartsWith(
            "IPv6 is enabled; route 'default via 192.168.20.1 ",
            endpoint.Differences,
            StringComparison.Ordinal
        );
        // A daemon that has just started is degraded until it has formed its cluster.
        await Eventually.Holds(async () => Assert.Empty((await Host.Ctl.Status()).Problems), 10, Host);

        await Host.Ctl.RunChecked($"endpoint repair {web.Id}");
        Assert.Contains("default via 192.168.20.1 ", await Show(web, "route"), StringComparison.Ordinal);
        Assert.Empty((await Host.Ctl.Endpoint(web.Id)).Differences);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Container_keeps_its_routes_and_mtu_when_the_parent_flaps_and_changes_its_mtu()
    {
        await Host.Namespace.Ip("link add link eth0 name eth0.140 up type vlan id 140");
        await Host.CreateNetwork(
            "--subnet=192.168.140.0/24 --ipv6 --subnet=2001:db8:abc9::/64 -o parent=eth0.140 -o mtu=1400 lan"
        );
        var web = await Host.RunContainer("lan");

        await Host.Namespace.Ip("link set eth0.140 down", "link set eth0.140 mtu 1450", "link set eth0.140 up");
        await Eventually.Holds(
            async () => Assert.Contains("mtu 1400", await Show(web, "link"), StringComparison.Ordinal),
            70,
            Host
        );
        Assert.Contains("default via 192.168.140.1 ", await Show(web, "route"), StringComparison.Ordinal);
        Assert.Contains("default via 2001:db8:abc9::1 ", await Show(web, "-6", "route"), StringComparison.Ordinal);

        // The replacement belongs to ipvland, so the base class verifies that it is deleted with the network.
        await Host.Namespace.Ip("link del eth0.140");
        await Eventually.Holds(() => web.AssertCanPing("192.168.140.1"), 70, Host);
    }

    private static async Task<string> Show(Container container, params string[] table) =>
        (await container.Namespace.Run(["ip", .. table, "show"])).Out;
}
