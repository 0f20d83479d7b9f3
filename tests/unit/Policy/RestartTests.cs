using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests what a restarted host knows about the containers of a host whose daemon is down.</summary>
public sealed class RestartTests : IAsyncLifetime
{
    private readonly ClusterHost _h1;
    private readonly ClusterHost _h2;

    public RestartTests()
    {
        var ports = FreePort.Take(2);
        (_h1, _h2) = (new("h1", "10.0.0.1", ports[0], ports[0]), new("h2", "10.0.0.2", ports[1], ports[0]));
    }

    public Task InitializeAsync() => Task.WhenAll(_h1.Start(), _h2.Start());

    public Task DisposeAsync() => Task.WhenAll(_h1.DisposeAsync().AsTask(), _h2.DisposeAsync().AsTask());

    [Fact]
    public async Task Stored_endpoints_apply_until_their_host_returns()
    {
        await Eventually.True(() => _h1.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts register");
        var create = TestNode.BuildCreate(
            "shop",
            "10.1.0.0/16",
            ("parent", "eth0"),
            ("ipvlan_mode", "l3"),
            ("policy", "closed")
        );
        var network = Assert.IsType<NetworkReply>(await _h1.Ask(create)).Network;
        await Eventually.True(() => _h2.View.Networks.ContainsKey(network), "h2 attaches the network");
        await _h1.Ask(new ChangePolicyCommand([new RuleRequest("shop/web", "shop/db", ["5432"])], []));
        await _h1.Join("shop", "db");
        await _h2.Join("shop", "web");
        var (host, web) = (_h2.View.Host.Id!.Value, _h2.View.Endpoints.Values.Single().Addresses[0].Address);
        var folder = Path.Join(_h1.Folder, "journal.db.endpoints");
        await Eventually.True(() => new DirectoryCache(folder).Load([host]).Count == 1, "h1 stores web");
        await _h2.Stop();

        await _h1.Stop();
        await _h1.Start();

        Assert.Single(_h1.ReadModels.Directory.Current.FindByName("web"));
        Assert.Equal("stale", DirectoryListing.ListHosts(_h1.ReadModels).Single(h => h.Name == "h2").State);
        await _h1.Ask(new ChangePolicyCommand([new RuleRequest("shop/web", "shop/db", ["9187"])], []));
        await Eventually.True(() => Evaluate(web, 9187) == FilterVerdict.Allow, "a new rule matches web");

        await _h2.Start();
        await Eventually.True(() => DirectoryListing.IsCurrent(host, _h1.ReadModels), "the feed of h2 arrives");
    }

    private FilterVerdict Evaluate(Ip peer, ushort port) => _h1.Filters.Containers.Values.Single().Inbound(peer, port);
}
