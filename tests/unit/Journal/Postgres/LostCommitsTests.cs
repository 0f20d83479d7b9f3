using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>
/// Tests database failover to a replica that lacks the latest commits, including the assignment of an address block
/// that a container is using.
/// </summary>
[Trait("run", "ci")]
public sealed class LostCommitsTests : IAsyncLifetime
{
    private readonly PostgresServer _server = new();
    private readonly List<ClusterHost> _hosts = [];
    private string _database = "";

    public async Task InitializeAsync()
    {
        if (TestPostgres.SkipReason is not null)
            return;
        await _server.Initialize();
        _database = await _server.Create("ipvland");
        var ports = FreePort.Take(2);
        for (var n = 0; n < ports.Length; n++)
            _hosts.Add(new($"h{n + 1}", $"10.0.0.{n + 1}", ports[n], ports) { Database = _database });
        foreach (var host in _hosts)
            await host.Start();
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        await _server.DisposeAsync();
    }

    /// <param name="next">Whether the first write after failover is to the affected network or another.</param>
    [PostgresTheory]
    [InlineData("the same network")]
    [InlineData("another network")]
    public async Task Host_keeps_its_block_and_container_when_a_failover_loses_the_assignment(string next)
    {
        var (host1, host2) = (_hosts[0], _hosts[1]);
        await CreateNetwork(host1, "web", "10.1.0.0/16");
        await host1.Join("web", "a");
        await _server.Replicate();
        await Eventually.True(
            async () => await host2.TryJoin("web", "b") is EndpointReply,
            "the second host has a block"
        );
        var block = host2.View.Networks.Values.Single().Blocks.Keys.First();
        await Eventually.True(() => FindOwner(host1, block) is not null, "h1's catalogue lists h2's block");

        await _server.FailOver();
        if (next == "the same network")
        {
            await Eventually.True(
                async () => await host1.TryJoin("web", "c", "10.1.77.7") is EndpointReply,
                "a block is granted again"
            );
        }
        else
        {
            await CreateNetwork(host1, "db", "10.2.0.0/16");
        }

        Assert.Equal(
            1L,
            TestPostgres.ExecuteScalar(_database, "SELECT count(*) FROM journal WHERE manifest = 'RegistryDoubted'")
        );
        await host1.Stop();
        await host1.Start(); // reloads the registry from the database
        await CreateNetwork(host1, "later", "10.3.0.0/16");
        await Eventually.True(
            () => host2.ReadModels.Catalogue.Current.Networks.Values.Any(n => n.Spec.Name == "later"),
            "h2 receives the new network from the registry"
        );
        Assert.Equal(FindOwner(host2, block), host2.View.Host.Id);
        Assert.Empty(host2.View.Networks.Values.Single(n => n.Spec!.Name == "web").Lost);
        var address = host2.View.Endpoints.Values.Single().Addresses[0].Address;
        Assert.IsType<Refused>(await host1.TryJoin("web", "d", address.ToString()));
    }

    private static Domain.Addressing.HostId? FindOwner(ClusterHost host, Domain.Addressing.Prefix block) =>
        host
            .ReadModels.Catalogue.Current.Networks.Values.Select(n => n.FindOwner(block))
            .FirstOrDefault(o => o is not null)
            ?.Host;

    private static Task CreateNetwork(ClusterHost host, string name, string subnet) =>
        Eventually.True(
            async () =>
                await host.Ask(TestNode.BuildCreate(name, subnet, ("parent", "eth0"), ("ipvlan_mode", "l3")))
                is NetworkReply,
            $"network {name} is created"
        );
}
