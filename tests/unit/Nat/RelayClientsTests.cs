using IpvlanActors.Netlink.Nat;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

public sealed class RelayClientsTests
{
    private readonly List<string> _ended = [];

    [Fact]
    public void Port_at_the_limit_loses_its_least_recently_active_clients_until_the_shares_are_equal()
    {
        var clients = new RelayClients(limit: 4, replacesOwn: false);
        RelayClient[] web = [Create("web", 1), Create("web", 2), Create("web", 3), Create("web", 4)];
        Assert.All(web, client => Assert.True(clients.TryAdd(client)));
        web[0].OnData();

        Assert.False(clients.TryAdd(Create("web", 5)));
        Assert.True(clients.TryAdd(Create("git", 1)));
        Assert.True(clients.TryAdd(Create("git", 2)));
        Assert.False(clients.TryAdd(Create("git", 3)));

        Assert.Equal(["web2", "web3"], _ended);
    }

    [Fact]
    public void Only_a_client_that_still_has_its_place_frees_one()
    {
        var clients = new RelayClients(limit: 2, replacesOwn: false);
        var (first, second) = (Create("web", 1), Create("web", 2));
        Assert.True(clients.TryAdd(first) && clients.TryAdd(second) && clients.TryAdd(Create("git", 1)));

        clients.Remove(first);
        Assert.False(clients.TryAdd(Create("web", 3)));
        clients.Remove(second);
        Assert.True(clients.TryAdd(Create("web", 3)));
    }

    [Fact]
    public void Flood_of_UDP_flows_replaces_only_the_flooded_ports_own()
    {
        var clients = new RelayClients(limit: 3, replacesOwn: true);
        Assert.True(clients.TryAdd(Create("vpn", 1)));

        Assert.All(Enumerable.Range(1, 4), n => Assert.True(clients.TryAdd(Create("dns", n))));

        Assert.Equal(["dns1", "dns2"], _ended);
    }

    private RelayClient Create(string port, int number) => new(port, () => _ended.Add($"{port}{number}"));
}
