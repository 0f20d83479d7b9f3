using IpvlanActors.Tests.Lab.Routers;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

[Trait("run", "full")]
public sealed class RelayTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    [DhcpFact]
    public async Task Lease_is_obtained_renewed_and_released_through_a_relay()
    {
        await using var machine = (await Netns.Create("server"))[0];
        await RoutedSegment.Connect(Router, machine, "198.51.100.2", "2001:db8:51::2");
        await machine.Ip("route add default via 198.51.100.1");
        await using var remote = new DhcpLan(machine);
        await remote.StartDnsmasq("--dhcp-option=option:T1,5");
        await Server.StartRelay("198.51.100.2");
        await CreateNetwork();

        var container = await Host.RunContainer("lan");
        await container.AssertCanPing("198.51.100.2");
        Assert.Contains(await GetAddress(container), remote.Leases, StringComparison.Ordinal);
        await WaitForRenewal(container);

        await Host.RemoveContainer(container);
        await Eventually.IsTrue(() => remote.Leases.Length == 0, "the lease was not released", 10, Host);
    }
}
