using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using Xunit;
using static IpvlanActors.Tests.Unit.Endpoints.DirectoryScene;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Endpoints;

public sealed class EndpointDirectoryTests
{
    [Fact]
    public void Item_format_is_stable_and_round_trips()
    {
        var entry = Entry(HostA, 1, "10.1.0.2") with { Name = "e", Names = AllNames };
        entry = entry with { Addresses = [.. entry.Addresses, InterfaceAddress.Parse("fd00::2/64")] };
        var (key, value) = DirectoryItems.Put(entry);
        Assert.Equal(
            "011011111111111111111111111111111111020003016504050a010002100411fd000000000000000000000000000002400501720601"
                + "6307016908016e0901610901620a01730b016a0c01700d016d",
            value.ToString()
        );
        Assert.Equal(entry, DirectoryItems.ReadEntry(HostA, new(key, value!.Value)));
    }

    [Fact]
    public void Unknown_fields_are_skipped_and_malformed_items_are_ignored()
    {
        var entry = Entry(HostA, 1, "10.1.0.2");
        var (key, put) = DirectoryItems.Put(entry);
        var value = put!.Value.Span.ToArray();
        Assert.Equal(entry, DirectoryItems.ReadEntry(HostA, new(key, Octets.Wrap([.. value, 200, 2, 7, 7]))));
        Assert.Null(DirectoryItems.ReadEntry(HostA, new(key, Octets.Wrap(value[..^1]))));
        Assert.Null(DirectoryItems.ReadEntry(HostA, new(Octets.Wrap([1]), put.Value)));

        var random = new Random(1);
        for (var n = 0; n < 5000; n++)
        {
            byte[] damaged = [.. value];
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            var feed = Feed.Start(new(1, 1), [new(key, Octets.Wrap(damaged))]);
            var directory = EndpointDirectory.Empty.With(HostA, feed);
            Assert.Equal(directory.All.Count(), directory.Count);
        }
    }

    [Fact]
    public void Every_kind_of_name_finds_the_endpoint_in_any_case()
    {
        var entry = Entry(HostA, 1, "10.1.0.2") with { Name = "own", Names = AllNames };
        var directory = Publish(EndpointDirectory.Empty, HostA, entry);
        Assert.All(["OWN", "C", "i", "A", "b", "s", "p", "m/p"], name =>
            Assert.Equal(entry, Assert.Single(directory.FindByName(name)))
        );
        Assert.All(["r", "n", "j", "m", ""], name => Assert.Empty(directory.FindByName(name)));
    }

    [Fact]
    public void Lookups_match_a_plain_list_after_random_changes()
    {
        var (random, directory) = (new Random(7), EndpointDirectory.Empty);
        HostId[] hosts = [HostA, HostB, new(new Guid(3, 0, 0, new byte[8]))];
        var model = new List<DirectoryEntry>();
        for (var step = 0; step < 600; step++)
        {
            var (host, id) = (hosts[random.Next(hosts.Length)], random.Next(15));
            var entry = Entry(host, id, $"10.1.0.{random.Next(20)}") with
            {
                Names = new() { Aliases = [$"a{random.Next(4)}", $"A{random.Next(4)}"] },
                IsJoined = random.Next(4) > 0,
            };
            var action = random.Next(30);
            model.RemoveAll(e => e.Host == host && (action == 0 || e.Endpoint == entry.Endpoint));
            if (action > 10)
                model.Add(entry);
            directory =
                action == 0 ? directory.Without(host) : Publish(directory, host, [.. model.Where(e => e.Host == host)]);

            Assert.Equal(model.Count, directory.Count);
            AssertSame(model, directory.All);
            AssertSame(model.Where(e => e.Names.Matches("a1", e.Name)), directory.FindByName("a1"));
            var address = entry.Addresses[0];
            AssertSame(model.Where(e => e.Addresses[0] == address), directory.FindByAddress(address.Address));
            var shared = model
                .Where(e => e.IsJoined)
                .GroupBy(e => e.Addresses[0].Address)
                .Where(g => g.DistinctBy(e => e.Host).Count() > 1);
            Assert.Equal(shared.Select(g => g.Key).Order(), directory.SharedAddresses.Order());
        }

        static void AssertSame(IEnumerable<DirectoryEntry> expected, IEnumerable<DirectoryEntry> actual) =>
            Assert.Equal(expected.OrderBy(e => (e.Host, e.Endpoint)), actual.OrderBy(e => (e.Host, e.Endpoint)));
    }

