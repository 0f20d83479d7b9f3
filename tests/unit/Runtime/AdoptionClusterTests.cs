using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests a cluster member that loses its data directory while its containers keep running.</summary>
[Trait("run", "ci")]
public sealed class AdoptionClusterTests : IAsyncLifetime
{
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;
    private NetworkId _network;

    public AdoptionClusterTests()
    {
        var (first, second) = (FreePort.Next(), FreePort.Next());
        _one = new("h1", "10.0.0.1", first, first) { Machine = "m1" };
        _two = new("h2", "10.0.0.2", second, first) { Machine = "m2" };
    }

    public async Task InitializeAsync()
    {
        await _one.Start();
        await _two.Start();
        await Eventually.True(() => _two.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts are registered");
        _network = Assert
            .IsType<NetworkReply>(
                await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
            )
            .Network;
        await Eventually.True(
            () => _two.View.Networks.ContainsKey(_network),
            "the network is attached on the other host"
        );
    }

    public async Task DisposeAsync()
    {
        await _two.DisposeAsync();
        await _one.DisposeAsync();
    }

    [Fact]
    public async Task Host_that_starts_alone_without_its_journal_keeps_the_routes_of_its_containers()
    {
        var remote = await _one.Join("web", "c0");
        await _two.Join("web", "c1");
        await Eventually.True(() => GetRoutes().Exists(r => r.Destination == remote), "h2 has the route to h1");
        var before = GetRoutes();
        await Task.WhenAll(_one.Kill(), _two.Kill());
        _two.LoseJournal();
        _two.Seeds = [_two.Port];

        await _two.Start();
        await Eventually.True(
            () => _two.ReadModels.Compared.Current.Version > 0 && _two.ReadModels.Routes.Current.Retained.Count == 0,
            "h2 has a catalogue of its own, in which no host owns the routes"
        );
        await _two.Stop();

        Assert.Empty(before.Except(GetRoutes()));

        List<Route> GetRoutes() => [.. _two.Kernel.Observe([]).Routes];
    }

    [Fact]
    public async Task New_host_identity_adopts_the_running_containers_and_their_blocks()
    {
        var block = await _two.Join("web", "c1");
        var original = Assert.Single(_two.View.Endpoints).Value;
        var before = _two.Kernel.ToString();
        var old = _two.View.Host.Id!.Value;
        await _two.Kill();
        _two.LoseJournal();

        await _two.Start();

        Assert.NotEqual(old, _two.View.Host.Id);
        await Eventually.True(() => _two.View.Endpoints.ContainsKey(original.Endpoint), "the container is adopted");
        Assert.Equal(
            (original.Name, original.Sandbox, original.Interface),
            (
                _two.View.Endpoints[original.Endpoint].Name,
                _two.View.Endpoints[original.Endpoint].Sandbox,
                _two.View.Endpoints[original.Endpoint].Interface
            )
        );
        Assert.Equal(original.Addresses.AsEnumerable(), _two.View.Endpoints[original.Endpoint].Addresses);
        await Eventually.True(
            () =>
                _one.ReadModels.Catalogue.Current.Networks[_network].Blocks.GetValueOrDefault(block).Host
                == _two.View.Host.Id,
            "the new host identity owns the block"
        );
        Assert.DoesNotContain(old, _one.ReadModels.Catalogue.Current.Hosts.Keys);
        Assert.Equal(before, _two.Kernel.ToString());
        await Eventually.True(
            () =>
                _one
                    .Kernel.ToString()
                    .Contains(
                        Route.ToPeer(block, Ip.Parse("10.0.0.2"), LinkName.Parse("eth0")).ToString(),
                        StringComparison.Ordinal
                    ),
            "the other host has a route to the block"
        );
        Assert.NotEqual(block, await _one.Join("web", "c2"));
    }

    /// <summary>
    /// A restored registry waits for every known host, so it would wait forever for the lost host ID.
    /// </summary>
    [Fact]
    public async Task Restored_registry_gives_a_host_its_block_back_when_it_returns_with_a_new_id()
    {
        var block = await _two.Join("web", "c1");
        var backup = _one.Backup();
        await _two.Kill();
        _two.LoseJournal();
        await _one.Stop();
        _one.Restore(backup);
        await _one.Start();
        await _two.Start();

        await Eventually.True(() => !_one.View.Host.MustConfirm, "the registry has recovered");
        await Eventually.True(
            () =>
                _one.ReadModels.Catalogue.Current.Networks[_network].Blocks.GetValueOrDefault(block).Host
                == _two.View.Host.Id,
            "the new host identity owns the block"
        );
        Assert.NotEqual(block, await _one.Join("web", "c2"));
    }

    [Fact]
    public async Task Containers_are_unchanged_when_a_missing_data_directory_returns()
    {
        var block = await _two.Join("web", "c1");
        var before = _two.Kernel.ToString();
        var old = _two.View.Host.Id;
        await _two.Kill();
        var restoreJournal = _two.LoseJournal();
        await _two.Start();
        await Eventually.True(() => _two.View.Endpoints.Count == 1, "the container is adopted");
        await _two.Join("web", "c2");
        await _two.Kill();
        restoreJournal();

        await _two.Start();

        await _two.ReturnAsNewHost();
        await Eventually.True(() => _two.View.Endpoints.Count == 2, "the second container is also adopted");
        await Eventually.True(
            () =>
                _one.ReadModels.Catalogue.Current.HasRetired(old!.Value)
                && _one.ReadModels.Catalogue.Current.Hosts.ContainsKey(_two.View.Host.Id!.Value)
                && _one.ReadModels.Catalogue.Current.Hosts.Count == 2,
            "the host is registered only under its newest ID"
        );
        Assert.All(_two.View.Endpoints.Values, e => Assert.True(e.IsJoined, e.Reason));
        await Eventually.True(
            () => _two.Kernel.ToString().Contains($"unreachable {block} ", StringComparison.Ordinal),
            "the new host identity has installed the route for its block"
        );
        foreach (var line in before.Split('\n'))
            Assert.Contains(line, _two.Kernel.ToString(), StringComparison.Ordinal);
    }
}
