using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Slaac;

/// <summary>Tests <c>addresses6=slaac</c> with a real Podman and netavark.</summary>
[Trait("run", "full")]
public sealed class SlaacPodmanTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [NetavarkFact(DnsTools.Dnsmasq, DnsTools.DigProgram)]
    public async Task Manual_example_keeps_its_address_when_the_container_is_re_created()
    {
        using var advertiser = await Router.StartAdvertising(Host);
        await using var podman = new NetavarkPodman(Host);
        await podman.Install();
        await Host.TypeManual("docker run", $"docker() {{ {podman.BinDirectory}/podman \"$@\"; }}");
        var address = await WaitForAddress();
        Assert.True(await Router.CanReach(address));

        await podman.RunChecked("rm -f -t 0 web");
        await podman.RunChecked("run -d --name web --network lan alpine sleep 1000");
        Assert.Equal(address, await WaitForAddress());
        await podman.RunChecked("rm -f -t 0 web");
        await Host.RemoveNetwork("lan");
    }

    private async Task<string> WaitForAddress() =>
        await Host.WaitForAddress(Assert.Single(await Host.Ctl.Endpoints()).Id);
}
