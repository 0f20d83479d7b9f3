using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;
using Xunit;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Tests when a host forms a cluster and which cluster it joins.</summary>
public sealed class ClusterSearchTests
{
    private static readonly HostId One = Id(1);
    private static readonly HostId Two = Id(2);
    private static readonly HostId Three = Id(3);
    private static readonly Guid Cluster = Id(9).Value;

    [Fact]
    public void Host_that_has_left_its_partition_waits_for_the_other_one_to_reply()
    {
        var input = new SearchInput(CreateReport(One, One, Two, Three), ["old", "new"], MayForm: true)
        {
            Target = "new",
        };
        var member = CreateReport(Two, One, Two, Three) with { ReachableCount = 1 };

        Assert.Null(GetStep(ClusterSearch.ReplyCollectionDelay).Join);
        Assert.Equal("old", GetStep(ClusterSearch.ResponseTimeout).Join);

        SearchStep GetStep(TimeSpan now) =>
            new ClusterSearch(default).RecordReport("old", member, now, now).Next(input, now);
    }

    [Fact]
    public void Promoted_host_reports_the_term_of_its_promotion_before_its_registry_has_recovered()
    {
        var (promotion, before) = (
            new Promotion(One, 2),
            HostDecider.Initial with
            {
                Id = One,
                Cluster = new(Cluster, 1, []),
            }
        );
        var host = HostDecider.Evolve(before, new RegistryPromoted(Support.Domains.At(), promotion));

        Assert.Equal(2, RegistryPlacement.Local.GetTermToReport(host, [promotion]));
        Assert.Equal(1, RegistryPlacement.Shared.GetTermToReport(before, [promotion]));
    }

    [Fact]
    public void Vote_is_binding_until_it_expires()
    {
        var input = new SearchInput(CreateReport(Two, One, Two, Three), ["one", "three"], MayForm: true);
        var (now, expiry) = (ClusterSearch.VoteWindow, ClusterSearch.VoteWindow + ClusterSearch.VoteLifetime);
        var search = new ClusterSearch(default).CastVote(input, now);

        Assert.Equal(Two, VoteWithBetterCandidate(now));
        Assert.Equal(One, VoteWithBetterCandidate(expiry));

        HostId VoteWithBetterCandidate(TimeSpan at) =>
            search.RecordReport("one", CreateReport(One, One, Two, Three), at, at).CastVote(input, at).GetVote(at);
    }

    [Fact]
    public void Host_without_seeds_forms_a_cluster_immediately() =>
        Assert.Equal(
            SearchStep.Form,
            new ClusterSearch(default).Next(new(CreateReport(One, One), [], MayForm: true), default)
        );

    [Fact]
    public void Former_member_never_forms_a_cluster_without_a_quorum()
    {
        var input = new SearchInput(CreateReport(One, One, Two, Three), ["two", "three"], MayForm: true)
        {
            TieBreaker = One,
        };
        Assert.Equal(SearchStep.KeepSearching, GetStepAfter(TimeSpan.FromDays(30), input));
    }

    /// <summary>
    /// One of two hosts is not a majority, so without a tie-breaker neither could start while the other is down.
    /// </summary>
    [Fact]
    public void In_a_two_host_cluster_only_the_host_with_the_registry_data_can_restart_the_cluster_alone()
    {
        var late = ClusterSearch.ResponseTimeout + TimeSpan.FromSeconds(1);
        Assert.Equal(
            SearchStep.Form,
            GetStepAfter(late, new(CreateReport(One, One, Two), ["two"], MayForm: true) { TieBreaker = One })
        );
        Assert.Equal(
            SearchStep.KeepSearching,
            GetStepAfter(late, new(CreateReport(Two, One, Two), ["one"], MayForm: true))
        );
    }

