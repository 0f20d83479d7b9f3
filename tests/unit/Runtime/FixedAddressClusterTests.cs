using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests fixed addresses on three hosts. The registry runs on h1, and h2 owns the first block.</summary>
[Trait("run", "ci")]
public sealed class FixedAddressClusterTests : IAsyncLifetime
{
    private const string InRange = "10.1.0.9";
    private readonly ClusterHost[] _hosts;

    public FixedAddressClusterTests()
    {
        var seed = FreePort.Next();
        _hosts =
        [
            new("h1", "10.0.0.1", seed, seed),
            new("h2", "10.0.0.2", FreePort.Next(), seed),
            new("h3", "10.0.0.3", FreePort.Next(), seed),
        ];
    }

    public async Task InitializeAsync()
    {
        foreach (var host in _hosts)
            await host.Start();
        await Eventually.True(() => _hosts.All(h => h.ReadModels.Catalogue.Current.Hosts.Count == 3), "all registered");
    }

    public async Task DisposeAsync()
    {
        foreach (var host in Enumerable.Reverse(_hosts))
            await host.DisposeAsync();
    }

    [Theory]
    [InlineData("26")]
    [InlineData("32")]
    public async Task Unused_address_moves_between_hosts_immediately_and_a_used_one_does_not(string blockSize)
    {
        await CreateNetwork(blockSize);
        await _hosts[2].Join("web", "other-loan", "10.1.0.8");
        foreach (var n in (int[])[2, 0, 1, 0, 2])
        {
            await _hosts[n].Join("web", "service", InRange);
            foreach (var other in _hosts.Where(h => h != _hosts[n]))
            {
                var refused = Assert.IsType<Refused>(await other.TryJoin("web", "second", InRange));
                Assert.Contains(
                    refused.Reasons[0].Code,
                    (string[])[RefusalCodes.AddressInUse, RefusalCodes.AddressElsewhere]
                );
            }

            await Remove(_hosts[n], "service");
        }

        await _hosts[2].Join("web", "dead", InRange);
        _hosts[2].Kernel.RemoveSandbox("/run/netns/dead");
        await _hosts[0].Join("web", "service", InRange);
    }

    [Fact]
    public async Task Fixed_addresses_do_not_depend_on_a_third_host_that_is_down()
    {
        await CreateNetwork("26");
        var (first, lender, third) = (_hosts[0], _hosts[1], _hosts[2]);
        Assert.Equal(P("10.1.9.1/32"), await lender.Join("web", "outside", "10.1.9.1"));
        await third.Join("web", "service", InRange);
        await Remove(third, "service");
        await lender.Stop();

        await third.Join("web", "service", InRange);
        await Remove(third, "service");
        await first.Join("web", "service", InRange);
        await third.Join("web", "neighbour", "10.1.9.2");
    }

    private static async Task Remove(ClusterHost host, string name) =>
        Assert.IsType<EndpointReply>(await host.Ask(new RemoveEndpointCommand(name)));

    private async Task CreateNetwork(string blockSize)
    {
        var request = Request("10.1.0.0/16", $"parent=eth0 ipvlan_mode=l3 block_size={blockSize}", name: "web");
        Assert.IsType<NetworkReply>(
            await _hosts[0].Ask(new CreateNetworkCommand(request with { Ranges = ["10.1.0.0/24"] }))
        );
        await Eventually.True(() => _hosts.All(h => h.View.Networks.Count == 1), "all hosts attach the network");
        await _hosts[1].Join("web", "owner");
    }
}
