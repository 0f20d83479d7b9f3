using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Tracing;

public sealed class LocalMtuTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Doctor_reports_lost_datagrams_between_two_MTUs_and_its_advice_ends_the_loss()
    {
        await Host.CreateNetwork("--subnet 10.1.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 -o mtu=1400 small");
        await Host.CreateNetwork("--subnet 10.2.0.0/24 -o parent=eth0 -o ipvlan_mode=l3 large");
        await Host.RunContainer("small --ip 10.1.0.2");
        var sender = await Host.RunContainer("large");
        await sender.AssertCanPing("10.1.0.2");
        Assert.False(await CanSendLargePing());
        await Host.WaitForDoctor("(?s)network small has MTU 1400.*ipvlanctl network update -o mtu=1400 large");

        await Host.Ctl.RunChecked("network update -o mtu=1400 large");

        await Eventually.Holds(async () => Assert.True(await CanSendLargePing()), 10, Host);
        Assert.DoesNotContain((await Host.Ctl.Doctor()).Findings, f => f.Check == "local-mtu");

        async Task<bool> CanSendLargePing() =>
            (await sender.Namespace.Run("ping", "-c1", "-W1", "-s1450", "-Mdont", "10.1.0.2")).ExitCode == 0;
    }
}
