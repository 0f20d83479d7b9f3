using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>
/// Verifies that an address that moves to another host is announced, so neighbours reach it immediately instead of
/// waiting for their cache entries to expire.
/// </summary>
public class AnnouncementTests(TwoHostFixture pair) : IClassFixture<TwoHostFixture>, IAsyncLifetime
{
    private static readonly string[] Addresses = ["10.78.0.50", "2001:db8:78::50"];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabHost.Clear(pair.H1, pair.H2);

    [LabFact]
    public async Task Neighbour_caches_are_updated_when_an_address_moves_to_another_host()
    {
        await pair.H1.CreateNetwork("--subnet=10.78.0.0/16 --subnet=2001:db8:78::/64 -o parent=eth0 lan");
        await Eventually.Holds(() => pair.H2.Ctl.ReadyNetwork("lan"), seconds: 10, pair.H1, pair.H2);
        var neighbour = await pair.H2.RunContainer("lan");
        var previousOwner = await pair.H2.RunContainer($"lan --ip {Addresses[0]} --ip6 {Addresses[1]}");
        await neighbour.AssertCanPing(Addresses);
        await AssertCachedMac(neighbour, await GetMac(pair.H2));

        await pair.H2.RemoveContainer(previousOwner);
        await pair.H1.RunContainer($"lan --ip {Addresses[0]} --ip6 {Addresses[1]}");
        await Eventually.Holds(
            async () => await AssertCachedMac(neighbour, await GetMac(pair.H1)),
            seconds: 2,
            pair.H1,
            pair.H2
        );
        foreach (var address in Addresses)
            Assert.True(await neighbour.Namespace.PingOnce(address), $"The first ping to {address} got no reply.");
    }

    /// <summary>
    /// Asserts the cached MAC address without sending traffic that would trigger neighbour discovery.
    /// </summary>
    private static async Task AssertCachedMac(Container neighbour, string mac)
    {
        foreach (var address in Addresses)
        {
            Assert.Contains(
                $"lladdr {mac}",
                (await neighbour.Namespace.Run("ip", "neigh", "show", address)).EnsureSuccess().Out,
                StringComparison.Ordinal
            );
        }
    }

    private static async Task<string> GetMac(LabHost host) =>
        (await host.Namespace.Run("ip", "-br", "link", "show", "eth0"))
            .EnsureSuccess()
            .Out.Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];
}
