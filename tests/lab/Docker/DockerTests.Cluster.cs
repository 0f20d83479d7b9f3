using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Tests cluster networks in Docker, and containers connected to several networks.</summary>
public partial class DockerTests
{
    [DockerFact]
    [Trait("run", "full")]
    public async Task Cluster_network_is_created_and_removed_in_Docker_automatically()
    {
        await Host.CreateNetwork("--subnet=10.5.0.0/16 --subnet=2001:db8:5::/64 -o parent=eth0 -o ipvlan_mode=l3 blue");
        await Eventually.Holds(
            async () => Assert.Equal(["blue"], await Docker.ListNetworks(DockerHostFixture.Driver)),
            20,
            Host
        );
        await Docker.RunChecked("run --net=blue --name=web --ip=10.5.3.3 -id alpine /bin/sh");
        await AssertConfigured(
            "web",
            ["10.5.3.3/16", "2001:db8:5::2/64"],
            [
                "10.5.0.0/16 dev eth0 proto kernel scope link src 10.5.3.3",
                "2001:db8:5::/64 dev eth0 proto kernel metric 256",
                "default via 2001:db8:5::1 dev eth0 metric 1024",
                "default via 10.5.0.1 dev eth0",
            ],
            "l3"
        );
        var result = await Host.Ctl.Run("network rm blue");
        Assert.Contains("has active endpoints", result.Err, StringComparison.Ordinal);

        await Docker.RunChecked("rm -f web");
        await Host.RemoveNetwork("blue");
        await Eventually.Holds(async () => Assert.Empty(await Docker.ListNetworks(DockerHostFixture.Driver)), 20, Host);
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task Container_in_several_networks_has_one_default_route_and_leaks_no_links()
    {
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.1.0.0/24 -o parent=eth0.31 -o "
                + "ipvlan_mode=l3 one"
        );
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.2.0.0/24 --subnet=10.3.0.0/24 -o "
                + "parent=eth0.32 -o ipvlan_mode=l3 two"
        );
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.4.0.0/24 -o parent=eth0.33 three"
        );
        await Docker.RunChecked("run --net=one --name=web -id alpine /bin/sh");
        await Docker.RunChecked("network connect two web"); // Docker's built-in driver fails here with EEXIST.
        await Docker.RunChecked("network connect three web");

        var view = await Docker.Snapshot("web");
        Assert.Equal(["eth0", "eth1", "eth2", "lo"], view.Links.Select(l => l.Name).Order());
        var network = await Docker.Get("/networks/two");
        // The Docker CLI does not preserve the order of subnets.
        var secondSubnet = network!["IPAM"]!["Config"]!.AsArray().Select(c => c!["Subnet"]!.GetValue<string>()).Last();
        Lines.AssertEquivalent(
            [
                "10.1.0.0/24 dev eth0 proto kernel scope link src 10.1.0.2",
                $"{view.Link("eth1").GlobalAddresses[0].Replace(".2/24", ".0/24", StringComparison.Ordinal)} dev eth1 "
                    + $"proto kernel scope link src {view.Link("eth1").GlobalAddresses[0].Split('/')[0]}",
                $"{secondSubnet} dev eth1 scope link",
                "10.4.0.0/24 dev eth2 proto kernel scope link src 10.4.0.2",
                "default via 10.1.0.1 dev eth0",
            ],
            view.RouteTexts
        );

        await Docker.RunChecked("network disconnect two web");
        Assert.Equal(2, (await Host.Ctl.Endpoints()).Count);
        Assert.DoesNotContain((await Host.Namespace.Snapshot()).Links, l => l.Kind == "ipvlan");
        await Docker.RunChecked("network connect two web");
        await Docker.RunChecked("rm -f web");
        Assert.DoesNotContain((await Host.Namespace.Snapshot()).Links, l => l.Kind == "ipvlan");
        Assert.Empty(await Host.Ctl.Endpoints());
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task Gateway_outside_the_subnet_gets_an_on_link_route()
    {
        await Host.CreateNetwork("--subnet=10.5.0.0/24 --gateway=192.168.1.1 -o gateway=onlink -o parent=eth0 far");
        await Docker.RunChecked(
            "network create -d ipvland -o network=far --ipam-driver ipvland --ipam-opt network=far "
                + "--subnet=10.5.0.0/24 far"
        );
        await Docker.RunChecked("run --net=far --name=web -id alpine /bin/sh");
        Lines.AssertEquivalent(
            [
                "10.5.0.0/24 dev eth0 proto kernel scope link src 10.5.0.1",
                "192.168.1.1 dev eth0 scope link",
                "default via 192.168.1.1 dev eth0",
            ],
            (await Docker.Snapshot("web")).RouteTexts
        );
        await Docker.RunChecked("rm -f web");
        await Docker.RunChecked("network rm far");
    }
}
