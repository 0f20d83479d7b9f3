using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>
/// Tests our driver with a real dockerd on one host. This file runs one example of each kind from Docker's ipvlan
/// documentation, changing only the driver name and terminal flags. The remaining examples and the tests ported from
/// Docker's driver run only when selected by name.
/// </summary>
public partial class DockerTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [DockerFact]
    [Trait("run", "first")]
    public async Task L2_containers_on_the_host_link_reach_each_other_by_name()
    {
        await Docker.RunChecked(
            "network create -d ipvland --subnet=192.168.1.0/24 --gateway=192.168.1.1 -o ipvlan_mode=l2 -o "
                + "parent=eth0 db_net"
        );
        await Docker.RunChecked("run --net=db_net --name=ipv1 -id alpine /bin/sh");
        await Docker.RunChecked("run --net=db_net --name=ipv2 -id alpine /bin/sh");

        await AssertConfigured(
            "ipv1",
            ["192.168.1.2/24"],
            ["192.168.1.0/24 dev eth0 proto kernel scope link src 192.168.1.2", "default via 192.168.1.1 dev eth0"]
        );
        await Docker.RunChecked("exec ipv2 ping -c 1 -W 5 ipv1"); // by name
        Assert.True(await Docker.CanPing("ipv2", "192.168.1.1"));
        Assert.False(await Docker.CanPing("ipv2", "192.168.1.250", seconds: 0)); // The host itself is unreachable.
        await AssertRejected("run --net=db_net --ip=192.168.1.2 -id alpine /bin/sh", "Address already in use");
        await AssertRejected("network rm db_net", "has active endpoints");
        await Docker.RunChecked("rm -f ipv1 ipv2");
        await Docker.RunChecked("network rm db_net");
        await Host.WaitForBaseline();
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task VLAN_sub_interface_is_created_and_deleted_with_its_network()
    {
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=192.168.20.0/24 --gateway=192.168.20.1 -o "
                + "parent=eth0.20 ipvlan20"
        );
        await Docker.RunChecked("run --net=ipvlan20 -id --name ivlan_test1 --rm alpine /bin/sh");

        var host = await Host.Namespace.Snapshot();
        Assert.Equal(
            ("vlan", 20, true),
            (host.Link("eth0.20").Kind, host.Link("eth0.20").Vlan, host.Link("eth0.20").IsUp)
        );
        await AssertConfigured(
            "ivlan_test1",
            ["192.168.20.2/24"],
            ["192.168.20.0/24 dev eth0 proto kernel scope link src 192.168.20.2", "default via 192.168.20.1 dev eth0"]
        );
        Assert.True(await Docker.CanPing("ivlan_test1", "192.168.20.1"));
        await Docker.RunChecked("rm -f ivlan_test1");
        await Docker.RunChecked("network rm ipvlan20");
        await Host.WaitForBaseline();
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task L3_routes_between_subnets_and_keeps_addresses_across_a_container_restart()
    {
        await Docker.RunChecked(
            "network create -d ipvland --ipv6 --subnet=192.168.110.0/24 --subnet=192.168.112.0/24 "
                + "--subnet=2001:db8:abc6::/64 -o parent=eth0 -o ipvlan_mode=l3 ipnet110"
        );
        await Docker.RunChecked(
            "run --net=ipnet110 --name one --ip6=2001:db8:abc6::10 --ip=192.168.110.10 -id alpine /bin/sh"
        );
        await Docker.RunChecked(
            "run --net=ipnet110 --name two --ip6=2001:db8:abc6::50 --ip=192.168.112.50 -id alpine /bin/sh"
        );

        await AssertConfigured(
            "two",
            ["192.168.112.50/24", "2001:db8:abc6::50/64"],
            [
                "192.168.112.0/24 dev eth0 proto kernel scope link src 192.168.112.50",
                "2001:db8:abc6::/64 dev eth0 proto kernel metric 256",
                "default via 2001:db8:abc6::1 dev eth0 metric 1024",
                "default via 192.168.112.1 dev eth0",
            ],
            "l3"
        );
        Assert.True(await Docker.CanPing("one", "192.168.112.50"));
        Assert.True(await Docker.CanPing("two", "2001:db8:abc6::10"));

        // A restart re-creates the endpoint with the same addresses. Docker's documentation notes a possible bug in
        // reusing IPv6 addresses.
        await Docker.RunChecked("restart -t 0 two");
        Assert.Equal(
            ["192.168.112.50/24", "2001:db8:abc6::50/64"],
            (await Docker.Snapshot("two")).Link("eth0").GlobalAddresses
        );
    }

    [DockerFact]
    [Trait("run", "full")]
    public async Task Without_a_parent_a_network_is_isolated()
    {
        await Docker.RunChecked("network create -d ipvland --subnet=192.168.10.0/24 isolated1");
        await Docker.RunChecked(
            "network create -d ipvland --subnet=192.168.11.0/24 --internal -o parent=eth0 isolated2"
        );
        await Docker.RunChecked("network create -d ipvland isolated3");
        await Docker.RunChecked("run --net=isolated1 --name=cid1 -id --rm alpine /bin/sh");

        var dummies = (await Host.Namespace.Snapshot())
            .Links.Where(l => l.Kind == "dummy")
            .Select(l => l.Name)
            .ToList();
        Assert.Equal(3, dummies.Count);
        // The name matches the one Docker's built-in driver uses.
        Assert.Contains("di-" + (await Docker.Get("/networks/isolated1"))!["Id"]!.GetValue<string>()[..12], dummies);
        await AssertConfigured(
            "cid1",
            ["192.168.10.2/24"],
            ["192.168.10.0/24 dev eth0 proto kernel scope link src 192.168.10.2"]
        );
        await Docker.RunChecked("network rm isolated2 isolated3");
    }

    [DockerFact]
    public async Task Invalid_network_is_rejected_with_the_driver_error_and_changes_nothing()
    {
        await AssertRejected(
            "network create -d ipvland --subnet=192.168.113.0/24 -o parent=eth0 -o ipvlan_mode=bogus e1",
            "requested ipvlan mode 'bogus' is not valid",
            "must be l2, l3 or l3s"
        );
        await AssertRejected("network create -d ipvland --subnet=192.168.113.0/24 -o parent=nope.10 e3", "nope");
        await AssertRejected("network create -d ipvland --subnet=192.168.113.0/24 -o parent=eth0.4095 e4", "4095");
        await AssertRejected("network create -d ipvland --subnet=192.168.113.0/24 -o parent=lo e6", "loopback");
        await AssertRejected(
            "network create -d ipvland --subnet=192.168.113.0/24 -o parent=eth0 -o bogus=1 e7",
            "unknown network option 'bogus'"
        );
        await AssertRejected(
            "network create -d ipvland --ipam-driver ipvland --ipam-opt network=green -o network=green e8",
            "network green not found"
        );
        await AssertEmpty();
        await Host.AssertBaseline();
    }
}