    [Fact]
    public void Network_name_of_the_preferred_host_wins_and_follows_a_merged_network()
    {
        var directory = EndpointDirectory
            .Empty.With(
                HostA,
                Feed.Start(
                    new(1, 1),
                    [
                        DirectoryItems.SetNetworkName(Network('1'), "db_net"),
                        DirectoryItems.Put(Entry(HostA, 1, "10.1.0.2")),
                    ]
                )
            )
            .With(HostB, Feed.Start(new(1, 1), [DirectoryItems.SetNetworkName(Network('1'), "other")]));
        Assert.Equal("other", directory.FindNetworkName(Network('1'), HostB));
        Assert.Equal("db_net", directory.Without(HostB).FindNetworkName(Network('1'), HostB));
        Assert.Empty(directory.Without(HostA).FindNetworks("db_net"));

        var merged = directory.WithNetworkKeys([new(Network('1'), Network('2'))]);
        Assert.Equal(Network('2'), Assert.Single(merged.All).Network);
        Assert.Equal(Network('2'), Assert.Single(merged.FindNetworks("DB_NET")).Network);
        Assert.Equal("db_net", merged.FindNetworkName(Network('2'), HostA));
    }

    [Fact]
    public void Duplicate_is_confirmed_after_the_grace_period_and_cleared_immediately()
    {
        var (audit, directory) = (new DuplicateAudit(), WithDuplicate());
        audit.Update(directory, _ => true, TimeSpan.Zero);
        Assert.Equal((0, DuplicateAudit.GracePeriod), (audit.Confirmed.Length, audit.NextDeadline));
        audit.Update(directory, _ => true, DuplicateAudit.GracePeriod);
        Assert.Equal([HostA, HostB], Assert.Single(audit.Confirmed).Holders.Select(e => e.Host));
        Assert.Null(audit.NextDeadline);
        audit.Update(Publish(directory, HostA), _ => true, DuplicateAudit.GracePeriod);
        Assert.Empty(audit.Confirmed);
    }

    [Fact]
    public void Address_that_keeps_moving_is_not_a_duplicate()
    {
        var (audit, directory) = (new DuplicateAudit(), WithDuplicate());
        for (var second = 0; second < 20; second++)
        {
            // Each observation has the new holder from one host and the previous holder from the other.
            var host = second % 2 == 0 ? HostA : HostB;
            directory = Publish(directory, host, Entry(host, 10 + second, "10.1.0.2"));
            audit.Update(directory, _ => true, TimeSpan.FromSeconds(second));
            Assert.Empty(audit.Confirmed);
        }
    }

    [Fact]
    public void Stale_feed_is_no_evidence_and_gets_a_new_grace_period_when_its_host_returns()
    {
        var (audit, directory) = (new DuplicateAudit(), WithDuplicate());
        audit.Update(directory, _ => true, TimeSpan.Zero);
        audit.Update(directory, host => host != HostB, TimeSpan.FromMinutes(1));
        Assert.Equal((0, null), (audit.Confirmed.Length, audit.NextDeadline));
        audit.Update(directory, _ => true, TimeSpan.FromMinutes(2));
        Assert.Empty(audit.Confirmed);
    }

    private static EndpointDirectory WithDuplicate() =>
        Publish(
            Publish(EndpointDirectory.Empty, HostA, Entry(HostA, 1, "10.1.0.2")),
            HostB,
            Entry(HostB, 2, "10.1.0.2")
        );
}
