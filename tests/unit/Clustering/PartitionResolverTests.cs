using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Clustering;

public sealed class PartitionResolverTests
{
    private static readonly Address Listed = new("akka.tcp", "ipvland", "listed", 4053);
    private static readonly Address Fellow = Listed.WithHost("fellow");
    private static readonly Address Stranger = Listed.WithHost("stranger");

    private static readonly MembershipReport Own = new(HostA, Host('c').Value, 1, 0)
    {
        ReachableCount = 5,
        Registry = HostA,
    };
    private static readonly MembershipReport Confirmation = Own with { RecipientIsMember = true };
    private static readonly MembershipReport Promoted = Own with { Term = 2, ReachableCount = 1, Registry = HostB };

    private readonly RecordingRef _supervisor = new();
    private readonly PartitionResolver _resolver;

    public PartitionResolverTests() =>
        _resolver = new(id => id.Address == Stranger ? null : MemberStatus.Up, _supervisor);

    [Fact]
    public void Member_rejoins_only_if_a_query_sent_after_the_first_denial_is_denied_too()
    {
        Assert.True(Compare(Listed, Own, sentAt: null, now: 1));
        Assert.False(Compare(Listed, Own, sentAt: 1, now: 20));
        Assert.False(Compare(Listed, Own, sentAt: 5, now: 30));
        Assert.True(Compare(Listed, Own, sentAt: null, now: 31));
        Assert.Empty(_supervisor.Messages);

        Compare(Listed, Own, sentAt: 31, now: 32);
        Assert.Equal([new RemovedFromCluster()], _supervisor.Messages);

        // A member that lists this host will pass that on, so a slower member's denials do not count for a while.
        Reply(Fellow, Confirmation, 40);
        Reply(Listed, Own, 42, 49);
        Assert.Single(_supervisor.Messages);
        Reply(Listed, Own, 50);
        Assert.Equal(2, _supervisor.Messages.Count);
    }

    [Fact]
    public void Member_queries_a_partition_that_outranks_it_after_being_queried_and_then_refers_to_it()
    {
        Compare(Stranger, Promoted, sentAt: null, now: 1);
        Assert.Equal([$"{Stranger}"], _resolver.Rivals);
        Assert.Null(_resolver.Winner);

        Reply(Stranger, Promoted, 2);
        Assert.Equal($"{Stranger}", _resolver.Winner);
        Assert.Empty(_supervisor.Messages);

        Reply(Stranger, Promoted, 4);
        Assert.Equal([new JoinInstead(Stranger)], _supervisor.Messages);
    }

    [Fact]
    public void Member_follows_the_referral_of_another_member_until_it_expires()
    {
        Compare(Fellow, Confirmation with { Referrals = [$"{Stranger}"] }, sentAt: null, now: 1);
        Assert.Equal([$"{Stranger}"], _resolver.Rivals);

        _resolver.Expire([], TimeSpan.FromSeconds(12));
        Assert.Empty(_resolver.Rivals);
    }

    [Fact]
    public void Member_ignores_a_partition_that_it_outranks_and_another_cluster()
    {
        Reply(Stranger, Own with { ReachableCount = 2 }, 1, 30);
        Reply(Stranger, Promoted with { Cluster = Host('d').Value }, 31, 60);

        Assert.Empty(_resolver.Rivals);
        Assert.Null(_resolver.Winner);
        Assert.Empty(_supervisor.Messages);
    }

    [Fact]
    public void Member_joins_a_later_term_although_its_own_partition_still_lists_that_host()
    {
        Reply(Fellow, Confirmation, 1);
        Reply(Listed, Promoted, 1, 3);

        Assert.Equal([new JoinInstead(Listed)], _supervisor.Messages);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Member_yields_to_another_registry_if_only_one_side_lists_the_other(bool isListedThere)
    {
        var peer = isListedThere ? Stranger : Listed;
        var other = Own with { ReachableCount = 6, Registry = HostB, RecipientIsMember = isListedThere };
        Reply(Fellow, Confirmation, 1);

        Reply(peer, other, 1, 6);
        Assert.Empty(_supervisor.Messages);

        Reply(peer, other, 7);
        Assert.Equal([new JoinInstead(peer)], _supervisor.Messages);
    }

    [Fact]
    public void Member_with_slow_gossip_does_not_yield_to_a_new_member_with_the_same_registry()
    {
        Reply(Stranger, Confirmation with { ReachableCount = 6 }, 1, 60);

        Assert.Empty(_supervisor.Messages);
    }

    private void Reply(Address from, MembershipReport report, params int[] times)
    {
        foreach (var time in times)
            Compare(from, report, time, time);
    }

    private bool Compare(Address from, MembershipReport report, int? sentAt, int now) =>
        _resolver.Compare(
            from,
            Own,
            report,
            sentAt is { } at ? TimeSpan.FromSeconds(at) : null,
            TimeSpan.FromSeconds(now)
        );

    private sealed class RecordingRef : MinimalActorRef
    {
        public List<object> Messages { get; } = [];

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "recorder";

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => Messages.Add(message);
    }
}
