using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

public partial class DockerTests
{
    [DockerFact]
    [Trait("run", "full")]
    public async Task Addresses_that_a_container_added_are_skipped_by_Docker_and_by_other_joins()
    {
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=10.7.0.0/24 --ipv6 --subnet=fd00:7::/64 -o "
                + "parent=eth0 -o network=vips vips"
        );
        await Docker.RunChecked("run --net=vips --name=keepalived -id alpine /bin/sh");
        var netns = $"--net=/proc/{await Docker.GetPid("keepalived")}/ns/net";
        await Add("10.7.0.3/32", "fd00:7::3/128");

        await Docker.RunChecked("run --net=vips --name=web -id alpine /bin/sh");
        Assert.Equal(["10.7.0.4/24", "fd00:7::4/64"], (await Docker.Snapshot("web")).Link("eth0").GlobalAddresses);

        await Add("fd00:7::5/128");
        var other = await Host.RunContainer("vips");
        Assert.DoesNotContain("fd00:7::5/64", (await other.Snapshot()).Link("eth0").GlobalAddresses);
        await Host.RemoveContainer(other);
        await AssertRejected("run --net=vips --ip=10.7.0.3 -id alpine /bin/sh", "which added it to its link eth0");

        async Task Add(params string[] addresses)
        {
            foreach (var address in addresses)
                (await Shell.Run("nsenter", [netns, "ip", "address", "add", address, "dev", "eth0"])).EnsureSuccess();
        }
    }
}
