using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime;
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

    private readonly ClusterHost _one;
    private readonly ClusterHost _two;

    public ClusterRecoveryTests()
    {
        var ports = FreePort.Take(2);
        _one = new("h1", "10.0.0.1", ports[0], ports) { Machine = "m1" };
        _two = new("h2", "10.0.0.2", ports[1], ports) { Machine = "m2" };
    }

    public Task InitializeAsync() => _one.Start();

    public async Task DisposeAsync()
    {
        await _two.DisposeAsync();
        await _one.DisposeAsync();
    }

    [Fact]
    public async Task Host_with_a_higher_standalone_version_removes_no_network_when_it_joins()
    {
        var shop = await Create(_one, "shop");
        await _one.Join("shop", "c1");
        _two.Seeds = [_two.Port];
        await _two.Start();
        while (_two.ReadModels.Catalogue.Current.Version < _one.ReadModels.Catalogue.Current.Version + 20)
        {
            await Create(_two, "trial");
            Assert.IsType<NetworkReply>(await _two.Ask(new RemoveNetworkCommand("trial")));
        }

        await CatalogueIsStored(_two);
        await _two.Stop();

        _two.Seeds = _one.Seeds;
        await _two.Start();

        await Attached(_two, shop);
        await _two.Join("shop", "c2");
        await AllContainersAreRouted(2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Host_that_forgot_a_loan_keeps_its_containers_and_skips_the_lent_address(bool hasBackup)
    {
        await StartBoth();
        var block = await _two.Join("web", "first");
        var backup = _two.Backup();
        await _one.Join("web", "fixed", "10.1.0.4");
        await _two.Stop();

        if (hasBackup)
            _two.Restore(backup);
        else
            _two.LoseJournal();
        await _two.Start();

        await Eventually.True(() => !_two.ReadModels.IsFenced && _two.View.Endpoints.Count == 1, "h2 has recovered");
        for (var n = 0; n < 4; n++)
            Assert.Equal(block, await _two.Join("web", $"c{n}"));
        await AllContainersAreRouted(6);
    }

    [Fact]
    public async Task Recreated_network_survives_a_restore_of_the_registry()
    {
        var old = await StartBoth();
        var backup = _one.Backup();
        Assert.IsType<NetworkReply>(await _one.Ask(new RemoveNetworkCommand("web")));
        await Eventually.True(() => !_two.View.Networks.ContainsKey(old), "h2 has detached the old network");
        var web = await Create(_two, "web");
        await _two.Join("web", "c2");
        await _one.Stop();

        _one.Restore(backup);
        await _one.Start();

        await Eventually.True(
            () => !_one.ReadModels.IsFenced && _one.View.Networks.Keys.SequenceEqual([web]),
            "h1 has only the new network"
        );
        await _one.Join("web", "c1");
        await AllContainersAreRouted(2);
    }

    [Fact]
    public async Task Registry_host_adopts_its_containers_after_losing_its_data()
    {
        await StartBoth();
        await _one.Join("web", "c1");
        await _two.Join("web", "c2");
        await _one.Stop();

        _one.LoseJournal();
        await _one.Start();

        await AllContainersAreRouted(2);
        await Eventually.True(() => _two.ReadModels.Catalogue.Current.Hosts.Count == 2, "the old identity is gone");
    }

    [Fact]
    public async Task Duplicate_address_is_reported_on_every_host_and_stops_allocation_only_in_its_block()
    {
        var web = await Create(_one, "web");
        await CatalogueIsStored(_one);
        var beforeSecondHost = _one.Backup();
        await _two.Start();
        await Attached(_two, web);
        var block = await _two.Join("web", "duplicate");
        await _two.Join("web", "bystander");
        await _two.Stop();
        await _one.Stop();
        _one.Restore(beforeSecondHost);
        await _one.Start();
        await Eventually.True(() => !_one.ReadModels.IsFenced, "h1 has recovered without knowing of h2");
        Assert.Equal(block, await _one.Join("web", "original"));

        await _two.Start();

        await EveryHostReports("10.1.0.2 is in use on h1 and h2");
        Assert.All(_one.View.Endpoints.Values.Concat(_two.View.Endpoints.Values), e => Assert.True(e.IsJoined));
        var refused = Assert.IsType<Refused>(await _one.TryJoin("web", "inside", "10.1.0.9"));
        Assert.Contains("ipvlanctl endpoint rm", refused.Reasons[0].Text, StringComparison.Ordinal);
        Assert.NotEqual(block, await _two.Join("web", "outside"));

        Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand("duplicate")));
        await AllContainersAreRouted(3);
    }

    [Fact]
    public async Task Network_that_an_older_registry_removed_by_mistake_is_recovered_with_its_containers()
    {
        var web = await StartBoth();
        var block = await _two.Join("web", "c2");
        await _one.Stop();
        var at = new Stamp(DateTimeOffset.UnixEpoch, _one.View.Host.Id!.Value);
        JournalFile.Append(
            Path.Combine(_one.Folder, "journal.db"),
            (PersistenceIds.Network(web), new BlockReleased(at, block, 1)),
            (PersistenceIds.Network(web), new NetworkRemoved(at)),
            (PersistenceIds.Registry, new NetworkNameFreed(at, web, 4))
        );
        await _one.Start();
        await EveryHostReports($"ipvlanctl network recover {web.Short}");

        var recovered = Assert.IsType<NetworkReply>(await _one.Ask(new RecoverNetworkCommand("web")));

        await Attached(_one, recovered.Network);
        await _one.Join(web.Short, "c1");
        await AllContainersAreRouted(2);
        await _two.Join("web", "c3", "10.1.0.200");
        await _one.Join("web", "c4", "10.1.0.201");
        await AllContainersAreRouted(4);
    }

    [Fact]
    public async Task Recovering_a_network_is_refused_when_its_subnet_has_been_reused()
    {
        var web = await Create(_one, "web");
        Assert.IsType<NetworkReply>(await _one.Ask(new RemoveNetworkCommand("web")));
        await Create(_one, "other");
        await Eventually.True(
            () => _one.ReadModels.Catalogue.Current.Tombstones.IsRemoved(web),
            "the catalogue has a tombstone for the network"
        );

        var refused = Assert.IsType<Refused>(await _one.Ask(new RecoverNetworkCommand("web")));

        Assert.Equal(RefusalCodes.SubnetTaken, refused.Reasons[0].Code);
        await _one.Join("other", "c1");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restore_does_not_revive_a_removed_endpoint_whose_address_was_reused(bool onSameHost)
    {
        await StartBoth();
        await _two.Join("web", "bystander");
        await _two.Join("web", "old", "10.1.0.9");
        var backup = _two.Backup();
        Assert.IsType<EndpointReply>(await _two.Ask(new RemoveEndpointCommand("old")));
        await (onSameHost ? _two : _one).Join("web", "new", "10.1.0.9");
        await _two.Stop();

        _two.Restore(backup);
        await _two.Start();

        Assert.Empty(
            _two.Kernel.Observe([_two.Kernel.ResolveSandbox("/run/netns/old").Sandbox!]).Sandboxes.Single().Slaves
        );
        await Eventually.True(
            () => !_two.ReadModels.IsFenced && _two.View.Endpoints.Values.All(e => e.Name != "old"),
            "the stale endpoint is removed"
        );
        await AllContainersAreRouted(2);
    }

    [Fact]
    public async Task Removed_network_can_be_recovered_by_a_registry_that_never_had_it()
    {
        var web = await StartBoth();
        Assert.IsType<NetworkReply>(await _one.Ask(new RemoveNetworkCommand("web")));
        await Eventually.True(() => !_two.View.Networks.ContainsKey(web), "h2 has detached the network");
        await PromotionTests.Promote(_two);

        var recovered = Assert.IsType<NetworkReply>(await _two.Ask(new RecoverNetworkCommand("web")));

        await Attached(_one, recovered.Network);
        Assert.Equal(Prefix.Parse(Subnet), _one.View.Networks[recovered.Network].Spec!.Subnets[0].Prefix);
    }

    [Fact]
    public async Task Backup_of_another_member_is_refused()
    {
        await StartBoth();
        await Eventually.True(() => _two.View.Host.Cluster?.Members.Length == 2, "h2 remembers both hosts");
        await _two.Stop();

        var error = Assert.Throws<IOException>(() =>
            JournalRestore.Run(Path.Combine(_two.Folder, "journal.db"), _one.Backup(), DateTimeOffset.UnixEpoch)
        );

        Assert.Contains("belongs to h1", error.Message, StringComparison.Ordinal);
    }

    private async Task<NetworkId> StartBoth()
    {
        await _two.Start();
        var web = await Create(_one, "web");
        await Attached(_two, web);
        return web;
    }

    private static async Task<NetworkId> Create(ClusterHost host, string name)
    {
        await Eventually.True(() => !host.ReadModels.Catalogue.Current.Hosts.IsEmpty, "the registry is up");
        var creation = TestNode.Creation(name, Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        return Assert.IsType<NetworkReply>(await host.Ask(creation)).Network;
    }

    private static Task Attached(ClusterHost host, NetworkId network) =>
        Eventually.True(() => host.View.Networks.ContainsKey(network), "the network is attached");

    private static Task CatalogueIsStored(ClusterHost host) =>
        Eventually.True(
            () =>
                StoredJournal.CatalogueIn(Path.Combine(host.Folder, "journal.db")).Version
                == host.ReadModels.Catalogue.Current.Version,
            "the catalogue is stored"
        );

    private Task EveryHostReports(string text) =>
        Eventually.Nothing(
            () =>
                new[] { _one, _two }
                    .Select(h => "problems: " + string.Join(' ', NodeProblems.List(h.ReadModels)))
                    .Where(p => !p.Contains(text, StringComparison.Ordinal)),
            seconds: 60
        );

    private async Task AllContainersAreRouted(int count)
    {
        await Eventually.True(
            () => _one.View.Endpoints.Count + _two.View.Endpoints.Count == count,
            "every container has an endpoint"
        );
        await Eventually.Nothing(() => Unrouted(_one, _two).Concat(Unrouted(_two, _one)), seconds: 30);
        var endpoints = _one.View.Endpoints.Values.Concat(_two.View.Endpoints.Values);
        Assert.Equal(count, endpoints.DistinctBy(e => e.Addresses[0]).Count());
    }

    private static IEnumerable<string> Unrouted(ClusterHost from, ClusterHost to)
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
