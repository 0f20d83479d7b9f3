using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Tests how a host stores the list of its cluster's hosts.</summary>
public sealed class HostListTests : IAsyncLifetime
{
    private readonly TestHost _host = new() { IsRegistryUnreachable = true };
    private TestNode _node = null!;
    private long _version = 1000;

    private string Names => string.Join(' ', _node.View.Host.Cluster!.Members.Select(m => m.Name));

    private int Events => SqliteJournalFile.ReadStream(_host.Journal, PersistenceIds.Host).Count();

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Replacing_hosts_of_a_large_cluster_adds_no_event_and_survives_a_restart()
    {
        await Store(first: 1, count: 8);
        var events = Events;
        for (var first = 2; first <= 30; first++)
            await Store(first, count: 8);
        Assert.Equal(events, Events);

        await Restart();
        Assert.Equal("30 31 32 33 34 35 36 37", Names);

        await Store(first: 1, count: 8); // the list that the journal has
        await Restart();
        Assert.Equal("1 2 3 4 5 6 7 8", Names);
    }

    [Fact]
    public async Task Later_event_replaces_the_stored_list()
    {
        await Store(first: 1, count: 8);
        await Store(first: 2, count: 8);
        await Store(first: 5, count: 2);
        await Restart();
        Assert.Equal("5 6", Names);

        await Store(first: 11, count: 8);
        await Restart();
        Assert.Equal("11 12 13 14 15 16 17 18", Names);
    }

    private async Task Restart()
    {
        await _host.Stop();
        _node = await _host.Start();
    }

    private async Task Store(int first, int count)
    {
        var hosts = Enumerable
            .Range(first, count)
            .Aggregate(Catalogue.Empty.Hosts, (all, n) => all.SetItem(HostId.Parse($"{n:x32}"), new($"{n}", 1)));
        var catalogue = Catalogue.Empty with { Version = ++_version, Hosts = hosts };
        var actor = _node.System.ActorSelection("/user/*/host");
        Assert.IsType<Done>(await actor.Ask(new StoreMembers(catalogue), TimeSpan.FromSeconds(20)));
    }
}
