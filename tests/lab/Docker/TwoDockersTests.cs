using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Tests a network that spans two Docker hosts and is auto-created on the second.</summary>
[Trait("run", "first")]
public sealed class TwoDockersTests() : DockerClusterTestBase(autoCreate: false)
{
    [DockerFact]
    [Trait("run", "full")]
    public async Task Cluster_network_connects_Docker_containers_on_both_hosts()
    {
        await H1.Ctl.RunChecked("network create --subnet=10.7.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 blue");
        await Dockers[0]
            .RunChecked(
                "network create -d ipvland --ipam-driver ipvland --subnet 10.7.0.0/24 -o network=blue "
                    + "--ipam-opt network=blue blue"
            );
        await WaitForDockerNetwork(H2, "blue");

        await Dockers[0].RunChecked("run --net=blue --name=aa -id alpine /bin/sh");
        await Dockers[1].RunChecked("run --net=blue --name=bb -id alpine /bin/sh");
        var (a, b) = (
            (await Dockers[0].Snapshot("aa")).Link("eth0").GlobalAddresses[0],
            (await Dockers[1].Snapshot("bb")).Link("eth0").GlobalAddresses[0]
        );
        Assert.NotEqual(a, b);
        Assert.True(await Dockers[0].CanPing("aa", b.Split('/')[0], seconds: 20));
        Assert.True(await Dockers[1].CanPing("bb", a.Split('/')[0], seconds: 20));

        // Requesting an address from the other host's address block fails if it is in use, and succeeds if it is free.
        var result = await Dockers[1].Run($"run --net=blue --name=cc --ip={a.Split('/')[0]} -id alpine /bin/sh");
        Assert.Contains("Address already in use", result.Err, StringComparison.Ordinal);
        await Dockers[1].RunChecked("rm -f cc");
        await Dockers[1].RunChecked("run --net=blue --name=dd --ip=10.7.0.9 -id alpine /bin/sh");
        Assert.True(await Dockers[0].CanPing("aa", "10.7.0.9", seconds: 20));
        Assert.Contains((await H2.Ctl.Network("blue")).Blocks, block => block is { Block: "10.7.0.9/32", Host: "h2" });

        await AssertDefaultIpamConflictIsRejected();
        await AssertDockerNamesReachTheOtherHost();
    }

    private async Task AssertDockerNamesReachTheOtherHost()
    {
        await Dockers[0]
            .RunChecked(
                "network create -d ipvland --ipam-driver ipvland --subnet=10.9.0.0/24 -o parent=eth0 "
                    + "-o ipvlan_mode=l3 db_net"
            );
        await H2.WaitForOutput("network ls", " db_net ");
        await Dockers[0].RunChecked("run --net=db_net --name=postgres --network-alias=db -id alpine /bin/sh");
        await H2.WaitForOutput("endpoint ls --all-hosts --network db_net", "h1 +postgres +db_net .* joined +db");
        await Dockers[0].RunChecked("rename postgres pg");
        await H2.WaitForOutput("endpoint ls --all-hosts", "h1 +pg +db_net");

        // A container that is renamed while ipvland is down is found when it starts again.
        await H1.Daemon.Stop();
        await Dockers[0].RunChecked("rename pg primary");
        await H1.Daemon.Start();
        await H2.WaitForOutput("endpoint ls --all-hosts", "h1 +primary +db_net");

        for (var n = 0; n < 3; n++)
        {
            await Dockers[0].RunChecked($"run --rm --net=db_net --name=brief{n} alpine /bin/sh -c :");
            Assert.Contains($"container brief{n},", await H1.Ctl.RunChecked("events"), StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// Docker's built-in IPAM is per host, so both hosts pick the same address. The error on the second host names the
    /// owner and the fix.
    /// </summary>
    private async Task AssertDefaultIpamConflictIsRejected()
    {
        await Dockers[1]
            .RunChecked(
                "network create -d ipvland2 --subnet=10.8.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 -o network=green mine"
            );
        await H1.WaitForOutput("network ls", " green ", 20);
        await Dockers[0].RunChecked("network create -d ipvland --subnet=10.8.0.0/24 -o network=green mine");
        await Dockers[0].RunChecked("run --net=mine --name=ee -id alpine /bin/sh");
        var result = await Dockers[1].Run("run --net=mine --name=ff -id alpine /bin/sh");
        Assert.True(result.ExitCode != 0, $"Expected the command to fail: {result}");
        Assert.Contains("10.8.0.2", result.Err, StringComparison.Ordinal);
        Assert.Contains("h1", result.Err, StringComparison.Ordinal);
        Assert.Contains("--ipam-driver", result.Err, StringComparison.Ordinal);
        await Dockers[1].RunChecked("rm -f ff");
        await Dockers[1].RunChecked("run --net=mine --name=ff --ip=10.8.0.9 -id alpine /bin/sh");
        Assert.True(await Dockers[1].CanPing("ff", "10.8.0.2", seconds: 20));
    }
}
