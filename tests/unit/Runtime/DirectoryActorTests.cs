using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.State;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class DirectoryActorTests
{
    [Fact]
    public async Task Peer_that_another_clusters_catalogue_lacks_is_kept_until_the_accepted_one_lacks_it_too()
    {
        using var system = ActorSystem.Create("test", "akka.loglevel = OFF");
        var models = new ReadModels(new HostViewStore(HostView.Empty));
        var node = new NodeContext(HostA, "h1", "boot", TimeProvider.System, models, TimeSpan.Zero, static _ => { });
        node.Writers.Catalogue.Current = Catalogue.Empty with
        {
            Hosts = Catalogue.Empty.Hosts.Add(HostB, new("h2", 1)),
        };
        var directory = system.ActorOf(Props.Create<DirectoryActor>(node, new Latest<Feed>(Feed.Empty)));
        var feed = Feed.Start(new(1, 1), []);

        directory.Tell(new PeerEndpoints(HostB, feed));
        directory.Tell(new RetainHosts(new HashSet<HostId>()));
        directory.Tell(new PeerEndpoints(Host('d'), feed));

        await Eventually.True(() => models.Directory.Current.Hosts.Contains(Host('d')), "all messages are handled");
        Assert.Contains(HostB, models.Directory.Current.Hosts);
        node.Writers.Catalogue.Current = Catalogue.Empty;
        await Eventually.True(() => !models.Directory.Current.Hosts.Contains(HostB), "the peer is dropped");
    }
}
