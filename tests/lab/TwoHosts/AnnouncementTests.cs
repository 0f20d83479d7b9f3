using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>
/// Verifies that an address that moves to another host is announced, so neighbours reach it immediately instead of
/// waiting for their cache entries to expire.
/// </summary>
public class AnnouncementTests(Pair pair) : IClassFixture<Pair>, IAsyncLifetime
{
    private static readonly string[] Addresses = ["10.78.0.50", "2001:db8:78::50"];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabHost.Clear(pair.H1, pair.H2);

    [LabFact]
    public async Task Neighbour_caches_are_updated_when_an_address_moves_to_another_host()
    {
        await pair.H1.Create("--subnet=10.78.0.0/16 --subnet=2001:db8:78::/64 -o parent=eth0 lan");
        await Eventually.Holds(() => pair.H2.Ctl.ReadyNetwork("lan"), seconds: 10, pair.H1, pair.H2);
        var neighbour = await pair.H2.Run("lan");
        var before = await pair.H2.Run($"lan --ip {Addresses[0]} --ip6 {Addresses[1]}");
        await neighbour.Pings(Addresses);
        await Knows(neighbour, await MacOf(pair.H2));

        await pair.H2.Stop(before);
        await pair.H1.Run($"lan --ip {Addresses[0]} --ip6 {Addresses[1]}");
        await Eventually.Holds(async () => await Knows(neighbour, await MacOf(pair.H1)), seconds: 2, pair.H1, pair.H2);
        foreach (var address in Addresses)
            Assert.True(await neighbour.Space.Answers(address), $"The first ping to {address} got no reply.");
    }

    /// <summary>
    /// Asserts the cached MAC address without sending traffic that would trigger neighbour discovery.
    /// </summary>
    private static async Task Knows(Container neighbour, string mac)
    {
        foreach (var address in Addresses)
        {
            Assert.Contains(
                $"lladdr {mac}",
                (await neighbour.Space.Run("ip", "neigh", "show", address)).Must().Out,
                StringComparison.Ordinal
            );
        }
    }

    private static async Task<string> MacOf(LabHost host) =>
        (await host.Space.Run("ip", "-br", "link", "show", "eth0"))
            .Must()
            .Out.Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];
}
