using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Cluster;
using Akka.DistributedData;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Mapping;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Sent by the local registry to publish a catalogue to all hosts.</summary>
internal sealed record PublishCatalogue(Catalogue Catalogue) : INoSerializationVerificationNeeded;

/// <summary>
/// Publishes this host's next hops and, if the registry runs here, the catalogue (<see cref="OwnFeeds"/>), and
/// replicates other hosts' feeds (<see cref="FeedCopies"/>). Changes go directly to all peers. Digests are gossiped, so
/// that late joiners and partitioned hosts detect and request missed changes.
/// </summary>
/// <param name="host">The actors in the host system that receive peer updates.</param>
/// <param name="onCatalogue">Receives each new catalogue.</param>
internal sealed class FeedsActor(HostId self, ClusterListeners host, Action<Catalogue> onCatalogue)
    : UntypedActor,
        IWithTimers,
        IWithStash
{
    public const string Name = "feeds";

    /// <summary>At two hops per network, this exceeds any real feed but still bounds memory use on peers.</summary>
    private const int MaxHops = 20_000;
    private const int MaxCatalogue = 1_000_000;

    /// <summary>Coalesces digests for changes in quick succession. The changes themselves are not delayed.</summary>
    private static readonly TimeSpan DigestAfter = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);

    private readonly FeedMembers _members = new(Cluster.Get(Context.System));
    private readonly FeedOutbox _outbox = new(Context, Name);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private OwnFeeds _own = null!;
    private FeedCopies _copies = null!;
    private Catalogue _catalogue = Catalogue.Empty;

    /// <summary>The catalogue hosts whose feeds are followed, or null if the set must be recomputed.</summary>
    private SortedMap<HostId, KnownHost>? _followed;
    private bool _admitted;

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    protected override void PreStart()
    {
        var replicator = DistributedData.Get(Context.System).Replicator;
        _own = new(self, _members, _outbox, replicator);
        _copies = new(Self, _members, _outbox, replicator, feed => _own.Find(feed) is not null);
        _members.Subscribe(Self);
        _copies.Follow(FeedId.Catalogue, MaxCatalogue);
        Timers.StartPeriodicTimer(Look.Instance, Look.Instance, LookEvery);
    }

    protected override void PostStop() => _members.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Admitted:
                _admitted = true;
                Stash.UnstashAll();
                break;
            case not null when !_admitted:
                Stash.Stash();
                break;
            case OwnRoutes own:
                _own.Publish(own);
                break;
            case PublishCatalogue publish:
                if (_own.Publish(_catalogue, publish.Catalogue))
                    TellHost(publish.Catalogue);
                break;
            case FeedTold told:
                Receive(told.Part, Sender.Path.Address);
                break;
            case FeedRequest request:
                _own.Answer(request, Sender.Path.Address, _copies.Held(request.Feed));
                break;
            case Changed { Key: GossipedDigestKey key } changed:
                _copies.Learn(key.Feed, changed.Get(key).Digest);
                break;
            case GossipDigests:
                _own.GossipDigests();
                break;
            case Look:
                _copies.LookAgain();
                break;
            case SendMore:
                _outbox.GoOn();
                break;
            case ClusterEvent.MemberRemoved removed:
                _copies.MemberRemoved(removed.Member.Address);
                _own.MemberRemoved(removed.Member.Address);
                _followed = null;
                break;
            case ClusterEvent.MemberStatusChange met:
                Met(met.Member);
                break;
            case ClusterEvent.ReachableMember reachable:
                Met(reachable.Member);
                break;
            case IUpdateResponse or ClusterEvent.IClusterDomainEvent or Changed:
                break;
            default:
                Unhandled(message);
                break;
        }

        if (_outbox.IsOpen)
            Remind(SendMore.Instance, FeedOutbox.Every);
        if (_own.HasNews)
            Remind(GossipDigests.Instance, DigestAfter);
    }

    private void Remind(object of, TimeSpan after)
    {
        if (!Timers.IsTimerActive(of))
            Timers.StartSingleTimer(of, of, after);
    }

    private void Met(Member member)
    {
        if (MemberRoles.HostOf(member) is { } peer)
            Follow(peer);
        if (!_members.IsSelf(member))
            _own.AnnounceTo(member.Address);
    }

    private void Follow(HostId peer)
    {
        if (peer != self)
            _copies.Follow(FeedId.Routes(peer), MaxHops);
    }

    private void Receive(FeedPart part, Address from)
    {
        if (_own.Find(part.Feed) is { } own)
        {
            if (!IsOfNewRegistry(part, own, from))
                return;
            _copies.Replace(part.Feed, own with { Recent = [] });
            _own.Remove(part.Feed);
        }

        if (_copies.Receive(part, from) is not var (outcome, news))
            return;
        if (outcome == FeedOutcome.Taken)
            Take(part.Feed, news);
        else if (outcome is FeedOutcome.Broken or FeedOutcome.TooLarge or FeedOutcome.Unproven)
            host.Routes.Tell(new FeedRefused(part.Feed, part.Digest.Mark, outcome, from.ToString()));
        _copies.AskIfIncomplete(part.Feed);
    }

    /// <summary>Detects a newer catalogue from a registry that has moved to another host.</summary>
    private bool IsOfNewRegistry(FeedPart part, Feed own, Address from) =>
        part.Feed == FeedId.Catalogue && part.Digest.Mark.CompareTo(own.Mark) > 0 && _members.IsWriter(part.Feed, from);

    private void Take(FeedId feed, FeedNews news)
    {
        if (feed.Host is { } peer)
        {
            host.Routes.Tell(HopsHeard.Read(peer, news.IsFirst, news.Changes));
            return;
        }

        try
        {
            TellHost(CatalogueItems.Apply(_catalogue, news.Held.Mark.Version, news.Changes));
        }
        catch (SerializationException e)
        {
            _log.Error(
                e,
                "failed to parse catalogue {Version} from the registry, so the previous one remains in use. If the "
                    + "registry's host runs a newer version, upgrade ipvland on this host.",
                news.Held.Mark
            );
            _copies.Replace(feed, Feed.Nothing);
            _catalogue = Catalogue.Empty;
        }
    }

    private void TellHost(Catalogue catalogue)
    {
        _catalogue = catalogue;
        onCatalogue(catalogue);
        FollowHosts(catalogue.Hosts);
    }

    /// <summary>Follows only the feeds of members and of hosts in the catalogue.</summary>
    private void FollowHosts(SortedMap<HostId, KnownHost> hosts)
    {
        if (ReferenceEquals(_followed, hosts))
            return;
        _followed = hosts;
        foreach (var peer in hosts.Keys)
            Follow(peer);
        _copies.FollowOnly(h => hosts.ContainsKey(h) || _members.Has(h));
    }

    private sealed class GossipDigests : INoSerializationVerificationNeeded
    {
        public static readonly GossipDigests Instance = new();
    }

    private sealed class SendMore : INoSerializationVerificationNeeded
    {
        public static readonly SendMore Instance = new();
    }

    private sealed class Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }
}
