using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Runs without <c>docker.auto-create</c>, which would re-create the Docker network itself.</summary>
[Trait("run", "full")]
public sealed class RecreatedNetworkTests() : DockerClusterTestBase(autoCreate: false)
{
    [DockerFact]
    public async Task Recreated_Docker_network_follows_an_added_family_and_a_removed_subnet()
    {
        var (docker, driver) = (Dockers[0], GetDriver(H1));
        var create = $"network create -d {driver} --ipam-driver {driver} -o parent=eth0 -o network=web";
        await docker.RunChecked($"{create} --subnet=10.7.0.0/24 web");
        await H1.Ctl.RunChecked(
            "network update --subnet-add 10.8.0.0/24 --subnet-add fd00:8::/64 --subnet-rm 10.7.0.0/24 web"
        );

        await docker.RunChecked("network rm web");
        await docker.RunChecked($"{create} --subnet=10.8.0.0/24 --ipv6 --subnet=fd00:8::/64 web");
        await docker.RunChecked("run --net=web --name=c1 -id alpine /bin/sh");

        Assert.Equal(["10.8.0.2/24", "fd00:8::2/64"], (await docker.Snapshot("c1")).Link("eth0").GlobalAddresses);
    }
}
