using System.Collections.Immutable;
using Akka.Actor;
using Akka.DistributedData;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Mapping;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// The feeds that this host writes: its next hops, and the catalogue if the registry runs here. A change is sent
/// straight to every other host, and the feed's digest is gossiped. Runs inside <see cref="FeedsActor"/>.
/// </summary>
internal sealed class OwnFeeds(HostId self, FeedMembers members, FeedOutbox outbox, IActorRef replicator)
{
    private readonly Dictionary<FeedId, Feed> _feeds = [];

    /// <summary>The last update sent to each member, per feed.</summary>
    private readonly Dictionary<(FeedId Feed, Address To), FeedTelling> _sent = [];
    private readonly HashSet<FeedId> _changed = [];

    /// <summary>Whether a changed digest is waiting to be gossiped.</summary>
    public bool HasNews => _changed.Count > 0;

    public Feed? Find(FeedId feed) => _feeds.GetValueOrDefault(feed);

    public void Remove(FeedId feed) => _feeds.Remove(feed);

    public void Publish(OwnRoutes routes)
    {
        var feed = FeedId.Routes(self);
        var mark = new FeedMark(routes.Incarnation, routes.Version);
        if (Find(feed) is { } held && held.Mark == mark with { Version = routes.Version - 1 })
        {
            Change(
                feed,
                held,
                routes.Version,
                [.. routes.Told.Select(HopItems.Put), .. routes.Withdrawn.Select(HopItems.Drop)]
            );
        }
        else
        {
            Start(feed, Feed.Start(mark, [.. routes.All.Select(HopItems.Put)]));
        }
    }

    /// <returns>Whether the catalogue is newer than the last one published.</returns>
    public bool Publish(Catalogue before, Catalogue catalogue)
    {
        if (Find(FeedId.Catalogue) is not { } held)
        {
            var items = CatalogueItems.Changes(Catalogue.Empty, catalogue);
            Start(FeedId.Catalogue, Feed.Start(new(0, catalogue.Version), items));
            return true;
        }

        if (catalogue.Version <= held.Mark.Version)
            return false;
        Change(FeedId.Catalogue, held, catalogue.Version, CatalogueItems.Changes(before, catalogue));
        return true;
    }

    /// <summary>Sends the current digests to a new member without waiting for gossip.</summary>
    public void AnnounceTo(Address member)
    {
        foreach (var (id, feed) in _feeds)
            Send(member, new FeedTold(FeedPart.Announcement(id, feed.Digest)));
    }

    /// <param name="copy">The local copy, used if another host writes the feed.</param>
    public void Answer(FeedRequest request, Address asker, Feed copy)
    {
        var isOwn = _feeds.TryGetValue(request.Feed, out var own);
        var feed = own ?? copy;
        var sent = isOwn ? SentTo(request.Feed, asker) : FeedTelling.Nothing;
        if (feed.Answer(request.Have, request.Seen, sent) is not { } delta)
            return;
        _sent[(request.Feed, asker)] = sent.With(delta, request.Have);
        foreach (var part in FeedPart.Split(request.Feed, feed.Digest, delta))
            Send(asker, new FeedTold(part));
    }

    public void GossipDigests()
    {
        foreach (var feed in _changed.Where(_feeds.ContainsKey))
        {
            var digest = new GossipedDigest(_feeds[feed].Digest);
            replicator.Tell(
                Dsl.Update(GossipedDigestKey.Of(feed), GossipedDigest.None, Dsl.WriteLocal, old => old.Merge(digest))
            );
        }

        _changed.Clear();
    }

    public void MemberRemoved(Address member)
    {
        foreach (var key in _sent.Keys.Where(k => k.To == member).ToList())
            _sent.Remove(key);
    }

    private void Change(FeedId id, Feed held, long version, ImmutableArray<FeedChange> changes)
    {
        var (next, delta) = held.Change(version, changes);
        _feeds[id] = next;
        foreach (var part in FeedPart.Split(id, next.Digest, delta))
            SendToAll(part);
        _changed.Add(id);
    }

    private void Start(FeedId id, Feed feed)
    {
        _feeds[id] = feed;
        SendToAll(FeedPart.Announcement(id, feed.Digest));
        _changed.Add(id);
    }

    private void SendToAll(FeedPart part)
    {
        var told = new FeedTold(part);
        foreach (var member in members.Reachable())
            Send(member.Address, told);
    }

    private void Send(Address to, FeedTold told)
    {
        _sent[(told.Part.Feed, to)] = SentTo(told.Part.Feed, to) with { To = told.Part.Digest.Mark };
        outbox.Send(to, told);
    }

    private FeedTelling SentTo(FeedId feed, Address member) =>
        _sent.GetValueOrDefault((feed, member), FeedTelling.Nothing);
}
