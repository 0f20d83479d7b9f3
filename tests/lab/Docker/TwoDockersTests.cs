using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Tests a network that spans two Docker hosts and is auto-created on the second.</summary>
public sealed class TwoDockersTests() : OnTwoDockers(autoCreate: false)
{
    [DockerFact]
    public async Task Cluster_network_connects_Docker_containers_on_both_hosts()
    {
        await BecomeOneCluster();
        await Hosts[0].Ctl.Must("network create --subnet=10.7.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 blue");
        await Dockers[0]
            .Must("network create -d ipvland --ipam-driver ipvland -o network=blue --ipam-opt network=blue blue");
        await Eventually.Holds(
            async () => Assert.Equal(["blue"], await Dockers[1].Networks(Drivers[1])),
            30,
            [.. Hosts]
        );

        await Dockers[0].Must("run --net=blue --name=aa -id alpine /bin/sh");
        await Dockers[1].Must("run --net=blue --name=bb -id alpine /bin/sh");
        var (a, b) = (
            (await Dockers[0].Look("aa")).Link("eth0").Global[0],
            (await Dockers[1].Look("bb")).Link("eth0").Global[0]
        );
        Assert.NotEqual(a, b);
        Assert.True(await Dockers[0].Pings("aa", b.Split('/')[0], seconds: 20));
        Assert.True(await Dockers[1].Pings("bb", a.Split('/')[0], seconds: 20));

        // An address in use on the other host is rejected, but a free address in its block can be borrowed.
        var said = await Dockers[1].Type($"run --net=blue --name=cc --ip={a.Split('/')[0]} -id alpine /bin/sh");
        Assert.Contains("Address already in use", said.Err, StringComparison.Ordinal);
        await Dockers[1].Must("rm -f cc");
        await Dockers[1].Must("run --net=blue --name=dd --ip=10.7.0.9 -id alpine /bin/sh");
        Assert.True(await Dockers[0].Pings("aa", "10.7.0.9", seconds: 20));
        Assert.Contains((await Hosts[1].Ctl.Network("blue")).Blocks, block =>
            block is { Block: "10.7.0.9/32", Host: "h2" }
        );

        await AssertDefaultIpamConflictIsRejected();
    }

    /// <summary>
    /// Docker's built-in IPAM is per host, so both hosts pick the same address. The error on the second host names the
    /// owner and the fix.
    /// </summary>
    private async Task AssertDefaultIpamConflictIsRejected()
    {
        await Dockers[1]
            .Must(
                "network create -d ipvland2 --subnet=10.8.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 -o network=green mine"
            );
        await Eventually.Holds(
            async () => Assert.Contains(await Hosts[0].Ctl.Networks(), network => network.Name == "green"),
            20,
            [.. Hosts]
        );
        await Dockers[0].Must("network create -d ipvland --subnet=10.8.0.0/24 -o network=green mine");
        await Dockers[0].Must("run --net=mine --name=ee -id alpine /bin/sh");
        var said = await Dockers[1].Type("run --net=mine --name=ff -id alpine /bin/sh");
        Assert.True(said.Code != 0, $"Expected the command to fail: {said}");
        Assert.Contains("10.8.0.2", said.Err, StringComparison.Ordinal);
        Assert.Contains("h1", said.Err, StringComparison.Ordinal);
        Assert.Contains("--ipam-driver", said.Err, StringComparison.Ordinal);
        await Dockers[1].Must("rm -f ff");
        await Dockers[1].Must("run --net=mine --name=ff --ip=10.8.0.9 -id alpine /bin/sh");
        Assert.True(await Dockers[1].Pings("ff", "10.8.0.2", seconds: 20));
    }
}
