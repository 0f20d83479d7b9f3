using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests a static network whose range overlaps the DHCP server's pool.</summary>
public sealed class LeaseOverlapTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    private const string Static = "--subnet 192.168.1.0/24 --ip-range 192.168.1.100-192.168.1.110 -o parent=eth0 fixed";

    [DhcpFact]
    public async Task Static_and_leased_endpoints_avoid_each_other_and_the_overlap_is_reported()
    {
        await Server.StartDnsmasq("--dhcp-sequential-ip");
        await CreateNetwork();
        var leased = await Host.RunContainer("lan");
        await Host.CreateNetwork(Static);

        var allocated = await Host.RunContainer("fixed");
        var later = await Host.RunContainer("lan");

        await leased.AssertAddresses("192.168.1.100/24");
        await allocated.AssertAddresses("192.168.1.101/24");
        await later.AssertCanPing("192.168.1.1", "192.168.1.100", "192.168.1.101");
        Assert.Contains("DHCPDECLINE(eth0) 192.168.1.101", Server.Log, StringComparison.Ordinal);
        var request = await Host.Ctl.Run(LabHost.JoinCommand(await Host.NewContainer(), "fixed --ip 192.168.1.100"));
        Assert.Contains($"endpoint {leased.Name} of network lan", request.Err, StringComparison.Ordinal);
        Assert.Matches(
            "fixed allocates from 192.168.1.100-192.168.1.110.*lan has leased 192.168.1.100 and 1 more",
            (await Host.Ctl.Run("status")).Out
        );

        await Host.Ctl.RunChecked("network update --ip-range 192.168.1.224/28 fixed");
        await Eventually.Holds(
            async () => Assert.DoesNotMatch("overlaps the DHCP pool", (await Host.Ctl.Run("status")).Out),
            10,
            Host
        );
    }
}
