using Akka.Actor;
using Akka.Configuration;
using Akka.DistributedData;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.Routes;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Tests which hosts' route updates are accepted.</summary>
public sealed class FeedsActorTests : ActorTestBase
{
    private static readonly Config OutsideAnyCluster = ConfigurationFactory
        .ParseString(
            """
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.actor.provider = cluster
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """
        )
        .WithFallback(DistributedData.DefaultConfig());

    private readonly IActorRef _feeds;

    public FeedsActorTests()
        : base(OutsideAnyCluster)
    {
        _feeds = Sys.ActorOf(
            Props.Create(() =>
                new FeedsActor(
                    Host('e'),
                    new ClusterListeners(Sys.DeadLetters, TestActor, Sys.DeadLetters),
                    new Latest<SortedMap<FeedId, Feed>>(SortedMap<FeedId, Feed>.Empty),
                    c => TestActor.Tell(new CatalogueUpdate(c))
                )
            )
        );
        _feeds.Tell(new Admitted());
    }

    [Fact]
    public void Route_updates_are_ignored_for_a_host_that_is_neither_a_member_nor_registered()
    {
        Publish(1, HostA, HostB);
        Assert.Equal(FeedId.Routes(HostB), GetFirstFollowedFeed(HostB, HostA));
        Publish(2, HostA);
        Assert.Equal(FeedId.Routes(HostA), GetFirstFollowedFeed(HostB, HostA));
        Publish(3, HostA, HostB);
        Assert.Equal(FeedId.Routes(HostB), GetFirstFollowedFeed(HostB, HostA));
    }

    private void Publish(long version, params HostId[] hosts) =>
        _feeds.Tell(
            new PublishCatalogue(
                Catalogue.Empty with
                {
                    Version = version,
                    Hosts = hosts.ToSortedMap(h => h, h => new KnownHost(h.ToString(), 1)),
                }
            )
        );

    /// <summary>
    /// Returns the route data set (feed) of the first given host whose routes the actor replicates. To find it, sends
    /// an invalid update for each host: the actor rejects those for replicated hosts and silently ignores the rest.
    /// </summary>
    private FeedId GetFirstFollowedFeed(params HostId[] hosts)
    {
        var item = new FeedChange(Octets.CopyFrom([1]), Octets.CopyFrom([1]));
        var invalidDigest = Feed.Start(FeedMark.None, [item]).Digest; // invalid: a feed is empty until its first write
        foreach (var host in hosts)
            _feeds.Tell(new FeedUpdate(FeedPart.Announcement(FeedId.Routes(host), invalidDigest)), TestActor);

        var first = FishForMessage<FeedRefused>(static _ => true).Feed;
        ReceiveWhile<object>(static m => m, TimeSpan.FromMilliseconds(200));
        return first;
    }
}
