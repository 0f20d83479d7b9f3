using System.Collections.Concurrent;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Docker;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests what a restarted host knows before other hosts, dockerd and the kernel have answered.</summary>
[Trait("run", "ci")]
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

    [Theory]
    [InlineData("10.0.0.254")] // A rule admits it, and uses Docker's name for the network.
    [InlineData("10.0.0.1")] // the container's host
    public async Task First_filters_after_a_start_admit_the_same_clients(string client)
    {
        await using var docker = await ComposeHost.Start(_h1);
        var network = await docker.Up(new(Name: null, Subnet: "10.8.0.0/24", Options: "policy=closed"));
        _h1.ReadModels.Writers.DockerNetworkNames.Update(names => names.SetItem(network, "app_back"));
        var (host, folder) = (_h1.View.Host.Id!.Value, Path.Join(_h1.Folder, "journal.db.endpoints"));
        await Eventually.True(() => _h1.ReadModels.Directory.Current.FindNetworks("app_back").Any(), "it is named");
        await _h1.Ask(new ChangePolicyCommand([new RuleRequest("10.0.0.254", "app_back/db", ["5432"])], []));
        await _h1.Join(network.Short, "db");
        Assert.Equal(FilterVerdict.Allow, Evaluate(Ip.Parse(client), 5432));
        await Eventually.True(() => new DirectoryCache(folder).Load([host]).Hosts.Any(), "h1 stores the name");
        await _h1.Stop();
        var verdicts = new ConcurrentQueue<FilterVerdict>();
        _h1.Filters.OnApply = container => verdicts.Enqueue(container.Inbound(Ip.Parse(client), 5432));

        await _h1.Start();

        await Eventually.True(() => DirectoryListing.IsComplete(_h1.ReadModels) && !verdicts.IsEmpty, "h1 is back");
        Assert.DoesNotContain(FilterVerdict.Deny, verdicts);
        await Eventually.True(() => DirectoryListing.IsCurrent(host, _h2.ReadModels), "the feed of h1 arrives");
        Assert.Equal("app_back", _h2.ReadModels.Directory.Current.FindNetworkName(network, default));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Missing_host_table_is_reported_unless_the_host_has_rebooted(bool hasRebooted)
    {
        await Eventually.True(() => _h1.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts register");
        await _h1.Ask(
            TestNode.BuildCreate("shop", "10.1.0.0/16", ("parent", "eth0"), ("nat", "on"), ("policy", "closed"))
        );
        await Eventually.True(() => _h2.View.Networks.Count == 1, "h2 attaches the network");
        await _h1.Ask(new ChangePolicyCommand([new RuleRequest("10.0.0.1", "shop/db", ["5432"])], []));
        await _h2.Join("shop", "db");
        var (host, folder) = (_h2.View.Host.Id!.Value, Path.Join(_h1.Folder, "journal.db.endpoints"));
        await Eventually.True(() => new DirectoryCache(folder).Load([host]).Count == 1, "h1 stores db");
        await _h1.Stop();
        _h1.Filters.Apply(HostFilter.Empty, FilterMode.Update);
        _h1.BootId = hasRebooted ? "another boot" : _h1.BootId;

        await _h1.Start();

        await Eventually.True(() => !_h1.Filters.Host.Endpoints.IsEmpty, "the table is restored");
        await _h1.Ask(new ChangePolicyCommand([new RuleRequest("10.0.0.1", "shop/db", ["80"])], []));
        await Eventually.True(
            () => _h1.ReadModels.Reported.All.Any(c => c.Code == "policy-restored") != hasRebooted,
            "only a restart reports the gap"
        );
    }

    private FilterVerdict Evaluate(Ip peer, ushort port) => _h1.Filters.Containers.Values.Single().Inbound(peer, port);
}
