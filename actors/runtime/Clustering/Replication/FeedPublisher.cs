using Akka.DistributedData;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// Publishes the data sets (feeds) that this host replicates: its next hops, its endpoints and, if the registry runs
/// here, the cluster's network list. Changes go directly to every host, while each feed's version and hash spread by
/// gossip. Runs inside <see cref="FeedsActor"/>.
/// </summary>
internal sealed class FeedPublisher(
    HostId self,
    FeedMembers members,
    FeedOutbox outbox,
    IActorRef replicator,
    Latest<SortedMap<FeedId, Feed>> store
)
{
    private readonly Dictionary<FeedId, Feed> _feeds = [];

    /// <summary>The last update sent to each member, per feed.</summary>
    private readonly Dictionary<(FeedId Feed, Address To), FeedSendState> _sent = [];
    private readonly HashSet<FeedId> _changed = [];

    /// <summary>Whether a changed digest is waiting to be gossiped.</summary>
    public bool HasPendingDigests => _changed.Count > 0;

    public Feed? Find(FeedId feed) => _feeds.GetValueOrDefault(feed);

    public void Remove(FeedId feed) => _feeds.Remove(feed);

    public void Publish(OwnRoutes routes)
    {
        var feed = FeedId.Routes(self);
        var mark = new FeedMark(routes.Incarnation, routes.Version);
        if (Find(feed) is { } current && current.Mark == mark with { Version = routes.Version - 1 })
        {
            PublishDelta(
                feed,
                current,
                routes.Version,
                [.. routes.Advertised.Select(HopItems.Put), .. routes.Withdrawn.Select(HopItems.Drop)]
            );
        }
        else
        {
            Start(feed, Feed.Start(mark, [.. routes.All.Select(HopItems.Put)]));
        }
    }

    /// <param name="next">The latest version of this host's endpoint feed, including its recent history.</param>
    public void PublishEndpoints(Feed next)
    {
        var id = FeedId.Endpoints(self);
        var current = Find(id) ?? Feed.Empty;
        if (next.Mark.Incarnation != current.Mark.Incarnation)
            Start(id, next);
        else if (next.Mark != current.Mark)
            Broadcast(id, next, next.GetDeltaSince(current.Mark));
    }

    /// <returns>Whether this version of the cluster's network list is newer than the last one published.</returns>
    public bool Publish(Catalogue previous, Catalogue catalogue)
    {
        if (Find(FeedId.Catalogue) is not { } current)
        {
            var items = CatalogueItems.Diff(Catalogue.Empty, catalogue);
            Start(FeedId.Catalogue, Feed.Start(new(0, catalogue.Version), items));
            return true;
        }

        if (catalogue.Version <= current.Mark.Version)
            return false;
        PublishDelta(FeedId.Catalogue, current, catalogue.Version, CatalogueItems.Diff(previous, catalogue));
        return true;
    }

    /// <summary>Sends a new member the version and hash of each published data set, ahead of gossip.</summary>
    public void AnnounceTo(Address member)
    {
        foreach (var (id, feed) in _feeds)
            Send(member, new FeedUpdate(FeedPart.Announcement(id, feed.Digest)));
    }

    /// <param name="replica">This host's copy of the requested data set, used if another host publishes it.</param>
    public void OnRequest(FeedRequest request, Address requester, Feed replica)
    {
        var isOwn = _feeds.TryGetValue(request.Feed, out var own);
        var feed = own ?? replica;
        var sent = isOwn ? GetSendState(request.Feed, requester) : FeedSendState.Empty;
        if (feed.CreateReply(request.Have, request.Seen, sent) is not { } delta)
            return;
        _sent[(request.Feed, requester)] = sent.WithReply(delta, request.Have);
        foreach (var part in FeedPart.Split(request.Feed, feed.Digest, delta))
            Send(requester, new FeedUpdate(part));
    }

    public void GossipDigests()
    {
        foreach (var feed in _changed.Where(_feeds.ContainsKey))
            Gossip(feed, _feeds[feed]);
        _changed.Clear();
    }

    public void OnMemberRemoved(Address member)
    {
        foreach (var key in _sent.Keys.Where(k => k.To == member).ToList())
            _sent.Remove(key);
    }

    private void PublishDelta(FeedId id, Feed current, long version, ImmutableArray<FeedChange> changes)
    {
        var (next, delta) = current.Advance(version, changes);
        Broadcast(id, next, delta);
    }

    private void Broadcast(FeedId id, Feed next, FeedDelta delta)
    {
        _feeds[id] = next;
        foreach (var part in FeedPart.Split(id, next.Digest, delta))
            SendToAll(part);
        OnChanged(id);
    }

    private void Start(FeedId id, Feed feed)
    {
        _feeds[id] = feed;
        SendToAll(FeedPart.Announcement(id, feed.Digest));
        OnChanged(id);
    }

    private void OnChanged(FeedId id)
    {
        _changed.Add(id);
        store.Current = store.Current.SetItem(id, _feeds[id]);
    }

    public void Gossip(FeedId id, Feed feed)
    {
        var digest = new GossipedDigest(feed.Digest);
        replicator.Tell(
            Dsl.Update(GossipedDigestKey.Of(id), GossipedDigest.None, Dsl.WriteLocal, old => old.Merge(digest))
        );
    }

    private void SendToAll(FeedPart part)
    {
        var update = new FeedUpdate(part);
        foreach (var member in members.GetRecipients())
            Send(member, update);
    }

    private void Send(Address to, FeedUpdate update)
    {
        _sent[(update.Part.Feed, to)] = GetSendState(update.Part.Feed, to) with { LastSent = update.Part.Digest.Mark };
        outbox.Send(to, update);
    }

    private FeedSendState GetSendState(FeedId feed, Address member) =>
        _sent.GetValueOrDefault((feed, member), FeedSendState.Empty);
}
