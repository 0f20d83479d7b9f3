using IpvlanActors.Tests.Lab.ServiceAddresses;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoRacks;

/// <summary>
/// Tests addresses that leave their block's rack with <c>between_racks=routed</c>. Static routes stand in for BGP.
/// </summary>
public sealed class RoutedRackTests : ServiceTestBase
{
    private const string Network =
        "--subnet=10.7.0.0/24 --subnet=fd07::/64 -o parent=eth0 -o ipvlan_mode=l3 -o between_racks=routed web";

    /// <summary>Both are in the first block.</summary>
    private static readonly string[] Addresses = ["10.7.0.9", "fd07::9"];

    [LabFact]
    [Trait("run", "full")]
    public async Task Address_that_another_rack_has_borrowed_is_reachable_from_the_lenders_rack()
    {
        var clients = await Start(Network);
        var join = $"web --ip {Addresses[0]} --ip6 {Addresses[1]}";
        var borrower = await H3.RunContainer(join);
        await Announce(H3, Addresses);
        await AssertReachable();

        // A host keeps the routes while the borrower cannot advertise its address.
        await H3.Daemon.Kill();
        await H2.Daemon.Restart();
        await H2.WaitForUnreachablePeer(seconds: 20);
        await AssertReachable();
        await Recover();

        await H3.RemoveContainer(borrower);
        await H1.RunContainer(join);
        await AssertReachable();

        async Task AssertReachable()
        {
            foreach (var (client, address) in clients.SelectMany(_ => Addresses, (c, a) => (c, a)))
                Assert.True(await client.Namespace.CanReach(address, 5), $"{client.Name} cannot reach {address}");
        }
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Service_address_moves_to_another_rack_and_back()
    {
        var clients = await Start($"-o service_address={Addresses[0]}:80@db,[{Addresses[1]}]:80@db {Network}");
        var first = await StartMember(H2, "web --alias db");
        await WaitForHolder(H3, first, Addresses);
        var second = await StartStandby(H3, "web --alias db", ready: 2);
        await Announce(H3, Addresses);

        first.Dispose();
        foreach (var client in clients)
            await second.WaitUntilServes(client.Namespace, Addresses);
        first.Listen();
        await WaitForReadyMembers(H2, 2);
        await WaitForHolder(H2, second, Addresses);

        await PowerOff(H3);
        foreach (var client in clients)
            await first.WaitUntilServes(client.Namespace, Addresses);
    }

    /// <returns>A container on each host of the first rack.</returns>
    private async Task<Container[]> Start(string network)
    {
        await StartCluster(new(3) { HasTwoRacks = true });
        await CreateNetwork(network);
        Container[] clients = [await H1.RunContainer("web"), await H2.RunContainer("web")];
        await Announce(H1, await clients[0].GetAddresses());
        await Announce(H2, await clients[1].GetAddresses());
        return clients;
    }

    private async Task Announce(LabHost host, IEnumerable<string> addresses)
    {
        var (number, rack) = (Array.IndexOf(Hosts, host) + 1, host == H3 ? 2 : 1);
        foreach (var address in addresses)
        {
            var (toHost, toRack) = address.Contains(':', StringComparison.Ordinal)
                ? ($"fd0{rack}::{number}", $"fd09::{rack}")
                : ($"10.{rack}.0.{number}", $"192.0.2.{rack}");
            await Routers[rack - 1].Ip($"route add {address} via {toHost}");
            await Routers[2 - rack].Ip($"route add {address} via {toRack}");
        }
    }
}
