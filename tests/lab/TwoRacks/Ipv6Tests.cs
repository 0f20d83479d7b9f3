using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoRacks;

public sealed class Ipv6RackFixture : TwoRackFixture
{
    protected override string[] Addresses => ["fd01::1", "fd01::2", "fd02::3"];
}

public sealed class Ipv6Tests(Ipv6RackFixture racks) : IClassFixture<Ipv6RackFixture>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabHost.Clear(racks.H1, racks.H2, racks.H3);

    [LabFact]
    public async Task A_tunnel_over_IPv6_carries_both_families()
    {
        var (c1, _, c3) = await TunnelTests.JoinContainers(racks, TunnelTests.NetworkArguments);
        foreach (var address in await TunnelTests.GetAddresses(c3))
            Assert.True(await c1.Namespace.CanReach(address, 20), address);
        await c3.AssertCanPing(await TunnelTests.GetAddresses(c1));
        Assert.Contains(
            "via inet6 fe80::5efe:",
            (await racks.H1.Namespace.Run("ip", "route")).Out,
            StringComparison.Ordinal
        );
    }
}
