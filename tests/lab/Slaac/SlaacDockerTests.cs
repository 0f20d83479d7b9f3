using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Docker;
using Xunit;

namespace IpvlanActors.Tests.Lab.Slaac;

/// <summary>Tests <c>addresses6=slaac</c> with a real dockerd, which moves the link and disables IPv6 on it.</summary>
public sealed class SlaacDockerTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [DnsFact(Dockerd.Program, Dockerd.Client, Dockerd.Compose, Dockerd.Containerd)]
    public async Task Manual_example_keeps_its_address_when_the_container_is_re_created()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        await Host.TypeManual("docker run", $"export DOCKER_HOST=unix://{Docker.Socket}");
        var address = await WaitForAddress();
        Assert.True(await Router.CanReach(address));

        await Docker.RunChecked("rm -f web");
        await Docker.RunChecked("run -d --name web --network lan alpine sleep 1d");
        Assert.Equal(address, await WaitForAddress());
        Assert.True(await Docker.CanPing("web", SlaacSupport.RouterAddress));
        await AssertRejected(
            "network create -d ipvland --ipv6 --subnet fd05::/64 -o parent=eth0 -o addresses6=slaac other",
            "omit --ipv6"
        );
    }

    private async Task<string> WaitForAddress() =>
        await Host.WaitForAddress(Assert.Single(await Host.Ctl.Endpoints()).Id);
}
