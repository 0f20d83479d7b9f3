using Akka.Actor;
using Akka.Configuration;
using Akka.DistributedData;
using Akka.TestKit.Xunit2;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Whose feeds a host copies.</summary>
public sealed class FeedsActorTests : TestKit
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
                new FeedsActor(Host('e'), new ClusterListeners(Sys.DeadLetters, TestActor, Sys.DeadLetters), c =>
                    TestActor.Tell(new CatalogueUpdate(c))
                )
            )
        );
        _feeds.Tell(Admitted.Instance);
    }

    [Fact]
    public void A_host_that_is_neither_a_member_nor_in_the_catalogue_is_followed_no_more()
    {
        Publish(1, HostA, HostB);
        Assert.Equal(FeedId.Routes(HostB), FirstLookedAt(HostB, HostA));
        Publish(2, HostA);
        Assert.Equal(FeedId.Routes(HostA), FirstLookedAt(HostB, HostA));
        Publish(3, HostA, HostB);
        Assert.Equal(FeedId.Routes(HostB), FirstLookedAt(HostB, HostA));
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

    /// <summary>A stranger tells of these hosts, which is refused for each that is followed.</summary>
    private FeedId FirstLookedAt(params HostId[] hosts)
    {
        var item = new FeedChange(Octets.Of([1]), Octets.Of([1]));
        var lie = Feed.Start(FeedMark.None, [item]).Digest; // before its writer said anything there is nothing
        foreach (var host in hosts)
            _feeds.Tell(new FeedTold(FeedPart.Announcement(FeedId.Routes(host), lie)), TestActor);

        var first = FishForMessage<FeedRefused>(static _ => true).Feed;
        ReceiveWhile<object>(static m => m, TimeSpan.FromMilliseconds(200));
        return first;
    }
}
