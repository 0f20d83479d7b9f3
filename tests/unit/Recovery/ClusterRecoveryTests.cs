using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Journal;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>Recovery with real actors, journals and remoting. The registry runs on h1.</summary>
public sealed class ClusterRecoveryTests : IAsyncLifetime
{
    private const string Subnet = "10.1.0.0/24";

    private readonly ClusterHost _host1;
    private readonly ClusterHost _host2;

    public ClusterRecoveryTests()
    {
        var ports = FreePort.Take(2);
        _host1 = new("h1", "10.0.0.1", ports[0], ports) { Machine = "m1" };
        _host2 = new("h2", "10.0.0.2", ports[1], ports) { Machine = "m2" };
    }

    public Task InitializeAsync() => _host1.Start();

    public async Task DisposeAsync()
    {
        await _host2.DisposeAsync();
        await _host1.DisposeAsync();
    }

    [Fact]
    public async Task Host_with_a_higher_standalone_version_removes_no_network_when_it_joins()
    {
        var shop = await Create(_host1, "shop");
        await _host1.Join("shop", "c1");
        _host2.Seeds = [_host2.Port];
        await _host2.Start();
        while (_host2.ReadModels.Catalogue.Current.Version < _host1.ReadModels.Catalogue.Current.Version + 20)
        {
            await Create(_host2, "trial");
            Assert.IsType<NetworkReply>(await _host2.Ask(new RemoveNetworkCommand("trial")));
        }

        await WaitForStoredCatalogue(_host2);
        await _host2.Stop();

        _host2.Seeds = _host1.Seeds;
        await _host2.Start();

        await WaitUntilAttached(_host2, shop);
        await _host2.Join("shop", "c2");
        await WaitUntilAllRouted(2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Host_that_forgot_a_loan_keeps_its_containers_and_skips_the_lent_address(bool hasBackup)
    {
        await StartBoth();
        var block = await _host2.Join("web", "first");
        var backup = _host2.Backup();
        await _host1.Join("web", "fixed", "10.1.0.4");
        await _host2.Stop();

        if (hasBackup)
            _host2.Restore(backup);
        else
            _host2.LoseJournal();
        await _host2.Start();

        await Eventually.True(
            () => !_host2.ReadModels.IsFenced && _host2.View.Endpoints.Count == 1,
            "h2 has recovered"
        );
        for (var n = 0; n < 4; n++)
            Assert.Equal(block, await _host2.Join("web", $"c{n}"));
        await WaitUntilAllRouted(6);
    }

    [Fact]
    public async Task Recreated_network_survives_a_restore_of_the_registry()
    {
        var old = await StartBoth();
        var backup = _host1.Backup();
        Assert.IsType<NetworkReply>(await _host1.Ask(new RemoveNetworkCommand("web")));
        await Eventually.True(() => !_host2.View.Networks.ContainsKey(old), "h2 has detached the old network");
        var web = await Create(_host2, "web");
        await _host2.Join("web", "c2");
        await _host1.Stop();

        _host1.Restore(backup);
        await _host1.Start();

        await Eventually.True(
            () => !_host1.ReadModels.IsFenced && _host1.View.Networks.Keys.SequenceEqual([web]),
            "h1 has only the new network"
        );
        await _host1.Join("web", "c1");
        await WaitUntilAllRouted(2);
    }

    [Fact]
    public async Task Registry_host_adopts_its_containers_after_losing_its_data()
    {
        await StartBoth();
        await _host1.Join("web", "c1");
        await _host2.Join("web", "c2");
        await _host1.Stop();

        _host1.LoseJournal();
        await _host1.Start();

        await WaitUntilAllRouted(2);
        await Eventually.True(() => _host2.ReadModels.Catalogue.Current.Hosts.Count == 2, "the old identity is gone");
    }

    [Fact]
    public async Task Duplicate_address_is_reported_on_every_host_and_stops_allocation_only_in_its_block()
    {
        var web = await Create(_host1, "web");
        await WaitForStoredCatalogue(_host1);
        var beforeSecondHost = _host1.Backup();
        await _host2.Start();
        await WaitUntilAttached(_host2, web);
        var block = await _host2.Join("web", "duplicate");
        await _host2.Join("web", "bystander");
        await _host2.Stop();
        await _host1.Stop();
        _host1.Restore(beforeSecondHost);
        await _host1.Start();
        await Eventually.True(() => !_host1.ReadModels.IsFenced, "h1 has recovered without knowing of h2");
        Assert.Equal(block, await _host1.Join("web", "original"));

        await _host2.Start();

        await WaitForProblemOnAllHosts("10.1.0.2 is in use on h1 and h2");
        Assert.All(_host1.View.Endpoints.Values.Concat(_host2.View.Endpoints.Values), e => Assert.True(e.IsJoined));
        var refused = Assert.IsType<Refused>(await _host1.TryJoin("web", "inside", "10.1.0.9"));
        Assert.Contains("ipvlanctl endpoint rm", refused.Reasons[0].Text, StringComparison.Ordinal);
        Assert.NotEqual(block, await _host2.Join("web", "outside"));

        Assert.IsType<EndpointReply>(await _host2.Ask(new RemoveEndpointCommand("duplicate")));
        await WaitUntilAllRouted(3);
    }

    [Fact]
    public async Task Network_that_an_older_registry_removed_by_mistake_is_recovered_with_its_containers()
    {
        var web = await StartBoth();
        var block = await _host2.Join("web", "c2");
        await _host1.Stop();
        var at = new Stamp(DateTimeOffset.UnixEpoch, _host1.View.Host.Id!.Value);
        JournalFile.Append(
            Path.Combine(_host1.Folder, "journal.db"),
            (PersistenceIds.Network(web), new BlockReleased(at, block, 1)),
            (PersistenceIds.Network(web), new NetworkRemoved(at)),
            (PersistenceIds.Registry, new NetworkNameFreed(at, web, 4))
        );
        await _host1.Start();
        await WaitForProblemOnAllHosts($"ipvlanctl network recover {web.Short}");

        var recovered = Assert.IsType<NetworkReply>(await _host1.Ask(new RecoverNetworkCommand("web")));

        await WaitUntilAttached(_host1, recovered.Network);
        await _host1.Join(web.Short, "c1");
        await WaitUntilAllRouted(2);
        await _host2.Join("web", "c3", "10.1.0.200");
        await _host1.Join("web", "c4", "10.1.0.201");
        await WaitUntilAllRouted(4);
    }

    [Fact]
    public async Task Recovering_a_network_is_refused_when_its_subnet_has_been_reused()
    {
        var web = await Create(_host1, "web");
        Assert.IsType<NetworkReply>(await _host1.Ask(new RemoveNetworkCommand("web")));
        await Create(_host1, "other");
        await Eventually.True(
            () => _host1.ReadModels.Catalogue.Current.Tombstones.IsRemoved(web),
            "the catalogue has a tombstone for the network"
        );

        var refused = Assert.IsType<Refused>(await _host1.Ask(new RecoverNetworkCommand("web")));

        Assert.Equal(RefusalCodes.SubnetTaken, refused.Reasons[0].Code);
        await _host1.Join("other", "c1");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restore_does_not_revive_a_removed_endpoint_whose_address_was_reused(bool onSameHost)
    {
        await StartBoth();
        await _host2.Join("web", "bystander");
        await _host2.Join("web", "old", "10.1.0.9");
        var backup = _host2.Backup();
        Assert.IsType<EndpointReply>(await _host2.Ask(new RemoveEndpointCommand("old")));
        await (onSameHost ? _host2 : _host1).Join("web", "new", "10.1.0.9");
        await _host2.Stop();

        _host2.Restore(backup);
        await _host2.Start();

        Assert.Empty(
            _host2.Kernel.Observe([_host2.Kernel.ResolveSandbox("/run/netns/old").Sandbox!]).Sandboxes.Single().Slaves
        );
        await Eventually.True(
            () => !_host2.ReadModels.IsFenced && _host2.View.Endpoints.Values.All(e => e.Name != "old"),
            "the stale endpoint is removed"
        );
        await WaitUntilAllRouted(2);
    }

    [Fact]
    public async Task Removed_network_can_be_recovered_by_a_registry_that_never_had_it()
    {
        var web = await StartBoth();
        Assert.IsType<NetworkReply>(await _host1.Ask(new RemoveNetworkCommand("web")));
        await Eventually.True(() => !_host2.View.Networks.ContainsKey(web), "h2 has detached the network");
        await PromotionTests.Promote(_host2);

        var recovered = Assert.IsType<NetworkReply>(await _host2.Ask(new RecoverNetworkCommand("web")));

        await WaitUntilAttached(_host1, recovered.Network);
        Assert.Equal(Prefix.Parse(Subnet), _host1.View.Networks[recovered.Network].Spec!.Subnets[0].Prefix);
    }

    [Fact]
    public async Task Backup_of_another_member_is_refused()
    {
        await StartBoth();
        await Eventually.True(() => _host2.View.Host.Cluster?.Members.Length == 2, "h2 remembers both hosts");
        await _host2.Stop();

        var error = Assert.Throws<IOException>(() =>
            JournalRestore.Run(Path.Combine(_host2.Folder, "journal.db"), _host1.Backup(), DateTimeOffset.UnixEpoch)
        );

        Assert.Contains("belongs to h1", error.Message, StringComparison.Ordinal);
    }

    private async Task<NetworkId> StartBoth()
    {
        await _host2.Start();
        var web = await Create(_host1, "web");
        await WaitUntilAttached(_host2, web);
        return web;
    }

    private static async Task<NetworkId> Create(ClusterHost host, string name)
    {
        await Eventually.True(() => !host.ReadModels.Catalogue.Current.Hosts.IsEmpty, "the registry is up");
        var creation = TestNode.BuildCreate(name, Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        return Assert.IsType<NetworkReply>(await host.Ask(creation)).Network;
    }

    private static Task WaitUntilAttached(ClusterHost host, NetworkId network) =>
        Eventually.True(() => host.View.Networks.ContainsKey(network), "the network is attached");

    private static Task WaitForStoredCatalogue(ClusterHost host) =>
        Eventually.True(
            () =>
                StoredJournal.ReadCatalogue(Path.Combine(host.Folder, "journal.db")).Version
                == host.ReadModels.Catalogue.Current.Version,
            "the catalogue is stored"
        );

    private Task WaitForProblemOnAllHosts(string text) =>
        Eventually.NoProblems(
            () =>
                new[] { _host1, _host2 }
                    .Select(h => "problems: " + string.Join(' ', NodeProblems.List(h.ReadModels)))
                    .Where(p => !p.Contains(text, StringComparison.Ordinal)),
            seconds: 60
        );

    private async Task WaitUntilAllRouted(int count)
    {
        await Eventually.True(
            () => _host1.View.Endpoints.Count + _host2.View.Endpoints.Count == count,
            "every container has an endpoint"
        );
        await Eventually.NoProblems(
            () => FindRoutingProblems(_host1, _host2).Concat(FindRoutingProblems(_host2, _host1)),
            seconds: 30
        );
        var endpoints = _host1.View.Endpoints.Values.Concat(_host2.View.Endpoints.Values);
        Assert.Equal(count, endpoints.DistinctBy(e => e.Addresses[0]).Count());
    }

    private static IEnumerable<string> FindRoutingProblems(ClusterHost from, ClusterHost to)
    {
        var routes = from.Kernel.Observe([]).Routes.OrderByDescending(r => r.Destination.Length).ToList();
        return to
            .View.Endpoints.Values.Where(e =>
                !e.IsJoined || routes.Find(r => r.Destination.Contains(e.Addresses[0].Address))?.NextHop is null
            )
            .Select(e => $"{e.Name} is unreachable")
            .Concat(from.ReadModels.Conflicts.Select(c => c.Text));
    }
}