    [Fact]
    public void Booting_registry_host_restarts_the_cluster_alone_only_if_its_peer_refuses_connections()
    {
        var late = ClusterSearch.ResponseTimeout + TimeSpan.FromSeconds(1);
        var input = new SearchInput(CreateReport(One, One, Two), ["two"], MayForm: true)
        {
            TieBreaker = One,
            IsBooting = true,
        };
        Assert.Equal(SearchStep.KeepSearching, GetStepAfter(late, input));
        Assert.Equal(SearchStep.Form, GetStepAfter(late, input with { RefusingPeers = ["two"] }));
    }

    [Fact]
    public void New_host_creates_a_cluster_only_if_configured_to_and_no_seed_host_responds()
    {
        var newcomer = new MembershipReport(One, default, 0, 0) { KnownHosts = [One], IsPristine = true };
        var late = ClusterSearch.ResponseTimeout + TimeSpan.FromSeconds(1);
        Assert.Equal(SearchStep.KeepSearching, GetStepAfter(late, new(newcomer, ["two"], MayForm: false)));
        Assert.Equal(
            SearchStep.KeepSearching,
            GetStepAfter(TimeSpan.FromSeconds(3), new(newcomer, ["two"], MayForm: true))
        );
        Assert.Equal(SearchStep.Form, GetStepAfter(late, new(newcomer, ["two"], MayForm: true)));

        var input = new SearchInput(newcomer, ["two"], MayForm: true);
        var search = new ClusterSearch(default)
            .RecordReport("two", CreateReport(Two, Two, Three), late, late)
            .CastVote(input, late);
        // The other host is a former member that is searching for its cluster.
        Assert.Equal((Two, SearchStep.KeepSearching), (search.VotedFor, search.Next(input, late)));
    }

    [Fact]
    public void New_host_waits_a_minute_to_create_a_cluster_while_a_silent_peer_might_be_in_one()
    {
        var input = new SearchInput(CreateReport(One, One), ["two", "three"], MayForm: true)
        {
            IsNew = true,
            RefusingPeers = ["two"],
            AcceptingSince = ImmutableDictionary<string, TimeSpan?>.Empty.Add("two", null),
        };
        var soon = ClusterSearch.ResponseTimeout;
        Assert.Equal(SearchStep.KeepSearching, GetStepAfter(TimeSpan.FromSeconds(59), input));
        Assert.Equal(SearchStep.Form, GetStepAfter(TimeSpan.FromSeconds(60), input));
        Assert.Equal(SearchStep.Form, GetStepAfter(soon, input with { RefusingPeers = ["two", "three"] }));
        Assert.Equal(SearchStep.Form, GetStepAfter(soon, input with { IsNew = false }));
        Assert.Equal(SearchStep.Form, WithReply(new(Three, default, 0, 0)));
        Assert.False(WithReply(new(Three, Id(8).Value, 1, 1) { ReachableCount = 2 }).ShouldForm);

        SearchStep WithReply(MembershipReport reply) =>
            new ClusterSearch(default).RecordReport("three", reply, soon, soon).CastVote(input, soon).Next(input, soon);
    }

    [Fact]
    public void A_host_joins_its_own_cluster_and_no_other()
    {
        var input = new SearchInput(CreateReport(One, One, Two), ["two", "three"], MayForm: true);
        var now = TimeSpan.FromSeconds(3);
        var foreignReport = new MembershipReport(Three, Id(8).Value, 5, 9) { ReachableCount = 4 };
        var search = new ClusterSearch(default).RecordReport("three", foreignReport, now, now).CastVote(input, now);
        Assert.Equal(SearchStep.KeepSearching, search.Next(input, now));
        var agreed = search.RecordReport("two", CreateReport(Two, One, Two) with { Vote = One }, now, now);
        Assert.Equal(SearchStep.Form, agreed.Next(input, now)); // host three's unrelated cluster is ignored
        Assert.Equal(
            new("two", ShouldForm: false),
            search
                .RecordReport("two", CreateReport(Two, One, Two) with { ReachableCount = 1 }, now, now)
                .Next(input, now)
        );
        Assert.Equal(
            new("three", ShouldForm: false),
            search.Next(input with { Own = input.Own with { IsPristine = true } }, now)
        );
    }

