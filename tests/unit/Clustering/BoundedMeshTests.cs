using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Tests the rules that keep the number of members and connections constant as a cluster grows.</summary>
public sealed class BoundedMeshTests
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(15);

    [Fact]
    public void Hosts_become_agents_only_when_there_are_more_hosts_than_seats()
    {
        var (seats, roster) = (new MemberSeats(3, Delay), new Roster([Member(1), Member(2)], Member(1).Id));
        seats.AddApplicant(Member(3).Address, default);
        Assert.False(seats.IsFull(roster, Member(3).Address, registered: 2));
        Assert.True(seats.IsFull(roster, Member(4).Address, registered: 2)); // a host counts before it has applied
        Assert.True(seats.IsFull(roster, Member(3).Address, registered: 4)); // and before a member lists it

        seats.AddApplicant(Member(4).Address, default);
        Assert.True(seats.IsFull(roster, Member(4).Address, registered: 2));
        Assert.False(seats.IsFull(roster, Member(2).Address, registered: 2)); // a restarted member keeps its seat
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(6, false)]
    public void Oldest_reachable_agent_fills_a_vacancy_after_the_delay(int agent, bool expected)
    {
        Peer[] peers =
        [
            Member(1),
            Member(2),
            Member(3) with
            {
                IsReachable = false,
            },
            Agent(4) with
            {
                IsReachable = false,
            },
            Agent(5),
            Agent(6),
        ];
        var (seats, roster) = (new MemberSeats(3, Delay), new Roster(peers, Agent(agent).Id));

        Assert.False(seats.ShouldTakeSeat(roster, default));
        Assert.Equal(expected, seats.ShouldTakeSeat(roster, Delay));
    }

    [Theory]
    [InlineData(150, 75)]
    [InlineData(1000, 120)]
    public void Vacancy_lasts_longer_in_a_large_cluster(int hosts, int seconds)
    {
        var roster = new Roster([Member(1), Member(2), .. Enumerable.Range(3, hosts - 2).Select(Agent)], Agent(3).Id);
        var seats = new MemberSeats(7, Delay);

        Assert.False(seats.ShouldTakeSeat(roster, default));
        Assert.False(seats.ShouldTakeSeat(roster, TimeSpan.FromSeconds(seconds - 1)));
        Assert.True(seats.ShouldTakeSeat(roster, TimeSpan.FromSeconds(seconds)));
    }

    [Fact]
    public void Agent_that_no_member_lists_is_unreachable_unless_it_stopped_or_was_forgotten()
    {
        var table = new AgentTable();
        Assert.True(table.Update([Agent(1), Agent(1), Agent(2), Agent(3), Agent(4)], _ => true));
        Assert.False(table.Update([Agent(1), Agent(2), Agent(3), Agent(4)], _ => true));

        table.Update([Agent(1), Agent(3), Agent(3) with { Status = MemberStatus.Removed }], a => a != Agent(4));

        Assert.Equal([Agent(1), Agent(2) with { IsReachable = false }], table.Agents.OrderBy(a => a.Order));
    }

    [Fact]
    public void Restarted_agent_replaces_its_previous_instance()
    {
        var (table, restarted) = (new AgentTable(), Agent(1) with { Id = new(Agent(1).Address, 99), Order = 99 });
        table.Update([restarted, Agent(1), Agent(1) with { Status = MemberStatus.Removed }], _ => true);
        Assert.Equal(restarted, Assert.Single(table.Agents));
    }

    [Theory]
    [InlineData(1, 3, 1)]
    [InlineData(2, 3, 0)]
    [InlineData(2, 9, 2)]
    public void Host_that_misses_most_members_waits_longer_before_it_marks_them_as_down(int lost, int wait, int downed)
    {
        var members = Enumerable.Range(1, 3).Select(n => Member(n) with { IsReachable = n > lost });
        var roster = new Roster([.. members, Member(4) with { Status = MemberStatus.Down }], Member(3).Id);

        Assert.Equal(downed, MemberSeats.FindBlocking(roster, TimeSpan.FromSeconds(wait)).Count);
    }

    [Fact]
    public void Searching_host_queries_its_seeds_and_then_the_first_two_live_hosts_and_its_voters()
    {
        var input = new SearchInput(
            new(Host(0), default, 1, 1),
            [.. Enumerable.Range(1, 150).Select(n => $"h{n}")],
            MayForm: true
        )
        {
            AcceptingSince = ImmutableDictionary<string, TimeSpan?>.Empty.Add("h1", null),
        };
        var search = new ClusterSearch(default);
        Assert.Equal(["h50"], SearchContacts.Select(search, input, ["h50"], default));

        input = input with { AcceptingSince = input.AcceptingSince.Add("h50", null).Add("h7", null) };
        search = search
            .RecordReport("h90", new(Host(90), default, 1, 1) { Vote = Host(0) }, null, Delay)
            .RecordReport("h91", new(Host(91), default, 1, 1), null, Delay);
        Assert.Equal(["h50", "h1", "h2", "h3", "h90"], SearchContacts.Select(search, input, ["h50"], Delay));
        Assert.Contains("h7", SearchContacts.Select(search, input with { VoterAddresses = ["h7"] }, ["h50"], Delay));
    }

    [Theory]
    [InlineData(150, "silent", 14, true)]
    [InlineData(150, "member", 14, true)]
    [InlineData(150, "searching", 3, false)]
    [InlineData(150, "down", 3, false)]
    [InlineData(150, "hung", 15, false)]
    [InlineData(20, "silent", 14, true)]
    public void Search_in_a_large_cluster_waits_for_a_slow_seed(int hosts, string seed, int seconds, bool waits)
    {
        var (search, now) = (new ClusterSearch(TimeSpan.Zero), TimeSpan.FromSeconds(seconds));
        var input = new SearchInput(new(Host(0), default, 1, 1), [.. Enumerable.Range(1, hosts).Select(Name)], true);
        if (seed == "down")
            input = input with { AcceptingSince = input.AcceptingSince.Add(Name(9), null) };
        if (seed == "hung")
            input = input with { AcceptingSince = input.AcceptingSince.Add(Name(9), TimeSpan.Zero) };
        if (seed is "member" or "searching")
        {
            var report = new MembershipReport(Host(9), default, 1, 1) { ReachableCount = seed == "member" ? 3 : 0 };
            search = search.RecordReport(Name(9), report, TimeSpan.Zero, TimeSpan.FromSeconds(1));
        }

        Assert.Equal(waits, SearchContacts.Select(search, input, [Name(9)], now).SequenceEqual([Name(9)]));

        static string Name(int host) => $"h{host}";
    }

    [Fact]
    public void Agent_asks_one_voter_at_a_time_and_other_hosts_only_once_all_voters_are_down()
    {
        var search = new ClusterSearch(TimeSpan.Zero);
        var input = new SearchInput(
            new(Host(0), default, 1, 1),
            [.. Enumerable.Range(1, 40).Select(n => $"h{n}")],
            true
        )
        {
            VoterAddresses = ["h7", "h8", "h9"],
        };
        for (var asked = 1; asked <= 3; asked++)
        {
            var contacts = SearchContacts.Select(search, input, [], Delay).ToList();
            Assert.Equal((asked, asked), (contacts.Count, contacts.Intersect(input.VoterAddresses).Count()));
            input = input with { AcceptingSince = input.AcceptingSince.Add(contacts[^1], null) };
        }

        Assert.Equal(["h1", "h2", "h7", "h8", "h9"], SearchContacts.Select(search, input, [], Delay).Order());
    }

    [Fact]
    public void Absent_voter_is_queried_immediately_and_other_hosts_in_turn_after_a_minute()
    {
        var (absent, later) = (new AbsentHosts(), AbsentHosts.GracePeriod);
        Assert.Equal(["v"], absent.Select(["a", "b", "v"], ["v", "present"], isBlocked: false, TimeSpan.Zero));
        var queried = Enumerable
            .Range(0, 2)
            .SelectMany(_ => absent.Select(["a", "b", "new"], [], isBlocked: false, later));
        Assert.Equal(["a", "b"], queried.Order());
    }

    [Fact]
    public void Member_of_a_retired_host_is_marked_as_down_once_it_is_unreachable()
    {
        var (retired, other) = (Member(2), Member(3) with { IsReachable = false });
        var retirement = new RemovedHost(retired.Host!.Value, 1) { IsRetired = true };
        var catalogue = Catalogue.Empty with { Tombstones = Tombstones.Create([retirement]) };
        var lost = retired with { IsReachable = false };

        Assert.Empty(MemberSeats.FindRetired(new([Member(1), retired, other], Member(1).Id), catalogue));
        Assert.Equal([lost], MemberSeats.FindRetired(new([Member(1), lost, other], Member(1).Id), catalogue));
    }

    [Fact]
    public void Absent_host_is_queried_immediately_while_the_registry_is_blocked() =>
        Assert.Equal(["a"], new AbsentHosts().Select(["a"], [], isBlocked: true, TimeSpan.Zero));

    [Fact]
    public async Task Agent_uses_the_roster_of_one_of_two_uplinks_and_keeps_it_while_it_replaces_both()
    {
        var timing = await CreateTiming();
        foreach (var contact in new[] { Member(1), Member(2), Member(3) })
        {
            var links = new UplinkSet(Agent(9).Id, member => new(member, new(), timing), _ => { }, TimeProvider.System);
            links.Attach(contact.Id);
            var used = Exchange(links, CreateRoster([Member(1), Member(2), Member(3), Agent(9)]));

            Assert.Equal(2, links.All.Count);
            Assert.Contains(links.All, l => ReferenceEquals(l.Peers, used));

            links.All.ToList().ForEach(l => l.IsGone = true);
            Assert.Same(used, links.UpdateAsAgent());
            Assert.Single(links.All, l => l.IsOpening).IsGone = true;
            Assert.Empty(links.UpdateAsAgent());
        }
    }

    [Fact]
    public async Task Agents_move_to_new_members_only_after_a_delay_that_grows_with_the_cluster()
    {
        var (timing, clock) = (await CreateTiming(), new FakeTimeProvider());
        Peer[] members = [.. Enumerable.Range(1, 7).Select(n => Member(n))];
        Peer[] agents = [.. Enumerable.Range(8, 33).Select(Agent)];
        var sets = agents.Select(a => new UplinkSet(a.Id, m => new(m, new(), timing), _ => { }, clock)).ToList();
        var roster = CreateRoster([.. members[..2], .. agents]);
        sets.ForEach(links => links.Attach(members[0].Id));
        Assert.Equal(2, CountUsedMembers());
        clock.Advance(TimeSpan.FromSeconds(5)); // All agents open their second link.
        Assert.Equal(2, CountUsedMembers());

        roster.Write([.. members, .. agents]);
        Assert.Equal(2, CountUsedMembers());
        clock.Advance(TimeSpan.FromSeconds(17));
        Assert.Equal(2, CountUsedMembers());

        clock.Advance(TimeSpan.FromSeconds(23));
        Assert.Equal(7, CountUsedMembers());
        Assert.All(sets, links => Assert.Equal((2, false), (links.All.Count, links.IsMoveDue)));

        int CountUsedMembers()
        {
            sets.ForEach(links => Exchange(links, roster));
            return sets.SelectMany(links => links.All).DistinctBy(link => link.Member).Count();
        }
    }

    [Theory]
    [InlineData(25, 0, 0)]
    [InlineData(65, 0, 20)]
    [InlineData(500, 0, 60)]
    [InlineData(500, 4, 0)]
    public async Task Second_link_waits_in_a_large_cluster_unless_the_first_leads_to_a_minority(
        int hosts,
        int unreachableMembers,
        int maxSeconds
    )
    {
        var (timing, clock) = (await CreateTiming(), new FakeTimeProvider());
        var members = Enumerable.Range(1, 7).Select(n => Member(n) with { IsReachable = n <= 7 - unreachableMembers });
        var roster = CreateRoster([.. members, .. Enumerable.Range(8, hosts - 7).Select(Agent)]);
        var links = new UplinkSet(Agent(8).Id, m => new(m, new(), timing), _ => { }, clock);
        links.Attach(Member(1).Id);
        AssertSecondLinkOpensInTime();

        links.All.First().IsGone = true;
        AssertSecondLinkOpensInTime();

        void AssertSecondLinkOpensInTime()
        {
            Assert.Equal(hosts, Exchange(links, roster).Count);
            if (maxSeconds > 0)
            {
                clock.Advance(TimeSpan.FromSeconds(0.49 * maxSeconds));
                Exchange(links, roster);
                Assert.Single(links.All, link => link.IsHealthy);
                clock.Advance(TimeSpan.FromSeconds(0.51 * maxSeconds));
                Assert.True(links.IsSpareDue);
                Exchange(links, roster);
            }

            Assert.Equal(2, links.All.Count(link => link.IsHealthy));
        }
    }

    private static async Task<RelayTiming> CreateTiming()
    {
        var system = ActorSystem.Create(
            "ipvland",
            """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = cluster }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.cluster.failure-detector.acceptable-heartbeat-pause = 1 h
            akka.cluster.failure-detector.heartbeat-interval = 1 h
            """
        );
        var timing = new RelayTiming(Akka.Cluster.Cluster.Get(system));
        await system.Terminate();
        return timing;
    }

    private static PeerFeed CreateRoster(Peer[] peers)
    {
        var roster = new PeerFeed();
        roster.Write(peers);
        return roster;
    }

    /// <summary>Sends the roster on each link until all have it, and returns the peers that the agent uses.</summary>
    private static IReadOnlyCollection<Peer> Exchange(UplinkSet links, PeerFeed roster)
    {
        var (feed, used) = (roster.Feed, links.UpdateAsAgent());
        var parts = FeedPart.Split(FeedId.Roster, feed.Digest, feed.GetDeltaSince(FeedMark.None));
        while (
            links.All.FirstOrDefault(l => l.Feeds.GetValueOrDefault(FeedId.Roster)?.Digest != feed.Digest) is { } link
        )
        {
            Assert.True(link.TryApply(new(1, link.Feeds.IsEmpty ? 0 : 1, parts) { IsFirst = true }));
            link.ReadPeers(FeedId.Roster);
            used = links.UpdateAsAgent();
        }

        return used;
    }

    private static HostId Host(int n) => new(new Guid(n + 1, 0, 0, new byte[8]));

    private static Peer Member(int n) =>
        new(new(new("akka.tcp", "ipvland", $"10.0.0.{n}", 4053), n), MemberRoles.Host(Host(n)), n);

    private static Peer Agent(int n) => Member(n) with { IsAgent = true };
}
