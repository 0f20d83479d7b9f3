using System.Runtime.Serialization;
using Akka.Cluster;
using Akka.DistributedData;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// Replicates each host's next hops and endpoints and the registry's network list (catalogue) to all hosts, using
/// <see cref="FeedPublisher"/> and <see cref="FeedReplicas"/>. Changes go directly to all peers. Checksums are
/// gossiped, so that new and partitioned hosts detect and request missed changes.
/// </summary>
/// <param name="host">The local actors that receive peer updates.</param>
/// <param name="onCatalogue">Receives each new catalogue.</param>
/// <param name="store">Receives the current copy of each feed, for relaying.</param>
internal sealed class FeedsActor(
    HostId self,
    ClusterListeners host,
    Latest<SortedMap<FeedId, Feed>> store,
    Action<Catalogue> onCatalogue
) : UntypedActor, IWithTimers, IWithStash
{
    public const string Name = "feeds";
    public const int MaxCatalogueItems = 1_000_000;

    /// <summary>Limits the memory used for one host's next hops. At two per network, no real host reaches it.</summary>
    private const int MaxHops = 20_000;
    private const int MaxEndpoints = 200_000;

    /// <summary>Delays gossiping checksums, so that one message covers a burst of changes (sent immediately).</summary>
    private static readonly TimeSpan DigestDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly FeedMembers _members = new(Cluster.Get(Context.System));
    private readonly FeedOutbox _outbox = new(Context, Name);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<Address, SortedMap<FeedId, Feed>> _relayed = [];
    private FeedPublisher _publisher = null!;
    private FeedReplicas _replicas = null!;
    private Catalogue _catalogue = Catalogue.Empty;

    /// <summary>The hosts whose next-hop updates this host subscribes to, or null if not up to date.</summary>
    private SortedMap<HostId, KnownHost>? _subscribedHosts;
    private bool _admitted;

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    protected override void PreStart()
    {
        var replicator = DistributedData.Get(Context.System).Replicator;
        _publisher = new(self, _members, _outbox, replicator, store);
        _replicas = new(Self, _members, _outbox, replicator, store, feed => _publisher.Find(feed) is not null);
        _members.Subscribe(Self);
        _replicas.Subscribe(FeedId.Catalogue, MaxCatalogueItems);
        Timers.StartPeriodicTimer(Signal.Poll, Signal.Poll, PollInterval);
        Self.Tell(Signal.EndpointsChanged);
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
                _publisher.Publish(own);
                break;
            case Signal.EndpointsChanged:
                host.OwnEndpoints.NextChange.PipeTo(Self, success: () => Signal.EndpointsChanged);
                _publisher.PublishEndpoints(host.OwnEndpoints.Current);
                break;
            case PublishCatalogue publish:
                if (_publisher.Publish(_catalogue, publish.Catalogue))
                    DeliverCatalogue(publish.Catalogue);
                break;
            case StopPublishingCatalogue when _publisher.Find(FeedId.Catalogue) is { } last:
                _replicas.Resume(FeedId.Catalogue, last with { Recent = [] });
                _publisher.Remove(FeedId.Catalogue);
                break;
            case FeedUpdate update:
                OnFeedPart(update.Part, Sender.Path.Address);
                break;
            case FeedRequest request:
                _publisher.OnRequest(request, Sender.Path.Address, _replicas.GetReplica(request.Feed));
                break;
            case Changed { Key: GossipedDigestKey key } changed:
                _replicas.OnDigest(key.Feed, changed.Get(key).Digest);
                break;
            case AgentDigest agent:
                _replicas.OnDigest(agent.Feed, agent.Digest);
                break;
            case FeedsRelayed relayed:
                OnRelayed(relayed);
                break;
            case Signal.GossipDigests:
                _publisher.GossipDigests();
                break;
            case Signal.Poll when _members.Roster.IsSelfMember:
                _replicas.Poll();
                break;
            case Signal.SendMore:
                _outbox.SendNextBurst();
                break;
            case ClusterEvent.UnreachableMember lost:
                VouchFor(lost.Member);
                break;
            case ClusterEvent.MemberRemoved removed:
                VouchFor(removed.Member);
                _replicas.OnMemberRemoved(removed.Member.Address);
                _publisher.OnMemberRemoved(removed.Member.Address);
                _subscribedHosts = null;
                break;
            case ClusterEvent.MemberStatusChange statusChange:
                OnMemberSeen(statusChange.Member);
                break;
            case ClusterEvent.ReachableMember reachable:
                OnMemberSeen(reachable.Member);
                break;
            case Signal.Poll
            or StopPublishingCatalogue
            or IUpdateResponse
            or ClusterEvent.IClusterDomainEvent
            or Changed:
                break;
            default:
                Unhandled(message);
                break;
        }

        if (_outbox.NeedsTick)
            EnsureTimer(Signal.SendMore, FeedOutbox.BurstInterval);
        if (_publisher.HasPendingDigests)
            EnsureTimer(Signal.GossipDigests, DigestDelay);
    }

    private void EnsureTimer(object message, TimeSpan delay)
    {
        if (!Timers.IsTimerActive(message))
            Timers.StartSingleTimer(message, message, delay);
    }

    /// <summary>
    /// Gossips the last digests that a departed member sent here. It may not have gossiped them, and other hosts accept
    /// a relayed copy only if they know its digest.
    /// </summary>
    private void VouchFor(Member departed)
    {
        FeedId[] feeds = MemberRoles.GetHostId(departed.Roles) is { } peer
            ? [FeedId.Catalogue, FeedId.Routes(peer)]
            : [];
        foreach (var feed in feeds.Where(f => _replicas.GetReplica(f) != Feed.Empty))
            _publisher.Gossip(feed, _replicas.GetReplica(feed));
    }

    private void OnMemberSeen(Member member)
    {
        if (MemberRoles.GetHostId(member.Roles) is { } peer)
            SubscribeToPeer(peer);
        if (!_members.IsSelf(member))
            _publisher.AnnounceTo(member.Address);
    }

    private void SubscribeToPeer(HostId peer)
    {
        if (peer == self || !_replicas.Subscribe(FeedId.Routes(peer), MaxHops))
            return;
        _replicas.Subscribe(FeedId.Endpoints(peer), MaxEndpoints);
        foreach (var feeds in _relayed.Values)
        {
            Adopt(FeedId.Routes(peer), feeds);
            Adopt(FeedId.Endpoints(peer), feeds);
        }
    }

    private void OnRelayed(FeedsRelayed relayed)
    {
        _relayed.Remove(relayed.Member, out var previous);
        if (!relayed.Feeds.IsEmpty)
            _relayed[relayed.Member] = relayed.Feeds;
        foreach (var feed in relayed.Feeds.ChangedSince(previous ?? SortedMap<FeedId, Feed>.Empty))
            Adopt(feed, relayed.Feeds);
    }

    private void Adopt(FeedId feed, SortedMap<FeedId, Feed> relayed)
    {
        if (relayed.TryGetValue(feed, out var copy) && _replicas.Adopt(feed, copy) is { } update)
            DeliverUpdate(feed, update);
    }

    private void OnFeedPart(FeedPart part, Address from)
    {
        if (_publisher.Find(part.Feed) is { } own)
        {
            if (!IsFromNewRegistry(part, own, from))
                return;
            _replicas.Replace(part.Feed, own with { Recent = [] });
            _publisher.Remove(part.Feed);
        }

        if (_replicas.Receive(part, from) is not var (outcome, update))
            return;
        if (outcome == FeedOutcome.Taken)
        {
            DeliverUpdate(part.Feed, update);
        }
        else if (part.Feed == FeedId.Catalogue && outcome is FeedOutcome.Broken or FeedOutcome.Unproven)
        {
            // An upgraded registry encodes the same version differently. No route is rejected.
            _log.Info("catalogue {Version} from {From} does not match this host's copy", part.Digest.Mark, from);
        }
        else if (
            !part.Feed.IsEndpoints && outcome is FeedOutcome.Broken or FeedOutcome.TooLarge or FeedOutcome.Unproven
        )
        {
            host.Routes.Tell(new FeedRefused(part.Feed, part.Digest.Mark, outcome, from.ToString()));
        }
        _replicas.RequestMissing(part.Feed);
    }

    /// <summary>Detects a newer catalogue from a registry that has moved to another host.</summary>
    private bool IsFromNewRegistry(FeedPart part, Feed own, Address from) =>
        part.Feed == FeedId.Catalogue && part.Digest.Mark.CompareTo(own.Mark) > 0 && _members.IsWriter(part.Feed, from);

    private void DeliverUpdate(FeedId feed, AppliedFeedUpdate update)
    {
        if (feed.Host is { } peer)
        {
            if (feed.IsEndpoints)
                host.Directory.Tell(new PeerEndpoints(peer, update.Current));
            else
                host.Routes.Tell(PeerHopsUpdate.Parse(peer, update.IsFirst, update.Changes));
            return;
        }

        try
        {
            DeliverCatalogue(CatalogueItems.Apply(_catalogue, update.Current.Mark.Version, update.Changes));
        }
        catch (SerializationException e)
        {
            _log.Error(
                e,
                "failed to parse catalogue {Version} from the registry, so the previous one remains in use. If the "
                    + "registry's host runs a newer version, upgrade ipvland on this host.",
                update.Current.Mark
            );
            _replicas.Replace(feed, Feed.Empty);
            _catalogue = Catalogue.Empty;
        }
    }

    private void DeliverCatalogue(Catalogue catalogue)
    {
        _catalogue = catalogue;
        onCatalogue(catalogue);
        UpdateSubscriptions(catalogue.Hosts);
    }

    /// <summary>Subscribes to the feeds of registered hosts, and drops those of hosts that are gone.</summary>
    private void UpdateSubscriptions(SortedMap<HostId, KnownHost> hosts)
    {
        if (ReferenceEquals(_subscribedHosts, hosts))
            return;
        _subscribedHosts = hosts;
        foreach (var peer in hosts.Keys)
            SubscribeToPeer(peer);
        HashSet<HostId> retained = [.. hosts.Keys, .. _members.Hosts];
        _replicas.RetainHosts(retained.Contains);
        host.Directory.Tell(new RetainHosts(retained));
    }

    private enum Signal
    {
        EndpointsChanged,
        GossipDigests,
        SendMore,
        Poll,
    }
}

/// <summary>Sent by the local registry to publish a catalogue to all hosts.</summary>
internal sealed record PublishCatalogue(Catalogue Catalogue);

/// <summary>The local registry has stopped, so this host follows its successor's catalogue.</summary>
internal sealed record StopPublishingCatalogue;

/// <summary>All feeds received from a member's relay so far. Empty once the link to that member has closed.</summary>
internal sealed record FeedsRelayed(Address Member, SortedMap<FeedId, Feed> Feeds);

/// <summary>An attached agent has a newer version of its own feed than this member.</summary>
internal sealed record AgentDigest(FeedId Feed, FeedDigest Digest);
