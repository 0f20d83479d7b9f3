using System.Collections.Concurrent;
using Akka.Actor;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Voting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests subscriptions against real hosts whose registry has three voters.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class ClusterEventsTests
{
    [Fact]
    public async Task Subscriber_gets_each_event_once_when_its_contact_and_the_registry_fail_together()
    {
        await using var cluster = new VotingCluster(3);
        var leader = await cluster.Start();
        var others = cluster.Without(leader);
        await using var service = await ConnectThrough(leader);
        var all = await service.Subscribe<IpvlanEvent>(EventCursor.Beginning);
        var claims = await service.Subscribe<BlockClaimed>();
        var local = await service.Subscribe<IpvlanEvent>(host: VotingCluster.NameOf(others[0]));
        var blocks = new List<Domain.Addressing.Prefix> { await cluster.Claim(others[0]) };
        await Eventually.True(() => claims.OfType<BlockClaimed>().Any(), "the first claim arrives");

        blocks.Add(await cluster.Claim(leader));
        await leader.Kill();
        blocks.Add(await cluster.Claim(others[1]));
        await Eventually.True(
            () => all.OfType<EndpointCreated>().Any(e => e.Name == "c3"),
            "the client fails over",
            60
        );
        await leader.Start();
        leader = await VotingCluster.Settle(cluster.All, voters: 3);
        await service.Client.Actor.Ask<EndpointInfo>(new RemoveEndpoint("c1"));
        await Eventually.True(() => all.OfType<EndpointRemoved>().Any(), "the removal arrives", 60);

        await AssertMatchesJournals(all, leader, cluster.All);
        var last = blocks[^1].ToString();
        await Eventually.True(() => claims.OfType<BlockClaimed>().Any(c => c.Block == last), "the last claim arrives");
        Assert.Equal(
            blocks.Select(b => b.ToString()),
            claims.Skip(1).Cast<BlockClaimed>().Select(c => c.Block).Distinct()
        );
        await Eventually.True(() => local.OfType<EndpointRemoved>().Any(), "the host's own removal arrives");
        Assert.All(local.Skip(1), e => Assert.Equal(VotingCluster.NameOf(others[0]), ((HostEvent)e).Host));

        // A cursor from before the failover is valid with the new leader.
        var before = all.OfType<BlockClaimed>().First();
        var resumed = await service.Subscribe<IpvlanEvent>(EventCursor.Parse(before.Cursor.ToString()));
        var expected = all.SkipWhile(e => !ReferenceEquals(e, before))
            .Skip(1)
            .Cast<IpvlanEvent>()
            .Select(GetId)
            .ToList();
        await Eventually.True(
            () => !expected.Except(resumed.OfType<IpvlanEvent>().Select(GetId)).Any(),
            "it catches up"
        );
        var earlier = all.OfType<IpvlanEvent>()
            .TakeWhile(e => !ReferenceEquals(e, before))
            .Append(before)
            .Select(GetId);
        Assert.Empty(resumed.OfType<IpvlanEvent>().Select(GetId).Intersect(earlier));

        var foreign = await service.Subscribe<RegistryEvent>(EventCursor.Parse("v1;registry=registry.1.00000000"));
        await Eventually.True(() => foreign.Count > 1, "the unknown cursor is reported");
        Assert.Equal("history-replaced", Assert.IsType<EventsMissed>(foreign.ElementAt(1)).Reason.Code);
        var invalid = await service.Subscribe<RegistryEvent>(EventCursor.Parse("v1;registry=host.1.00000000"));
        await Eventually.True(() => invalid.Count > 1, "the invalid cursor is refused");
        Assert.Equal("cursor-invalid", Assert.IsType<RequestRefused>(invalid.ElementAt(1)).Code);
    }

    /// <summary>Reconnects until Akka, which may pick any host that a contact names, has picked this one.</summary>
    private static async Task<EventRecorder> ConnectThrough(ClusterHost host)
    {
        for (var attempt = 0; ; attempt++)
        {
            var service = new EventRecorder(host);
            if ((await service.Client.Cluster()).Self.Name == VotingCluster.NameOf(host))
                return service;
            await service.DisposeAsync();
            Assert.True(attempt < 50, "the client never uses its contact");
        }
    }

    private static async Task AssertMatchesJournals(
        ConcurrentQueue<object> received,
        ClusterHost leader,
        ClusterHost[] hosts
    )
    {
        var sources = hosts.Select(h => (Name: VotingCluster.NameOf(h), Host: h)).Append((Name: "", Host: leader));
        foreach (var (name, host) in sources)
        {
            var journaled = JournalReader
                .Read(Path.Combine(host.Folder, "journal.db"))
                .Where(e => TypedEvents.IsRegistryEvent(new() { PersistenceId = e.Row.PersistenceId }) == (name == ""))
                .Select(e => (name, e.Row.PersistenceId, e.Row.SequenceNr))
                .ToList();
            var delivered = received.OfType<IpvlanEvent>().Select(GetId).Where(id => id.Host == name);
            await Eventually.True(() => delivered.Contains(journaled[^1]), $"source '{name}' catches up", 60);
            Assert.Equal(journaled, delivered.Take(journaled.Count));
        }

        Assert.All(received.Skip(1), message => Assert.IsAssignableFrom<IpvlanEvent>(message));
        Assert.Distinct(received.OfType<IpvlanEvent>().Select(GetId));
    }

    private static (string Host, string Stream, long Number) GetId(IpvlanEvent e) =>
        ((e as HostEvent)?.Host ?? "", e.Entry.PersistenceId, e.Entry.SequenceNr);
}