    [Fact]
    public void Exactly_one_side_of_a_split_cluster_gives_way_to_the_other()
    {
        var (smaller, larger) = (
            CreateReport(One, One) with
            {
                ReachableCount = 1,
                OldestMember = "a",
            },
            CreateReport(Two, One) with
            {
                ReachableCount = 2,
                OldestMember = "b",
            }
        );
        Assert.Equal((true, false), (smaller.ShouldYieldTo(larger), larger.ShouldYieldTo(smaller)));
        var registry = smaller with { Registry = One };
        Assert.Equal((false, true), (registry.ShouldYieldTo(larger), larger.ShouldYieldTo(registry)));
        var newer = larger with { Term = 2 };
        Assert.Equal((true, false), (registry.ShouldYieldTo(newer), newer.ShouldYieldTo(registry)));

        var rival = registry with { Host = Two, Registry = Two }; // the same oldest address, size and term
        Assert.Equal((false, true), (registry.ShouldYieldTo(rival), rival.ShouldYieldTo(registry)));

        var other = newer with { Cluster = Id(8).Value };
        Assert.Equal((false, false), (registry.ShouldYieldTo(other), other.ShouldYieldTo(registry)));
        Assert.Equal(
            (true, false),
            (
                (registry with { IsPristine = true }).ShouldYieldTo(other),
                other.ShouldYieldTo(registry with { IsPristine = true })
            )
        );
    }

    /// <summary>
    /// A missing reply does not prove that a host is down: it may be overloaded.
    /// </summary>
    [Fact]
    public void Cluster_is_not_formed_while_a_peer_accepts_TCP_connections_but_does_not_reply()
    {
        var now = 2 * ClusterSearch.HungTimeout;
        var alone = new SearchInput(CreateReport(One, One, Two, Three), ["two", "three"], MayForm: true);
        var search = new ClusterSearch(default)
            .CastVote(alone, now)
            .RecordReport("two", CreateReport(Two, One, Two, Three) with { Vote = One }, now, now);
        Assert.Equal(SearchStep.KeepSearching, search.Next(alone, now)); // no TCP probe result yet
        Assert.Equal(
            SearchStep.Form,
            search.Next(alone with { AcceptingSince = CreateProbeResult("three", null) }, now)
        );
        var late = alone with { AcceptingSince = CreateProbeResult("three", now - TimeSpan.FromSeconds(1)) };
        Assert.Equal(SearchStep.KeepSearching, search.Next(late, now)); // the host may still reply
        var silent = alone with { AcceptingSince = CreateProbeResult("three", now - ClusterSearch.ResponseTimeout) };
        Assert.Equal(SearchStep.KeepSearching, search.Next(silent, now));
        var hung = alone with { AcceptingSince = CreateProbeResult("three", now - ClusterSearch.HungTimeout) };
        Assert.Equal(SearchStep.Form, search.Next(hung, now));

        static ImmutableDictionary<string, TimeSpan?> CreateProbeResult(string address, TimeSpan? since) =>
            ImmutableDictionary<string, TimeSpan?>.Empty.Add(address, since);
    }

    /// <summary>
    /// Returns the host's decision (form a cluster or keep searching) at the given time, with all other hosts down.
    /// </summary>
    private static SearchStep GetStepAfter(TimeSpan time, SearchInput input)
    {
        input = input with { AcceptingSince = input.Peers.ToImmutableDictionary(o => o, _ => default(TimeSpan?)) };
        return new ClusterSearch(default).CastVote(input, time).Next(input, time);
    }

    private static MembershipReport CreateReport(HostId host, params HostId[] known) =>
        new(host, Cluster, 1, 7) { KnownHosts = [.. known] };

    private static HostId Id(int number) => new(new Guid(number, 0, 0, new byte[8]));
}
