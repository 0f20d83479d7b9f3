using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Tests cluster networks in Docker, and containers connected to several networks.</summary>
public partial class DockerTests
{
    [DockerFact]
    public async Task Cluster_network_is_created_and_removed_in_Docker_automatically()
    {
        await Host.Create("--subnet=10.5.0.0/16 --subnet=2001:db8:5::/64 -o parent=eth0 -o ipvlan_mode=l3 blue");
        await Eventually.Holds(async () => Assert.Equal(["blue"], await Docker.Networks(OneDocker.Driver)), 20, Host);
        await Docker.Must("run --net=blue --name=web --ip=10.5.3.3 -id alpine /bin/sh");
        await Shows(
            "web",
            ["10.5.3.3/16", "2001:db8:5::2/64"],
            [
                "10.5.0.0/16 dev eth0 proto kernel scope link src 10.5.3.3",
                "2001:db8:5::/64 dev eth0 proto kernel metric 256",
                "default dev eth0 metric 1024",
                "default dev eth0 scope link",
            ],
            "l3"
        );
        var said = await Host.Ctl.Type("network rm blue");
        Assert.Contains("has active endpoints", said.Err, StringComparison.Ordinal);

        await Docker.Must("rm -f web");
        await Host.Remove("blue");
        await Eventually.Holds(async () => Assert.Empty(await Docker.Networks(OneDocker.Driver)), 20, Host);
    }

    [DockerFact]
    public async Task Container_in_several_networks_has_one_default_route_and_leaks_no_links()
    {
        await Docker.Must(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.1.0.0/24 -o parent=eth0.31 -o "
                + "ipvlan_mode=l3 one"
        );
        await Docker.Must(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.2.0.0/24 --subnet=10.3.0.0/24 -o "
                + "parent=eth0.32 -o ipvlan_mode=l3 two"
        );
        await Docker.Must(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.4.0.0/24 -o parent=eth0.33 three"
        );
        await Docker.Must("run --net=one --name=web -id alpine /bin/sh");
        await Docker.Must("network connect two web"); // Docker's built-in driver fails here with EEXIST.
        await Docker.Must("network connect three web");

        var view = await Docker.Look("web");
        Assert.Equal(["eth0", "eth1", "eth2", "lo"], view.Links.Select(l => l.Name).Order());
        var own = await Docker.Get("/networks/two");
        // The Docker CLI does not preserve the order of subnets.
        var second = own!["IPAM"]!["Config"]!.AsArray().Select(c => c!["Subnet"]!.GetValue<string>()).Last();
        Lines.Same(
            [
                "10.1.0.0/24 dev eth0 proto kernel scope link src 10.1.0.2",
                $"{view.Link("eth1").Global[0].Replace(".2/24", ".0/24", StringComparison.Ordinal)} dev eth1 proto "
                    + $"kernel scope link src {view.Link("eth1").Global[0].Split('/')[0]}",
                $"{second} dev eth1 scope link",
                "10.4.0.0/24 dev eth2 proto kernel scope link src 10.4.0.2",
                "default dev eth0 scope link",
            ],
            view.RouteTexts
        );

        await Docker.Must("network disconnect two web");
        Assert.Equal(2, (await Host.Ctl.Endpoints()).Count);
        Assert.DoesNotContain((await Host.Space.Look()).Links, l => l.Kind == "ipvlan");
        await Docker.Must("network connect two web");
        await Docker.Must("rm -f web");
        Assert.DoesNotContain((await Host.Space.Look()).Links, l => l.Kind == "ipvlan");
        Assert.Empty(await Host.Ctl.Endpoints());
    }

    [DockerFact]
    public async Task Gateway_outside_the_subnet_gets_an_on_link_route()
    {
        await Host.Create("--subnet=10.5.0.0/24 --gateway=192.168.1.1 -o gateway=onlink -o parent=eth0 far");
        await Docker.Must(
            "network create -d ipvland -o network=far --ipam-driver ipvland --ipam-opt network=far "
                + "--subnet=10.5.0.0/24 far"
        );
        await Docker.Must("run --net=far --name=web -id alpine /bin/sh");
        Lines.Same(
            [
                "10.5.0.0/24 dev eth0 proto kernel scope link src 10.5.0.1",
                "192.168.1.1 dev eth0 scope link",
                "default via 192.168.1.1 dev eth0",
            ],
            (await Docker.Look("web")).RouteTexts
        );
        await Docker.Must("rm -f web");
        await Docker.Must("network rm far");
    }
}
